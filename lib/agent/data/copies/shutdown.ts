import { setTimeout as pause } from 'node:timers/promises';
import {
  NO_TERMS,
  newerNotice,
  stageAtAnnouncement,
  type ShutdownNotice,
  type ShutdownStage,
  type WriterShutdown,
} from '../../../workloads/leases/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { CopyConnection } from './stream/connection.js';
import { TransferError, formatNoticePath } from './stream/protocol.js';
import type { SetParts } from './types.js';

const NOTICE_MS = 1000;
/** A peer that is silent for this long counts as down or partitioned, and the shutdown stops waiting for it. */
const TIMEOUT_MS = 5000;
/** How long a stopping copy waits for its primary's shutdown notice. Hosts that stop together do not begin at once. */
const SKEW_MS = 2000;
const FLUSH_ATTEMPTS = 3;
const RETRY_MS = 300;

interface Primary {
  readonly isPrimary: boolean;
  readonly isWritten: boolean;
  flush(agentIds: readonly string[]): Promise<boolean>;
}

/** The primary's connection to one copy during a shutdown, and how far the handover of the last snapshot has got. */
interface Link {
  readonly connection: CopyConnection;
  phase: 'announcing' | 'flushing' | 'flushed' | 'done';
  isTelling: boolean;
  dueMs: number;
  answeredMs: number;
  wasTried: boolean;
}

/** Hands a copy set's last writes to its copies when the primary's host shuts down, and awaits them on a copy. */
export class SetShutdown implements WriterShutdown {
  private readonly parts: SetParts;
  private readonly set: Primary;
  private readonly links: Map<string, Link> = new Map();
  private startedMs: number | undefined;
  /** Whether this process has saved the stage `sealed`, which forbids new writers. Undefined until it has tried. */
  private hasSealed: boolean | undefined;
  /** On a copy: the epoch and arrival time of the last shutdown notice, while the primary's last snapshot is awaited. */
  private awaited: { readonly epoch: number; readonly atMs: number } | undefined;

  constructor(parts: SetParts, set: Primary) {
    this.parts = parts;
    this.set = set;
  }

  get isUnderWay(): boolean {
    return this.startedMs !== undefined;
  }

  get stage(): ShutdownStage | undefined {
    return this.parts.state.value.shutdown;
  }

  /**
   * Sends shutdown notices to the copies. Call it repeatedly during the shutdown. Returns true once each copy has
   * answered or failed.
   */
  announce(): boolean {
    if (!this.isUnderWay && this.set.isPrimary) this.save(stageAtAnnouncement(this.stage));
    this.startedMs ??= this.nowMs;
    const links = this.copies().map((peer) => this.linkTo(peer));
    for (const link of links)
      if (link.phase !== 'done' && !link.isTelling && this.nowMs >= link.dueMs) void this.tell(link);
    return links.every(({ wasTried }) => wasTried);
  }

  /**
   * Seals the set once its writers have stopped, and sends the last snapshot. Repeat it until it returns true: each
   * copy then has the snapshot and the seal, or cannot get them.
   */
  seal(): boolean {
    this.announce();
    if (this.copies().length === 0) return true;
    if (this.hasSealed === undefined && this.set.isWritten) return false;
    this.hasSealed ??= this.save('sealed');
    for (const peer of this.copies())
      if (this.linkTo(peer).phase === 'announcing') void this.sendLastSnapshot(peer);
    return this.copies()
      .map((peer) => this.linkTo(peer))
      .every(({ phase, answeredMs }) => phase === 'done' || this.nowMs - answeredMs >= TIMEOUT_MS);
  }

  /** Records the primary's shutdown notice on a copy. Throws if the notice cannot be saved. */
  hear(epoch: number, notice: ShutdownNotice): void {
    const { state } = this.parts;
    this.awaited = notice.isSealed ? undefined : { epoch, atMs: this.nowMs };
    state.assume({ notice: newerNotice(state.value.notice, notice) });
    state.save();
  }

  /** Returns whether this copy should stay up, because its primary may be shutting down too and need it. */
  isNeeded(): boolean {
    const { awaited, nowMs, startedMs = -Infinity } = this;
    const { epoch, live } = this.parts.state.value;
    if (live === null && nowMs - startedMs < SKEW_MS) return true;
    return awaited?.epoch === epoch && nowMs - awaited.atMs < TIMEOUT_MS;
  }

  close(): void {
    for (const { connection } of this.links.values()) connection.close();
  }

  private get nowMs(): number {
    return this.parts.clock.monotonicMs();
  }

  private copies(): readonly api.CopyPeer[] {
    const { isPlanned, plan, members } = this.parts.state.value;
    return this.set.isPrimary && isPlanned && members.length > 0 ? plan.copies : [];
  }

  private linkTo(peer: api.CopyPeer): Link {
    const link: Link = this.links.get(peer.agent_id) ?? {
      connection: new CopyConnection(peer, this.parts),
      phase: 'announcing',
      isTelling: false,
      dueMs: this.nowMs,
      answeredMs: this.nowMs,
      wasTried: false,
    };
    this.links.set(peer.agent_id, link);
    return link;
  }

  private save(shutdown: ShutdownStage): boolean {
    const { state, logger } = this.parts;
    try {
      state.save({ shutdown });
      return true;
    } catch (error) {
      logger.warn(
        { set: state.value.plan.id, error: String(error) },
        'cannot save the shutdown of a copy set',
      );
      return false;
    }
  }

  /** Sends the current notice to one copy. Never rejects. */
  private async tell(link: Link): Promise<void> {
    const { plan, epoch, lease } = this.parts.state.value;
    const isSealed = link.phase === 'flushed';
    // A stage that was not saved is sent with version 0, which never counts: the next agent process could not void it.
    const isSaved = isSealed ? this.hasSealed : this.stage !== undefined;
    const { version } = isSaved && lease ? lease : NO_TERMS;
    link.isTelling = true;
    link.dueMs = this.nowMs + NOTICE_MS;
    const path = formatNoticePath(plan.id, epoch, { version, isSealed });
    // A refusal is an answer too, and must not hold up the shutdown.
    const isAnswered = await link.connection.request({ method: 'POST', path }).then(
      () => true,
      (error: unknown) => error instanceof TransferError,
    );
    link.isTelling = false;
    link.wasTried = true;
    if (isAnswered) link.answeredMs = this.nowMs;
    if (isAnswered && isSealed) link.phase = 'done';
  }

  /** Sends the set's last snapshot to one copy, in at most `FLUSH_ATTEMPTS` attempts. Never rejects. */
  private async sendLastSnapshot(peer: api.CopyPeer): Promise<void> {
    const link = this.linkTo(peer);
    const fields = { set: this.parts.state.value.plan.id, to: peer.agent_id };
    link.phase = 'flushing';
    for (let attempt = 1; ; attempt++) {
      try {
        if (!(await this.set.flush([peer.agent_id]))) throw new Error('the volumes are in use');
        link.phase = 'flushed';
        link.dueMs = this.nowMs;
        return this.parts.logger.info(fields, 'sent the last snapshot before the shutdown');
      } catch (error) {
        if (attempt === FLUSH_ATTEMPTS) {
          link.phase = 'done';
          return this.parts.logger.warn({ ...fields, error: String(error) }, 'cannot send the last snapshot');
        }
      }
      await pause(RETRY_MS);
    }
  }
}
