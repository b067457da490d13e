// Answers an agent that starts a task whose spec has `api`.
import { readFile } from 'node:fs/promises';
import { TepuiError, type AgentId } from '../../base/primitives/index.js';
import {
  apiAccessOf,
  endedTokenDeletions,
  findLiveTask,
  mintTaskToken,
} from '../../cluster/master/access/index.js';
import { voterAddresses, type MasterContext } from '../../cluster/master/index.js';
import { updateRecords } from '../../consensus/replica/index.js';
import { ownCodec, type SecretQuestion, type api } from '../../protocol/wire/index.js';
import type { MasterConfig } from './config/master-config.js';

const CREDENTIALS = ownCodec<api.TaskCredentials>('tepui.v1.TaskCredentials');
/** The records of ended tasks are harmless, so a new token's commit deletes them only this often. */
const SWEEP_MS = 1_000;

export class TaskCredentialIssuer {
  private readonly context: Pick<MasterContext, 'replica' | 'clock'>;
  private readonly config: Pick<MasterConfig, 'auth' | 'tls'>;
  private sweptMs = -Infinity;

  constructor(context: Pick<MasterContext, 'replica' | 'clock'>, config: Pick<MasterConfig, 'auth' | 'tls'>) {
    this.context = context;
    this.config = config;
  }

  /** Resolves with an encoded `TaskCredentials`. Rejects with UNKNOWN_TASK unless the agent runs such a task. */
  async issue(agentId: AgentId, { frameworkId, taskId }: SecretQuestion): Promise<Uint8Array> {
    const { replica } = this.context;
    const { auth, tls } = this.config;
    const task = findLiveTask(replica.stateMachine, taskId);
    const access =
      task?.agentId === agentId && task.frameworkId === frameworkId ? apiAccessOf(task) : undefined;
    if (access === undefined)
      throw new TepuiError('UNKNOWN_TASK', `no task on agent ${agentId} has that id and the key api`);
    const masters = voterAddresses(replica, 'grpc');
    if (masters === null) throw new TepuiError('NO_LEADER', 'not every master has announced its address');
    if (masters.length === 0)
      throw new TepuiError(
        'CONFIG',
        'the key api needs the addresses of the masters, and one listens on all addresses; set its advertise.grpc',
      );
    return CREDENTIALS.encode({
      masters,
      ca: tls === undefined ? '' : await readFile(tls.ca, 'utf8'),
      token: auth === undefined || access.principal === '' ? '' : await this.mint(taskId),
    });
  }

  private async mint(taskId: string): Promise<string> {
    const { replica, clock } = this.context;
    const sweeps = clock.monotonicMs() - this.sweptMs >= SWEEP_MS;
    if (sweeps) this.sweptMs = clock.monotonicMs();
    let token = '';
    await updateRecords(replica, (stateMachine) => {
      const minted = mintTaskToken(stateMachine, taskId);
      token = minted.token;
      const keys = new Set(minted.writes.map(({ key }) => key));
      const ended = sweeps ? endedTokenDeletions(stateMachine) : [];
      return [...minted.writes, ...ended.filter(({ key }) => !keys.has(key))];
    });
    return token;
  }
}
