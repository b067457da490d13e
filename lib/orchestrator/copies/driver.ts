import type { Logger, TimerHandle } from '../../base/index.js';
import { asTepuiError } from '../../net/index.js';
import { commit, currentState, essentialWrite } from '../../replica/index.js';
import type { api } from '../../wire/index.js';
import { agentName } from '../services/problems.js';
import type { VolumeParts } from '../volumes/agent-calls.js';
import { PASSING } from '../volumes/led-move.js';
import { askReports, callCopies } from './agent-calls.js';
import { commitSetWrites } from './commit.js';
import { afterAnswer, afterRefusal, dueCalls, type DueCall } from './core/calls.js';
import { setKey, setWrite, type CopySet } from './core/records.js';
import { afterReports } from './core/reports.js';
import { setPlan } from './plan.js';
import { setIndexOf } from './set-index.js';
import { drainHoldWrites } from '../../master/maintenance/index.js';
import { holdsDrain } from './core/switches.js';

const POLL_MS = 2_000;
const REPEAT_MS = 100;
/** More wait for their turn, since the relay has a limit that all clients share. */
const MOST_CALLS = 32;

/** On the leader, it makes the calls that the sets' records ask for, and records the answers. Without a set it has no timer. */
export class CopyDriver {
  private readonly parts: VolumeParts;
  private readonly logger: Logger;
  private readonly calling: Set<string> = new Set();
  /** It stays set during the poll. */
  private timer: TimerHandle | null = null;
  private isWritingHolds = false;
  private stopped = false;

  constructor(parts: VolumeParts, logger: Logger) {
    this.parts = parts;
    this.logger = logger;
  }

  /** Returns its stop. */
  start(): () => void {
    const { replica, view, timers } = this.parts;
    const stops = [
      setIndexOf(view).listen(() => this.review()),
      replica.listen({ leadership: () => timers.soon(() => this.review()) }),
    ];
    timers.soon(() => this.review());
    return () => {
      this.stopped = true;
      this.timer?.cancel();
      for (const stop of stops) stop();
    };
  }

  private ledSets(): CopySet[] {
    const { replica, view } = this.parts;
    return this.stopped || replica.leadership().kind !== 'leading' ? [] : setIndexOf(view).sets();
  }

  private review(): void {
    const { view, timers } = this.parts;
    this.holdDrains();
    for (const set of this.ledSets()) {
      this.timer ??= timers.after(POLL_MS, () => void this.poll());
      for (const call of dueCalls(view.world(), set)) {
        const key = `${set.id} ${JSON.stringify(call)}`;
        if (this.calling.has(key) || this.calling.size >= MOST_CALLS) continue;
        this.calling.add(key);
        void this.perform(set.id, call)
          .catch((error: unknown) => this.warn(set, error))
          .finally(() => this.calling.delete(key));
      }
    }
  }

  private holdDrains(): void {
    const { replica, view, timers } = this.parts;
    if (this.stopped || this.isWritingHolds || replica.leadership().kind !== 'leading') return;
    const held = this.ledSets().flatMap((set) => (holdsDrain(view.world(), set) ? set.primary : []));
    const writes = drainHoldWrites(replica.machine, new Set(held));
    if (writes.length === 0) return;
    this.isWritingHolds = true;
    // The poll compares them again.
    this.timer ??= timers.after(POLL_MS, () => void this.poll());
    void commit(replica, essentialWrite(replica, writes))
      .catch(() => {})
      .finally(() => (this.isWritingHolds = false));
  }

  private async poll(): Promise<void> {
    const { view, clock } = this.parts;
    const sets = this.ledSets();
    const reportsOn = await askReports(this.parts, sets);
    for (const set of sets) {
      if (this.stopped || view.world().record(setKey(set))?.value !== set) continue;
      try {
        await commitSetWrites(this.parts, afterReports(view.world(), set, reportsOn(set), clock.wallMs()));
      } catch (error) {
        this.warn(set, error);
      }
    }
    this.timer = null;
    this.review();
  }

  private async perform(id: string, call: DueCall): Promise<void> {
    const { replica, view, clock, timers } = this.parts;
    for (;;) {
      // A leader that was replaced must not act on an old record.
      await currentState(replica);
      const before = this.setAwaiting(id, call);
      if (before === undefined) return;
      const answer = await this.send(before, call).catch(asTepuiError);
      const set = this.setAwaiting(id, call);
      if (set === undefined) return;
      if (answer instanceof Error) {
        this.warn(set, answer);
        if (PASSING.has(answer.code)) return;
        const next = afterRefusal(
          set,
          call,
          `agent ${agentName(view.world(), call.agentId)}: ${answer.message}`,
          clock.wallMs(),
        );
        return commitSetWrites(
          this.parts,
          JSON.stringify(next) === JSON.stringify(set) ? [] : [setWrite(next)],
        );
      }
      if (answer.done)
        return commitSetWrites(this.parts, [
          setWrite(afterAnswer(view.world(), set, call, answer.sets[0], clock.wallMs())),
        ]);
      await new Promise<void>((resolve) => timers.after(REPEAT_MS, resolve));
    }
  }

  private setAwaiting(id: string, call: DueCall): CopySet | undefined {
    const set = this.ledSets().find((one) => one.id === id);
    const due = set === undefined ? [] : dueCalls(this.parts.view.world(), set);
    return due.some((one) => JSON.stringify(one) === JSON.stringify(call)) ? set : undefined;
  }

  private send(
    set: CopySet,
    { verb, agentId, epoch, members, to = '', snapshot }: DueCall,
  ): Promise<api.CopyAnswer> {
    const { replica, view } = this.parts;
    return callCopies(this.parts, agentId, {
      verb,
      set: setPlan(replica.machine, view.world(), { ...set, epoch, members }),
      to_agent_id: to,
      ...(snapshot && { snapshot: { ...snapshot, age_ms: 0, age_is_estimate: false } }),
    });
  }

  private warn({ id, home }: CopySet, error: unknown): void {
    const { code, message } = asTepuiError(error);
    if (code !== 'BAD_VERSION')
      this.logger.warn({ set: id, name: home, why: message }, "work on a volume's copies failed");
  }
}
