import { setTimeout as pause } from 'node:timers/promises';
import { TepuiError, type Clock } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { copyFailure } from '../volumes/waiting.js';
import { unlessAborted } from '../../common/abort.js';
import type { CopySets } from './copy-sets.js';

const RESULT_MS = 30_000;
const LOOK_MS = 50;
/** The most unfinished steps for one copy set and verb. Counting by verb keeps hanging flushes from blocking a fence. */
const UNFINISHED_STEPS = 16;

interface Step {
  readonly key: string;
  readonly queue: string;
  readonly done: Promise<boolean>;
  endedMs: number;
}

/** Runs the steps that the leader orders for copy sets, such as a promotion. A repeated call gets the step's result. */
export class CopyCalls {
  private readonly sets: CopySets;
  private readonly clock: Clock;
  /** The latest step of each copy set, by the set's id. */
  private readonly steps: Map<string, Step> = new Map();
  private readonly unfinished: Set<Step> = new Set();

  constructor(sets: CopySets, clock: Clock) {
    this.sets = sets;
    this.clock = clock;
  }

  async serve(call: api.CopyCall | undefined, signal: AbortSignal): Promise<api.CopyAnswer> {
    if (call === undefined || (call.set === undefined && call.verb !== 'STATUS'))
      throw new TepuiError('INVALID_ARGUMENT', "this call needs 'copy' with 'set'");
    try {
      const host = await this.sets.host();
      let done = call.verb === 'STATUS';
      while (!done && !signal.aborted) {
        done = await this.follow(call, call.set!, signal);
        if (!done && !signal.aborted) await pause(LOOK_MS);
      }
      const sets = this.sets.all().filter(({ state }) => !call.set?.id || state.plan.id === call.set.id);
      return { done, host, sets: sets.map((set) => set.status()) };
    } catch (error) {
      throw copyFailure(error);
    }
  }

  private async follow(call: api.CopyCall, plan: api.CopySetPlan, signal: AbortSignal): Promise<boolean> {
    const { steps, clock } = this;
    this.sets.get(plan.id)?.checkEpoch(plan.epoch);
    for (const [id, { endedMs }] of steps) if (clock.monotonicMs() - endedMs > RESULT_MS) steps.delete(id);
    const key = this.stepKey(call, plan);
    if (steps.get(plan.id)?.key !== key) {
      const queue = `${call.verb} ${plan.id}`;
      if ([...this.unfinished].filter((one) => one.queue === queue).length >= UNFINISHED_STEPS)
        throw new TepuiError(
          'OVERLOADED',
          `${UNFINISHED_STEPS} earlier steps for these volumes have not finished; check the agent's disk`,
        );
      const done = this.perform(call, plan).finally(() => {
        this.unfinished.delete(started);
        started.endedMs = clock.monotonicMs();
      });
      const started: Step = { key, queue, done, endedMs: Infinity };
      this.unfinished.add(started);
      steps.set(plan.id, started);
    }
    const step = steps.get(plan.id)!;
    try {
      return (await unlessAborted(step.done, signal)) === true && key === this.stepKey(call, plan);
    } finally {
      if (step.endedMs !== Infinity && steps.get(plan.id) === step) steps.delete(plan.id);
    }
  }

  /** Returns the key by which a repeated call finds its step. A flush gets a new key, and so reruns, when a writer starts. */
  private stepKey({ verb, to_agent_id }: api.CopyCall, plan: api.CopySetPlan): string {
    return JSON.stringify([verb, to_agent_id, plan, verb === 'FLUSH' && this.sets.get(plan.id)?.writers]);
  }

  private async perform(call: api.CopyCall, plan: api.CopySetPlan): Promise<boolean> {
    const { sets } = this;
    const set = sets.get(plan.id);
    if (call.verb === 'CONVERT')
      return (set === undefined && plan.members.length === 0) || sets.convert(plan);
    if (call.verb === 'DROP') return set === undefined || (!sets.isPlannedCopy(plan.id) && set.drop(plan));
    if (call.verb === 'FENCE') return (set ?? sets.addUnplanned(plan)).fence(plan.epoch);
    if (set === undefined) throw new Error('the agent has no copy of the volumes');
    sets.learnFromCall(set, plan);
    if (call.verb === 'PROMOTE') return set.promote(call);
    if (call.verb !== 'FLUSH') throw new TepuiError('INVALID_ARGUMENT', "this call needs 'verb'");
    return set.flush(call.to_agent_id === '' ? plan.copies.map((peer) => peer.agent_id) : [call.to_agent_id]);
  }
}
