// Checks a storage before the cluster uses it. Each host writes a few bytes there, and this master reads and deletes them.
import { TepuiError, type MemberId } from '../../base/primitives/index.js';
import { Repository, probeAccess, resticCause } from '../../workloads/restic/index.js';
import { agentName } from '../../consensus/state/index.js';
import type { api } from '../../protocol/wire/index.js';
import { nameSome, readSettings } from '../orchestrator/volumes/index.js';
import { awaitAgentWork } from './agent-work.js';
import type { BackupParts } from './parts.js';

const LIMITS = { agents: 64, atOnce: 8 } as const;

export interface StorageProbe {
  readonly id: string;
  readonly repository: api.RepositoryAccess;
}

export interface StorageCheckParts extends BackupParts {
  /** Asks a master, which may be this one, to write test data to a repository. */
  readonly probeFrom: (member: MemberId, probe: StorageProbe) => Promise<unknown>;
}

interface Host {
  readonly name: string;
  readonly probe: (probe: StorageProbe) => Promise<unknown>;
}

/**
 * Returns the id that marks this cluster's backups. It is the cluster's first id, so that the backups still count as
 * its own after a restore of the state.
 */
export function lineageOf(replica: BackupParts['replica']): string {
  return readSettings(replica.stateMachine)?.lineage ?? replica.stateMachine.cluster.clusterId!;
}

export class StorageCheck {
  readonly checked: string[] = [];
  readonly warnings: string[] = [];
  private readonly parts: StorageCheckParts;
  private readonly cancelled: AbortController = new AbortController();
  private readonly signal: AbortSignal = this.cancelled.signal;

  constructor(parts: StorageCheckParts) {
    this.parts = parts;
  }

  /**
   * Checks the storage from the masters and agents, and resolves with whether it has backups. The cluster's repository is
   * created last, so that a failed check leaves no repository with a fixed password behind.
   */
  async run(access: api.RepositoryAccess, id: string): Promise<boolean> {
    const { repositories, replica } = this.parts;
    const cluster = new Repository(access, repositories.workDir, this.signal);
    const backups = await cluster.list().catch((error: unknown) => {
      if (resticCause(error) === 'missing') return null;
      throw new TepuiError('BACKUP_FAILED', `master ${replica.memberId}: ${(error as Error).message}`);
    });
    if (backups?.some(({ lineage }) => lineage !== lineageOf(replica)) === true)
      throw new TepuiError(
        'BACKUP_FAILED',
        'the repository has the backups of another cluster, which new ones would displace. Choose another path, or rebuild that cluster with `tepui init --from-backup`',
      );
    await this.probeHosts(probeAccess(access.storage!), id);
    if (backups === null) await cluster.createIfMissing();
    return backups !== null && backups.length > 0;
  }

  cancel(): void {
    this.cancelled.abort(new TepuiError('BACKUP_FAILED', 'a later `tepui backups configure` has taken over'));
  }

  private async probeHosts(access: api.RepositoryAccess, id: string): Promise<void> {
    const repository = new Repository(access, this.parts.repositories.workDir, this.signal);
    await repository.createIfMissing();
    const hosts = [...this.masters(), ...this.agents()].map((host, i) => ({ ...host, id: `${id}-${i}` }));
    const faults: string[] = [];
    for (let at = 0; at < hosts.length && faults.length === 0; at += LIMITS.atOnce)
      await Promise.all(
        hosts.slice(at, at + LIMITS.atOnce).map((host) =>
          host.probe({ id: host.id, repository: access }).then(
            () => this.checked.push(host.name),
            (error: unknown) => faults.push((error as Error).message),
          ),
        ),
      );
    if (faults.length > 0) throw new TepuiError('BACKUP_FAILED', faults.sort().join('\n'));
    const written = (await repository.list()).filter(({ run }) => run.startsWith(id));
    const unseen = hosts.filter((host) => !written.some(({ run }) => run === host.id));
    if (unseen.length > 0)
      throw new TepuiError(
        'BACKUP_FAILED',
        `master ${this.parts.replica.memberId} cannot read what ${nameSome(unseen.map(({ name }) => name))} wrote. All hosts need the same storage; see docs/guides/backups.md#storage`,
      );
    await repository.forget(written.map((one) => one.id)).catch((error: unknown) => {
      if (resticCause(error) !== 'locked') throw error;
    });
  }

  private masters(): Host[] {
    const { replica, probeFrom } = this.parts;
    const { members } = replica.status();
    const absent = members.filter(({ id, connected }) => !connected && id !== replica.memberId);
    this.skip(
      absent.map(({ id }) => id),
      'masters are not connected',
    );
    return members
      .filter((one) => !absent.includes(one))
      .map(({ id }) => ({
        name: `master ${id}`,
        probe: (probe) =>
          probeFrom(id, probe).catch((error: unknown) => {
            throw new TepuiError('BACKUP_FAILED', `master ${id}: ${(error as Error).message}`);
          }),
      }));
  }

  private agents(): Host[] {
    const all = this.parts.replica.stateMachine.agents
      .list()
      .filter(({ status }) => status.kind !== 'removed');
    const able = all
      .filter(({ status }) => status.kind === 'connected')
      .sort((a, b) => b.volumes.length - a.volumes.length);
    this.skip(
      all.filter(({ status }) => status.kind !== 'connected').map(agentName),
      'agents are not connected',
    );
    this.skip(
      able.slice(LIMITS.agents).map(agentName),
      `agents are not among the ${LIMITS.agents} with the most volumes`,
    );
    return able.slice(0, LIMITS.agents).map((agent) => ({
      name: `agent ${agentName(agent)}`,
      probe: (call) =>
        awaitAgentWork(this.parts, {
          agentId: agent.agentId,
          verb: 'PROBE_REPOSITORY',
          call,
          signal: this.signal,
        }),
    }));
  }

  private skip(names: readonly string[], why: string): void {
    if (names.length > 0) this.warnings.push(`these ${why}, and were not checked: ${nameSome(names)}`);
  }
}
