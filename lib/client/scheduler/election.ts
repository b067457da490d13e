import type { ErrorCode, TepuiError } from '../../base/primitives/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import type { api } from '../../protocol/wire/index.js';
import { Deferred } from '../connection/deferred.js';
import { IN_ONE_SESSION } from '../tree/lock-wait.js';
import type { Tree } from '../tree/tree.js';
import type { Grant } from '../tree/types.js';
import type { SchedulerReporter } from './reporter.js';
import { newStep, type SchedulerStream, type Step } from './stream.js';

/** The errors that another campaign cannot fix. */
const FATAL: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'UNAUTHENTICATED',
  'PERMISSION_DENIED',
  'NO_AUTH',
  'UNSUPPORTED',
  'INVALID_ARGUMENT',
  'MALFORMED',
  'TOO_LARGE',
]);

export interface ReplicaElectionPorts {
  readonly tree: Tree;
  readonly stream: SchedulerStream;
  readonly reporter: SchedulerReporter;
  readonly replicaName: string;
  /** Aborts when the replica ends. */
  readonly signal: AbortSignal;
  /** Resolves at the stream's next reply, or when the replica ends. */
  readonly nextReply: () => Promise<void>;
  readonly activated: (fence: api.Operation, index: number) => void;
  readonly end: (error: TepuiError) => void;
}

/**
 * Campaigns for a scheduler's lock, and activates the replica whenever it has won. The masters end a replica that comes
 * back after another one was active.
 */
export class ReplicaElection {
  /** The latest grant, which may be lost. */
  grant: Grant | null = null;
  private readonly ports: ReplicaElectionPorts;
  /** Resolves with the cause when `grant` is lost. Null while the replica campaigns. */
  private loss: Deferred<TepuiError> | null = null;

  constructor(ports: ReplicaElectionPorts) {
    this.ports = ports;
  }

  /** Runs until the replica ends. */
  async run(lockPath: string): Promise<void> {
    const { signal, reporter, nextReply, end } = this.ports;
    while (!signal.aborted) {
      const error = await this.holdLock(lockPath).catch(asTepuiError);
      // The scheduler may have been removed, and a new contender would create its znodes again. A reply shows that it
      // still exists.
      await nextReply();
      if (signal.aborted) return;
      if (FATAL.has(error.code)) return end(error);
      reporter.trouble(`this replica campaigns again: ${error.message}`, error);
      await this.leaveLock();
    }
  }

  /** Returns the step that activates the replica on a new stream, if it has the lock. */
  activateSteps(): Step[] {
    const { grant, loss } = this;
    if (grant === null || loss === null || grant.signal.aborted) return [];
    const activate = { contender: grant.path, token: grant.token };
    const step = newStep({ activate }, ({ fence }, error, index) => {
      if (error === null) this.ports.activated(fence!, index);
      else if (error.code === 'LOCK_LOST') loss.resolve(error);
      else this.ports.end(error);
    });
    return [step];
  }

  /** Wins the lock, and resolves with the cause of its loss. */
  private async holdLock(lockPath: string): Promise<TepuiError> {
    const { tree, stream, reporter, replicaName, signal } = this.ports;
    const limits = { signal, onWaiting: () => reporter.standby(), [IN_ONE_SESSION]: true };
    const grant = (this.grant = await tree.campaign(lockPath, replicaName, limits));
    grant.signal.throwIfAborted();
    const loss = (this.loss = new Deferred<TepuiError>());
    grant.signal.addEventListener('abort', () => loss.resolve(asTepuiError(grant.signal.reason)));
    for (const step of this.activateSteps()) stream.sendFirst(step);
    return loss.promise.finally(() => (this.loss = null));
  }

  /**
   * After an outage, the masters keep a lost znode session for another timeout, and this replica would wait behind its
   * own contender. So it deletes the contender early.
   */
  private async leaveLock(): Promise<void> {
    const { grant } = this;
    if (grant === null) return;
    await grant.release();
    if (asTepuiError(grant.signal.reason).code !== 'ZNODE_SESSION_LOST') return;
    // If this fails, the contender is gone already, or ends with its session.
    await this.ports.tree
      .transaction([grant.fence, { op: 'delete', path: grant.path }])
      .catch(() => undefined);
  }
}
