import type { Clock, Logger, Random, Timers, TurnBudget } from '../../../base/primitives/index.js';
import type { AgentService } from '../../../cluster/master/agents/index.js';
import type { Master } from '../../../cluster/master/index.js';
import type { Replica } from '../../../consensus/replica/index.js';

/** The parts of a master that schedulers work with. */
export interface SchedulerPorts {
  readonly replica: Replica;
  readonly master: Pick<Master, 'authority' | 'hosted'>;
  readonly relay: Pick<AgentService['relay'], 'call'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly budget: TurnBudget;
}

/** Returns a function that is true for `ms` from now. It limits a slice of work, so that Raft can run in between. */
export function timeLimit({ clock }: Pick<SchedulerPorts, 'clock'>, ms: number): () => boolean {
  const endMs = clock.monotonicMs() + ms;
  return () => clock.monotonicMs() < endMs;
}
