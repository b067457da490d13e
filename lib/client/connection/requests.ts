import { TepuiError } from '../../base/primitives/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import type { Given, ReadConsistency, Unary } from '../../protocol/wire/index.js';
import type { MasterConnection } from './master-connection.js';
import type { Endpoints } from './endpoints.js';
import { isRepeatable, memberAnswered } from './refusals.js';
import { receiveSnapshot, type SnapshotSink } from './snapshot.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

/** Sends requests that need no session, and retries them at one master after another. */
export class MasterRequests {
  isClosed: boolean = false;
  private readonly endpoints: Endpoints;
  private readonly world: SystemPorts;
  private readonly timeoutMs: number;
  private readonly sharesProbes: boolean;

  /** With `sharesProbes`, requests wait for a connection with `Endpoints.whenReady`, which suits frequent requests. */
  constructor(
    endpoints: Endpoints,
    world: SystemPorts,
    timeoutMs: number,
    { sharesProbes = false }: { sharesProbes?: boolean } = {},
  ) {
    this.sharesProbes = sharesProbes;
    this.endpoints = endpoints;
    this.world = world;
    this.timeoutMs = timeoutMs;
  }

  /**
   * Sends a request, and retries it until `timeoutMs` has passed. `repeatable` says what happens after an attempt with an
   * unknown outcome:
   * - false: the call rejects at once.
   * - true: the request is sent again.
   * - `'changes-once'`: the request is an idempotent change. It is sent again, and the call rejects with
   *   OUTCOME_UNKNOWN if time runs out.
   *
   * If `request` is a function, it is called right before each attempt.
   */
  async send<Request, Reply>(
    method: Unary<Request, Reply>,
    request: Given<Request> | (() => Given<Request>),
    repeatable: boolean | 'changes-once',
    timeoutMs: number = this.timeoutMs,
    attemptMs: number = READ_TIMEOUT_MS,
  ): Promise<Reply> {
    const { clock } = this.world;
    const deadlineAt = clock.monotonicMs() + timeoutMs;
    let mayBeDone = false;
    for (;;) {
      const connection = this.connection();
      const leftMs = Math.max(1, deadlineAt - clock.monotonicMs());
      try {
        if (this.sharesProbes) await sharedReady(this.endpoints, connection);
        else await ready(connection, Math.min(leftMs, this.endpoints.connectTimeoutMs()));
        const reply = await connection.call(
          method,
          typeof request === 'function' ? request() : request,
          repeatable ? Math.min(leftMs, attemptMs) : leftMs,
        );
        this.endpoints.markServing(connection);
        return reply;
      } catch (cause) {
        const error = asTepuiError(cause);
        if (this.isClosed && repeatable === true) throw closedError();
        // The alarm behind DIVERGED lasts for minutes at least, so report it at once instead of retrying.
        const retriable = this.mayRetry(error, connection) && error.code !== 'DIVERGED';
        const again = retriable && (repeatable || error.certainty === 'not-done');
        if (!again) {
          // Make the next request go to another master.
          if (error.certainty === 'unknown' || error.code === 'TLS')
            this.endpoints.failed(connection, error, false);
          throw error;
        }
        const delayMs = this.endpoints.failed(connection, error, memberAnswered(error));
        // The master may merely be slow, and then the next master will be slow too, so give that one more time.
        if (error.code === 'DEADLINE') attemptMs *= 2;
        mayBeDone ||= repeatable === 'changes-once' && error.certainty === 'unknown';
        if (clock.monotonicMs() + delayMs >= deadlineAt) {
          const trouble = this.endpoints.outageError();
          throw mayBeDone ? new TepuiError('OUTCOME_UNKNOWN', trouble.message, { cause: trouble }) : trouble;
        }
        await this.pause(delayMs);
      }
    }
  }

  async saveSnapshot(sink: SnapshotSink, consistency: ReadConsistency): Promise<void> {
    const { clock } = this.world;
    let deadlineAt = clock.monotonicMs() + this.timeoutMs;
    for (let lost = 0; ;) {
      const connection = this.connection();
      let connected = false;
      try {
        await ready(connection, this.endpoints.connectTimeoutMs());
        connected = true;
        sink.begin(connection.address);
        await receiveSnapshot(connection, this.world, { consistency }, sink);
        return;
      } catch (cause) {
        const error = asTepuiError(cause);
        if (!this.mayRetry(error, connection)) throw error;
        const answered = memberAnswered(error);
        const delayMs = this.endpoints.failed(connection, error, answered);
        // A transfer has no time limit. If a master is lost during one, the next master gets the full timeout to start
        // its own.
        if (connected && !answered && ++lost < this.endpoints.masterCount) {
          deadlineAt = clock.monotonicMs() + this.timeoutMs;
        }
        if (clock.monotonicMs() + delayMs >= deadlineAt) throw this.endpoints.outageError();
        await this.pause(delayMs);
      }
    }
  }

  async pause(delayMs: number): Promise<void> {
    if (delayMs === 0) return;
    await new Promise<void>((resolve) => {
      this.world.timers.after(delayMs, resolve);
    });
  }

  close(): void {
    this.isClosed = true;
  }

  /**
   * Returns whether to retry after this error. A TLS failure is retried if there is another address, because only this
   * master's certificate may be bad.
   */
  private mayRetry(error: TepuiError, connection: MasterConnection): boolean {
    return error.code === 'TLS' ? this.endpoints.hasAlternativeTo(connection) : isRepeatable(error);
  }

  private connection(): MasterConnection {
    if (this.isClosed) throw closedError();
    return this.endpoints.current();
  }
}

/** How long one master has to answer a read before the client asks the next master. */
export const READ_TIMEOUT_MS = 3000;

export function closedError(): TepuiError {
  return new TepuiError('SHUTTING_DOWN', 'the client is closed');
}

function ready(connection: MasterConnection, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    connection.ready(timeoutMs, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

function sharedReady(endpoints: Endpoints, connection: MasterConnection): Promise<void> {
  return new Promise((resolve, reject) => {
    endpoints.whenReady(connection, (error) => (error === null ? resolve() : reject(error)));
  });
}
