// The leader's part of one restore: it has the agent download the files, and swap them in once all users have stopped.
import { TepuiError, type AgentId } from '../../../base/index.js';
import { asTepuiError } from '../../../net/index.js';
import { currentState } from '../../../replica/index.js';
import { agentName } from '../../../state/index.js';
import type { Given, api } from '../../../wire/index.js';
import { callVolumes, type VolumeParts } from '../../volumes/agent-calls.js';
import { fellowHolders } from '../../volumes/core/move-groups.js';
import {
  hasReachedSwap,
  isRestore,
  type Move,
  type RestoreMove,
  type RestoreSource,
} from '../../volumes/core/move-records.js';
import { limitMbOf } from '../../volumes/inventory.js';
import { LedMove, PASSING, volumeIn } from '../../volumes/led-move.js';
import { lastMoveOf, volumesOf } from '../../volumes/stored.js';
import type { Repositories } from '../repositories.js';

export interface RunParts extends VolumeParts {
  readonly repositories: Pick<Repositories, 'access'>;
}

/** Polls slow down as a state lasts. `patienceMs`: how long a passing fault goes unreported. */
const LIMITS = {
  shortestPollMs: 50,
  longestPollMs: 2_000,
  reportMs: 1_000,
  patienceMs: 15_000,
  retryMs: 15_000,
} as const;

export function wantsRun(move: Move): move is RestoreMove {
  return (
    isRestore(move) &&
    move.abort === undefined &&
    ['staging', 'waiting', 'stopping', 'copying'].includes(move.state)
  );
}

/** The agent keeps the downloads under the restore's id, so the next leader goes on. An agent that restarts begins anew. */
export class RestoreRun {
  private readonly parts: RunParts;
  private readonly holderName: string;
  private readonly move: RestoreMove;
  private readonly record: LedMove;
  private repository: api.RepositoryAccess | undefined;
  private reportedMs = -Infinity;
  private failingSinceMs: number | undefined;

  constructor(
    parts: RunParts,
    holderName: string,
    move: RestoreMove,
    term: number,
    isStopped: () => boolean,
  ) {
    this.parts = parts;
    this.holderName = holderName;
    this.move = move;
    this.record = new LedMove(
      parts,
      holderName,
      move,
      term,
      (one, version) => !isStopped() && wantsRun(one) && version >= parts.view.world().historyStart,
    );
  }

  async run(): Promise<void> {
    const { clock } = this.parts;
    let [state, sinceMs] = [this.move.state, clock.monotonicMs()];
    for (let record = this.record.current(); record !== null; record = this.record.current()) {
      await this.step(record.value).then(
        () => (this.failingSinceMs = undefined),
        (error: unknown) => this.handleFailure(asTepuiError(error)),
      );
      const next = this.record.current()?.value.state;
      if (next === undefined) break;
      if (next !== state) [state, sinceMs] = [next, clock.monotonicMs()];
      await this.pause(
        Math.min(LIMITS.longestPollMs, LIMITS.shortestPollMs + (clock.monotonicMs() - sinceMs) / 20),
      );
    }
    await this.close();
  }

  private async step({ state }: Move): Promise<void> {
    const { sources } = this.move.restore;
    this.repository ??= await this.parts.repositories.access(this.move.from.role);
    const replies = await Promise.all(sources.map((source) => this.download(source)));
    const isStaged = replies.every(({ done }) => done);
    if (!isStaged || state !== 'copying' || !this.haveFellowsStopped()) return this.report(replies, isStaged);
    const held = await Promise.all(sources.map((source) => this.call(source, { verb: 'HOLD' })));
    if (held.some((one) => one.in_use))
      throw new TepuiError(
        'VOLUME_IN_USE',
        'a task still uses the volume, such as that of a job with volumesFrom',
      );
    // A leader that was replaced must not swap the files of an instance that runs by now.
    await currentState(this.parts.replica);
    if (this.record.current() === null) return;
    for (const source of sources) await this.call(source, { verb: 'COMMIT' });
    await this.record.update({
      state: 'copied',
      message: replies.flatMap(({ warnings }) => warnings).join('; '),
    });
  }

  private haveFellowsStopped(): boolean {
    const world = this.parts.view.world();
    const fellows = fellowHolders(this.holderName, this.move).map((holder) => {
      const move = lastMoveOf(world, holder);
      return move?.id === this.move.id ? move : undefined;
    });
    return fellows.every(hasReachedSwap) || fellows.some((one) => one?.state === 'copied');
  }

  private download(source: RestoreSource): Promise<api.TransferReply> {
    const { ordinal, target, restore } = this.move;
    const volume = volumesOf(this.parts.view.world(), { name: this.holderName, ordinal }).find(
      ({ path }) => path === source.path,
    );
    return this.call(source, {
      verb: 'START_RESTORE',
      backup_files: { repository: this.repository, id: source.backup.id, root: source.backup.root },
      size_mb: limitMbOf(volume, volumeIn(this.parts, target!, source.path)),
      privileged: restore.privileged,
    });
  }

  private async report(replies: readonly api.TransferReply[], isStaged: boolean): Promise<void> {
    const nowMs = this.parts.clock.monotonicMs();
    if (!isStaged && nowMs - this.reportedMs < LIMITS.reportMs) return;
    this.reportedMs = nowMs;
    const copiedBytes = replies.reduce((sum, { offset }) => sum + offset, 0);
    const totalBytes = replies.reduce((sum, one) => sum + (one.total_bytes ?? 0), 0);
    await this.record.update(({ state, restore }) => ({
      ...((state === 'staging' || state === 'waiting') &&
        (isStaged ? { state: 'waiting' } : { state: 'staging', message: '' })),
      copiedBytes,
      restore: { ...restore!, totalBytes, ...((isStaged || copiedBytes > 0) && { failure: undefined }) },
    }));
  }

  private async handleFailure({ code, message }: TepuiError): Promise<void> {
    const { clock, replica } = this.parts;
    // The record names a new volume before that is created.
    const isPassing = PASSING.has(code) || code === 'COPY_LOST' || code === 'UNKNOWN_VOLUME';
    this.failingSinceMs ??= clock.monotonicMs();
    if (isPassing && clock.monotonicMs() - this.failingSinceMs < LIMITS.patienceMs) return;
    const agent = replica.machine.agents.get(this.move.target!.agentId as AgentId);
    const failure = agent === null ? message : `agent ${agentName(agent)}: ${message}`;
    await this.record.update((move) =>
      isPassing || this.move.restore.retries || hasReachedSwap(move)
        ? { restore: { ...move.restore!, failure } }
        : { abort: failure },
    );
    if (isPassing || this.record.current() === null) return;
    // The operator may correct the credentials meanwhile.
    this.repository = undefined;
    await this.close();
    await this.pause(LIMITS.retryMs);
  }

  private async close(): Promise<void> {
    if (this.record.leads())
      await Promise.allSettled(
        this.move.restore.sources.map((source) => this.call(source, { verb: 'CLOSE' })),
      );
  }

  private async call({ path }: RestoreSource, call: Given<api.VolumeCall>): Promise<api.TransferReply> {
    const { agent, name } = volumeIn(this.parts, this.move.target!, path);
    return (
      await callVolumes(this.parts, agent, { ...call, volume: name, transfer: `backup/${this.move.id}` })
    ).transfer!;
  }

  private pause(durationMs: number): Promise<void> {
    return new Promise((resolve) => this.parts.timers.after(durationMs, resolve));
  }
}
