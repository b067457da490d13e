import { asTepuiError } from '../../protocol/net/index.js';
import type { TepuiError, TimerHandle } from '../../base/primitives/index.js';
import { znodesService } from '../../protocol/wire/index.js';
import { isRepeatable } from '../connection/refusals.js';
import { MasterRequests, closedError } from '../connection/requests.js';
import { ANSWER_TIMEOUT_MS, type TreeContext } from './context.js';
import type { TreeOptions } from './types.js';
import type { TreeWrites } from './writes.js';
import { ZnodeSession } from './znode-session.js';

/** How long `close` tries to end the znode session, and how long at first at one master. Otherwise it expires. */
const CLOSE_TIMEOUT_MS = 2000;
const CLOSE_ATTEMPT_MS = 500;

/** A session that this client has given up, and whose znodes would make the next session's creates fail. */
interface Leftover {
  readonly key: string;
  readonly closableAt: number;
}

/** Gives a `Tree` its znode session: the first at the first need, and a new one after each loss. */
export class SessionOpener {
  isClosed = false;
  /** Whether the masters have ever opened a znode session for this client. */
  hasOpened = false;
  private readonly context: TreeContext;
  private readonly requests: MasterRequests;
  private readonly writes: TreeWrites;
  private readonly timeoutMs: number;
  private readonly onLost: TreeOptions['onSessionLost'];
  private readonly gracePeriods: Set<TimerHandle> = new Set();
  private session: ZnodeSession | null = null;
  private leftover: Leftover | null = null;

  constructor(context: TreeContext, requests: MasterRequests, writes: TreeWrites, options: TreeOptions) {
    this.context = context;
    this.requests = requests;
    this.writes = writes;
    this.timeoutMs = options.sessionTimeoutMs ?? 0;
    this.onLost = options.onSessionLost;
  }

  /** Returns a session that is open or being opened. Throws SHUTTING_DOWN after `close`. */
  current(): ZnodeSession {
    this.session?.endIfOverdue();
    if (this.isClosed) throw closedError();
    this.session ??= this.open();
    return this.session;
  }

  /** Ends the session here at once, and then at the masters. Never rejects. */
  async close(): Promise<void> {
    const { session } = this;
    this.isClosed = true;
    for (const timer of this.gracePeriods) timer.cancel();
    session?.end(closedError());
    if (session === null || session.key === null) return;
    const { endpoints, world } = this.context;
    const request = { znode_session: session.key };
    await new MasterRequests(endpoints, world, CLOSE_TIMEOUT_MS)
      .send(znodesService.methods.closeZnodeSession, request, true, CLOSE_TIMEOUT_MS, CLOSE_ATTEMPT_MS)
      .catch(() => undefined);
  }

  private open(): ZnodeSession {
    const session = new ZnodeSession(this.context);
    session.onEnd((error) => this.ended(session, error));
    this.openAtMasters(session).catch((error: unknown) => session.end(asTepuiError(error)));
    return session;
  }

  private async openAtMasters(session: ZnodeSession): Promise<void> {
    const { world, callTimeoutMs } = this.context;
    if (this.leftover !== null) await this.closeLeftover(this.leftover, session);
    let sentAt = 0;
    const request = () => {
      sentAt = world.clock.monotonicMs();
      return { timeout_ms: this.timeoutMs };
    };
    const { openZnodeSession } = znodesService.methods;
    const reply = await this.requests.send(openZnodeSession, request, true, callTimeoutMs, ANSWER_TIMEOUT_MS);
    this.hasOpened = true;
    session.opened(reply, sentAt);
    this.writes.ownerOpened();
  }

  private async closeLeftover({ key, closableAt }: Leftover, next: ZnodeSession): Promise<void> {
    const { world, callTimeoutMs } = this.context;
    const waitMs = Math.max(0, closableAt - world.clock.monotonicMs());
    // A longer wait would make the calls behind it time out.
    if (waitMs > callTimeoutMs / 2) return;
    await new Promise<void>((resolve, reject) => {
      const timer = world.timers.after(waitMs, resolve);
      next.onEnd((error) => {
        timer.cancel();
        reject(error);
      });
    });
    await this.closeAtMasters(key);
    this.leftover = null;
  }

  /** After an outage, a new leader gives every session its whole timeout again, so the client must close its own. */
  private closeAfterGracePeriod(key: string, closableAt: number): void {
    const { clock, timers } = this.context.world;
    const attempt = (): void => {
      this.closeAtMasters(key).catch((error: unknown) => {
        if (!this.isClosed && isRepeatable(asTepuiError(error))) after(CLOSE_ATTEMPT_MS);
      });
    };
    const after = (waitMs: number): void => {
      const timer = timers.after(waitMs, () => {
        this.gracePeriods.delete(timer);
        attempt();
      });
      this.gracePeriods.add(timer);
    };
    after(Math.max(0, closableAt - clock.monotonicMs()));
  }

  private async closeAtMasters(key: string): Promise<void> {
    const { closeZnodeSession } = znodesService.methods;
    const request = { znode_session: key };
    await this.requests.send(closeZnodeSession, request, true, this.context.callTimeoutMs, ANSWER_TIMEOUT_MS);
  }

  private ended(session: ZnodeSession, error: TepuiError): void {
    const { key, closableAt, hasNamedZnodes } = session;
    if (key !== null && closableAt !== null && !this.isClosed) {
      this.closeAfterGracePeriod(key, closableAt);
      if (hasNamedZnodes) this.leftover = { key, closableAt };
    }
    this.session = null;
    this.writes.ownerEnded(session, error);
    // The program's callback runs later, so that it finds all signals aborted, and cannot interrupt this by throwing.
    if (key !== null && !this.isClosed) queueMicrotask(() => this.onLost?.(error));
  }
}
