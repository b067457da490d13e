import { utf8Decode, type TimerHandle } from '../../../base/primitives/index.js';
import { CALL_METHODS } from '../../../cluster/master/index.js';
import type { StateEvent } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { concernsOrchestrator, isInUse } from './feed.js';
import { Thread, type HostParts } from './thread.js';

/** The delay before a failed thread is restarted. It gives the thread's last calls time to be committed or refused. */
const RESTART_MS = 2_000;

/** Runs the orchestrator's thread while this master leads, from the moment that a service or job exists. */
export class OrchestratorHost {
  private readonly parts: HostParts;
  private thread: Thread | null = null;
  private pause: TimerHandle | null = null;

  constructor(parts: HostParts) {
    this.parts = parts;
  }

  /** Starts following the leadership, and returns the function that stops it. */
  start(): () => void {
    this.parts.replica.handleCalls(CALL_METHODS.confirmRoutes, (_from, body, reply) => {
      this.thread?.confirmed(JSON.parse(utf8Decode(body)) as api.ConfirmRoutesRequest);
      reply({ ok: true, revision: 0, body: new Uint8Array() });
    });
    const forget = this.parts.replica.listen({
      applied: (events) => this.applied(events),
      leadership: () => this.review(),
      reset: () => this.restart(0),
    });
    this.review();
    return () => {
      forget();
      this.halt();
    };
  }

  private applied(events: readonly StateEvent[]): void {
    if (events[0]?.kind === 'restored') this.restart(0);
    else if (this.thread !== null) this.thread.applied(events);
    else if (concernsOrchestrator(events)) this.review();
  }

  private review(): void {
    const { replica, logger } = this.parts;
    const { kind, term } = replica.leadership();
    if (kind !== 'leading' || (this.thread !== null && this.thread.term !== term)) this.halt();
    if (kind !== 'leading' || this.thread !== null || this.pause !== null || !isInUse(replica.stateMachine))
      return;
    this.thread = new Thread(this.parts, term, (error) => {
      logger.error({ why: error.stack ?? String(error) }, 'the orchestrator failed, and is started again');
      this.restart(RESTART_MS);
    });
  }

  private restart(afterMs: number): void {
    this.halt();
    this.pause = this.parts.timers.after(afterMs, () => {
      this.pause = null;
      this.review();
    });
  }

  private halt(): void {
    this.thread?.stop();
    this.thread = null;
    this.pause?.cancel();
    this.pause = null;
  }
}
