// The leader's part of one restore: it has the agent download the files, and swap them in once all users have stopped.
import { TepuiError, type AgentId } from '../../../../base/primitives/index.js';
import { asTepuiError } from '../../../../protocol/net/index.js';
import { currentState } from '../../../../consensus/replica/index.js';
import { agentName } from '../../../../consensus/state/index.js';
import type { Given, api } from '../../../../protocol/wire/index.js';
import { drainSpools } from '../backups/spools.js';
import { diskLeftMb } from '../../quota/disk-quota.js';
import { callVolumes } from '../agent-calls.js';
import type { RestoreMove, RestoreSource } from '../core/move-records.js';
import { afterDownloads, maySwap } from '../core/restores.js';
import { afterFailure } from '../core/work.js';
import { limitMbOf } from '../inventory.js';
import { volumesOf } from '../../compat/stored-volumes.js';
import { parseVolumeName } from '../volume.js';
import { PASSING, LeaderTerm, volumeIn } from './leader-term.js';

/**
 * The timing of a restore. Polls slow down while its state stays the same. `waitLimitMs` is
 * how long a temporary fault goes unreported.
 */
const LIMITS = {
  shortestPollMs: 50,
  longestPollMs: 2_000,
  reportMs: 1_000,
  waitLimitMs: 15_000,
  retryMs: 15_000,
} as const;

/** Drives one restore. The agent keeps the downloads under the restore's id, so that the next leader can continue. */
export class RestoreRun {
  private readonly holderName: string;
  private readonly move: RestoreMove;
  private readonly leaderTerm: LeaderTerm;
  private repository: api.RepositoryAccess | undefined;
  private archives: api.RepositoryAccess | undefined;
  private spoolWarnings: string[] | undefined;
  private reportedMs = -Infinity;
  private failingSinceMs: number | undefined;

  constructor(leaderTerm: LeaderTerm, holderName: string, move: RestoreMove) {
    this.leaderTerm = leaderTerm;
    this.holderName = holderName;
    this.move = move;
  }

  async run(): Promise<void> {
    const { clock } = this.leaderTerm.parts;
    let [state, sinceMs] = [this.move.state, clock.monotonicMs()];
    for (let move = this.current(); move !== null; move = this.current()) {
      await this.step(move).then(
        () => (this.failingSinceMs = undefined),
        (error: unknown) => this.handleFailure(asTepuiError(error)),
      );
      const next = this.current()?.state;
      if (next === undefined) break;
      if (next !== state) [state, sinceMs] = [next, clock.monotonicMs()];
      await this.leaderTerm.pause(
        Math.min(LIMITS.longestPollMs, LIMITS.shortestPollMs + (clock.monotonicMs() - sinceMs) / 20),
      );
    }
    await this.close();
  }

  private async step(move: RestoreMove): Promise<void> {
    const { sources } = this.move.restore;
    this.repository ??= await this.leaderTerm.parts.repositories.access(this.move.from.role);
    if (sources.some(({ backup }) => backup.replay !== undefined))
      this.archives ??= await this.leaderTerm.parts.repositories.access(this.move.from.role, 'archives');
    const replies = await Promise.all(sources.map((source) => this.download(source)));
    const isStaged = replies.every(({ done }) => done);
    if (!isStaged || !maySwap(this.leaderTerm.parts.view.world(), this.holderName, move))
      return this.report(replies, isStaged);
    this.spoolWarnings ??= await this.saveSpools();
    const held = await Promise.all(sources.map((source) => this.call(source, { verb: 'HOLD' })));
    if (held.some((one) => one.in_use))
      throw new TepuiError(
        'VOLUME_IN_USE',
        'a task still uses the volume, such as that of a job with volumesFrom',
      );
    // Confirm the leadership first: a replaced leader must not swap the files of an instance that has started again.
    await currentState(this.leaderTerm.parts.replica);
    if (this.current() === null) return;
    for (const source of sources) await this.call(source, { verb: 'COMMIT' });
    const message = [...replies.flatMap(({ warnings }) => warnings), ...this.spoolWarnings].join('; ');
    await this.leaderTerm.update(this.holderName, move, (one) => ({ ...one, state: 'copied', message }));
  }

