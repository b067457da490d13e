import { TepuiError, formatDuration } from '../../base/primitives/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import type { api } from '../../protocol/wire/index.js';
import { closedError } from '../connection/requests.js';
import { creationFailed, deleteOwnedZnode } from './owned-znodes.js';
import type { SessionOpener } from './session-opener.js';
import type { ZnodeStream } from './stream.js';
import type { Registration, WatchUpdate } from './types.js';
import type { ZnodeSession } from './znode-session.js';

/** How often to look whether another session's znode has gone, and how long to pause after an error. */
const POLL_MS = 200;
const RETRY_MS = 1000;
/** A crashed client's session ends after its timeout, but a new leader starts that timeout again. */
const TIMEOUTS_TO_WAIT = 3;

export interface RegistrationPorts {
  readonly stream: ZnodeStream;
  readonly sessions: SessionOpener;
  /** Aborts when the `Tree` is closed. */
  readonly closed: AbortSignal;
  read(): Promise<api.ReadZnodeReply>;
  watch(signal: AbortSignal): AsyncIterable<WatchUpdate>;
}

/** An ephemeral znode as this client has created it. */
interface Incarnation {
  readonly session: ZnodeSession;
  readonly czxid: number;
}

/** Keeps an ephemeral znode in existence, through lost znode sessions and deletions, until it is released. */
export class Registrar {
  private readonly ports: RegistrationPorts;
  private readonly path: string;
  private readonly data: Uint8Array;
  private readonly stop: AbortController = new AbortController();
  private present: Incarnation | null = null;

  constructor(ports: RegistrationPorts, path: string, data: Uint8Array) {
    this.ports = ports;
    this.path = path;
    this.data = data;
  }

  async register(): Promise<Registration> {
    const { closed, stream } = this.ports;
    const release = (): void => this.stop.abort();
    closed.addEventListener('abort', release, { signal: this.stop.signal });
    this.present = await this.create(stream.context.callTimeoutMs).catch((error: unknown) => {
      release();
      throw error;
    });
    const ended = this.keep();
    const isPresent = (): boolean => this.present !== null && !this.present.session.signal.aborted;
    return {
      path: this.path,
      get isPresent() {
        return isPresent();
      },
      release: () => {
        release();
        return ended;
      },
    };
  }

  /** Creates the znode again whenever it is gone, and deletes it after the release. Never rejects. */
  private async keep(): Promise<void> {
    const { signal } = this.stop;
    while (!signal.aborted) {
      try {
        this.present ??= await this.create(Infinity);
        if (await this.isGone(this.present)) this.present = null;
      } catch {
        await this.pause(RETRY_MS);
      }
    }
    if (this.present === null) return;
    const { path } = this;
    const { session, czxid } = this.present;
    const { writes, context } = this.ports.stream;
    const owner = { writes, session, timers: context.world.timers };
    this.present = null;
    await new Promise<void>((done) =>
      deleteOwnedZnode(
        owner,
        [
          { path, check: { czxid } },
          { path, delete: {} },
        ],
        done,
      ),
    );
  }

  /** While another session's znode is in the way, waits until that session would have expired, and at least `waitMs`. */
  private async create(waitMs: number): Promise<Incarnation> {
    const { path, data, ports } = this;
    const { clock } = ports.stream.context.world;
    const startedAt = clock.monotonicMs();
    for (;;) {
      if (this.stop.signal.aborted) throw closedError();
      const session = ports.sessions.current();
      session.hasNamedZnodes = true;
      try {
        const { results } = await ports.stream.writes.transact([{ path, register: { data } }], session, {
          persists: true,
        });
        return { session, czxid: results[0]!.stat!.czxid };
      } catch (thrown) {
        const error = asTepuiError(thrown);
        creationFailed(session, `the znode ${path}`, error);
        if (error.code !== 'NODE_EXISTS') throw error;
      }
      for (;;) {
        const { znode, owner_timeout_ms: timeoutMs = 0 } = await ports.read();
        if (znode === undefined || this.stop.signal.aborted) break;
        const [owner, waitedMs] = [znode.stat!.ephemeral_owner, clock.monotonicMs() - startedAt];
        if (owner === '')
          throw new TepuiError(
            'NODE_EXISTS',
            `${path} is a persistent znode; delete it, or register another path`,
          );
        if (owner === session.id)
          throw new TepuiError('NODE_EXISTS', `this client already has the ephemeral znode ${path}`);
        if (waitedMs >= Math.max(waitMs, TIMEOUTS_TO_WAIT * timeoutMs))
          throw new TepuiError(
            'NODE_EXISTS',
            `znode session ${owner} still has ${path} after ${formatDuration(waitedMs)}; stop the program that has it, or register another path`,
          );
        await this.pause(POLL_MS);
      }
    }
  }

  /** Resolves with true when the znode or its session has ended, and with false after the release. */
  private async isGone({ session, czxid }: Incarnation): Promise<boolean> {
    const ended = new AbortController();
    const end = (): void => ended.abort();
    const signals = [session.signal, this.stop.signal];
    if (signals.some(({ aborted }) => aborted)) end();
    for (const signal of signals) signal.addEventListener('abort', end, { signal: ended.signal });
    try {
      for await (const update of this.ports.watch(ended.signal)) {
        const [znode] = update.type === 'state' ? update.znodes : update.changes.slice(-1);
        if (znode?.stat?.czxid !== czxid) return true;
      }
      return session.error !== null;
    } finally {
      end();
    }
  }

  private pause(ms: number): Promise<void> {
    const { signal } = this.stop;
    return new Promise((resolve) => {
      if (signal.aborted) return resolve();
      const end = (): void => {
        timer.cancel();
        signal.removeEventListener('abort', end);
        resolve();
      };
      const timer = this.ports.stream.context.world.timers.after(ms, end);
      signal.addEventListener('abort', end);
    });
  }
}
