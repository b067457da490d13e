import { TepuiError, formatDuration, type TimerHandle } from '../../base/primitives/index.js';
import type { SystemPorts } from '../../base/tools/system/index.js';
import type { api } from '../../protocol/wire/index.js';
import { StreamLink } from '../connection/link.js';
import type { CallStream } from '../connection/master-connection.js';
import type { TreeContext } from './context.js';

export interface KeepAliveHandlers {
  /** The session is valid for `validMs` from `sentAt`. */
  renewed(sentAt: number, validMs: number): void;
  /** The masters say that the session has ended. */
  ended(error: TepuiError): void;
}

/** Renews a znode session, with one request at a time. If a reply is late, it moves to another master. */
export class KeepAlive {
  /** What went wrong since the last renewal, or null. */
  lastError: TepuiError | null = null;
  private readonly world: SystemPorts;
  private readonly key: string;
  private readonly handlers: KeepAliveHandlers;
  private readonly link: StreamLink<'keepAlive'>;
  private renewMs: number;
  private current: { readonly stream: CallStream<api.KeepAliveRequest>; readonly address: string } | null =
    null;
  private lastId = 0;
  private sentAt = 0;
  private isAnswered = false;
  private timer: TimerHandle | null = null;

  constructor({ endpoints, world }: TreeContext, key: string, renewMs: number, handlers: KeepAliveHandlers) {
    this.world = world;
    this.key = key;
    this.renewMs = renewMs;
    this.handlers = handlers;
    this.link = new StreamLink('keepAlive', endpoints, world, {
      sharesConnection: true,
      opened: (stream, { address }) => {
        this.current = { stream, address };
        this.send();
      },
      message: (reply) => this.receive(reply),
      drained: () => {},
      lost: (error) => {
        this.lastError = error;
        this.timer?.cancel();
      },
      isFinal: ({ code }) => code === 'ZNODE_SESSION_LOST',
      refused: (error) => handlers.ended(error),
      silenceMs: () => Infinity,
    });
  }

  start(): void {
    this.link.start();
  }

  stop(): void {
    this.timer?.cancel();
    this.link.stop();
  }

  private send(): void {
    this.sentAt = this.world.clock.monotonicMs();
    this.isAnswered = false;
    this.current!.stream.write({ znode_session: this.key, id: ++this.lastId });
    this.timer = this.world.timers.after(this.renewMs, () =>
      this.isAnswered ? this.send() : this.leaveMaster(),
    );
  }

  private receive({ id, valid_ms, renew_ms }: api.KeepAliveReply): void {
    if (id !== this.lastId) return;
    this.link.markServing();
    this.isAnswered = true;
    this.renewMs = renew_ms;
    this.handlers.renewed(this.sentAt, valid_ms);
    this.lastError = null;
  }

  private leaveMaster(): void {
    const reason = `did not renew the znode session within ${formatDuration(this.renewMs)}`;
    this.link.restart(
      new TepuiError('UNREACHABLE', `${this.current!.address} ${reason}`, { fields: { reason } }),
    );
  }
}