  /**
   * Waits until the volumes' spooled files are archived, and returns a warning for each volume where that failed. A database spools
   * its last commits as it stops, and a later recovery may need them.
   */
  private async saveSpools(): Promise<string[]> {
    const { parts } = this.leaderTerm;
    const volumes = volumesOf(parts.view.world(), { name: this.holderName, ordinal: this.move.ordinal });
    return (await drainSpools(parts, volumes)).map(
      (name) => `the last commits of ${name} could not be archived, so they may be only in its former files`,
    );
  }

  private download(source: RestoreSource): Promise<api.TransferReply> {
    const { ordinal, target, restore } = this.move;
    const volume = volumesOf(this.leaderTerm.parts.view.world(), { name: this.holderName, ordinal }).find(
      ({ path }) => path === source.path,
    );
    const { replica, view } = this.leaderTerm.parts;
    const known = volumeIn(this.leaderTerm.parts, target!, source.path);
    // Limit the download by the role's remaining disk quota only if the backup is another volume's. A volume can always get its own
    // files back.
    const isOwn = parseVolumeName(source.backup.name).name === this.holderName;
    const leftMb = isOwn ? Infinity : diskLeftMb(replica.stateMachine, view.world(), known.role);
    return this.call(source, {
      verb: 'START_RESTORE',
      backup_files: {
        repository: this.repository,
        id: source.backup.id,
        root: source.backup.root,
        replay: this.replayOf(source),
      },
      size_mb: Math.min(limitMbOf(volume, known), known.sizeMb + leftMb),
      privileged: restore.privileged,
    });
  }

  private replayOf({
    backup: { replay, position },
  }: RestoreSource): Given<api.BackupFilesReplay> | undefined {
    if (replay === undefined) return undefined;
    const { archive, last, targetMs } = replay;
    // Use the start time as the id, since a rebuild's instances have separate restores that begin together.
    return {
      ...position,
      repository: this.archives,
      archive,
      last,
      target_ms: targetMs,
      id: `${this.move.startedMs}`,
      // Require spare disk space, except in a cluster's rebuild, which replaces no files.
      needs_headroom: !this.move.restore.retries,
    };
  }

  private async report(replies: readonly api.TransferReply[], isStaged: boolean): Promise<void> {
    const nowMs = this.leaderTerm.parts.clock.monotonicMs();
    if (!isStaged && nowMs - this.reportedMs < LIMITS.reportMs) return;
    this.reportedMs = nowMs;
    await this.leaderTerm.update(this.holderName, this.move, (move) => afterDownloads(move, replies));
  }

  private async handleFailure({ code, message }: TepuiError): Promise<void> {
    const { clock, replica } = this.leaderTerm.parts;
    // Treat UNKNOWN_VOLUME as temporary too, since the record names a new volume before that volume is created.
    const isPassing = PASSING.has(code) || code === 'COPY_LOST' || code === 'UNKNOWN_VOLUME';
    this.failingSinceMs ??= clock.monotonicMs();
    if (isPassing && clock.monotonicMs() - this.failingSinceMs < LIMITS.waitLimitMs) return;
    const agent = replica.stateMachine.agents.get(this.move.target!.agentId as AgentId);
    const failure = agent === null ? message : `agent ${agentName(agent)}: ${message}`;
    await this.leaderTerm.update(this.holderName, this.move, (move) =>
      afterFailure(move, failure, isPassing),
    );
    if (isPassing || this.current() === null) return;
    // Forget the credentials, since the operator may correct them before the retry.
    this.repository = this.archives = undefined;
    await this.close();
    await this.leaderTerm.pause(LIMITS.retryMs);
  }

  private async close(): Promise<void> {
    if (this.leaderTerm.leads())
      await Promise.allSettled(
        this.move.restore.sources.map((source) => this.call(source, { verb: 'CLOSE' })),
      );
  }

  private async call({ path }: RestoreSource, call: Given<api.VolumeCall>): Promise<api.TransferReply> {
    const { agent, name } = volumeIn(this.leaderTerm.parts, this.move.target!, path);
    return (
      await callVolumes(this.leaderTerm.parts, agent, {
        ...call,
        volume: name,
        transfer: `backup/${this.move.id}`,
      })
    ).transfer!;
  }

  private current(): RestoreMove | null {
    return this.leaderTerm.current(this.holderName, this.move);
  }
}
