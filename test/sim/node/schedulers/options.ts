import { between, chance, pick, type Random } from '../../../../lib/base/primitives/index.js';
import type { NodeOptions } from '../options.js';
import { reduced } from '../reduction.js';

export const HOUR_MS = 3_600_000;

/** The situations that take too long to arise by chance. A run plays one of them after its faults. */
const DRILLS = ['no program', 'lost agent', 'late request', 'restore'] as const;

/** The programs that use the SDK's `Scheduler`, and their faults. Times are means, except for the timeouts and `absenceMs`. */
export interface SchedulerRunOptions {
  /** The first host runs programs that use `connect`, and each other one runs replicas. */
  readonly hosts: number;
  readonly sessionTimeoutMs: number;
  /** The masters' limit. It is short, so that agents are lost and return within a run. */
  readonly agentTimeoutMs: number;
  /** How many messages a working program sends and receives between two of its faults. */
  readonly faultSteps: number;
  /** How many steps the engine takes between two faults of the leader. */
  readonly engineFaultSteps: number;
  /** The time between two faults of one program, a standby too, and how long each lasts. */
  readonly faultMs: number;
  readonly faultLastsMs: number;
  /** The time between two losses of an agent. */
  readonly agentLossMs: number;
  readonly drill: (typeof DRILLS)[number];
  /** How long all programs stay down in the drill `no program`, after the tasks have ended. */
  readonly absenceMs: number;
}

/** Adds schedulers to a run. Their checkers must know every framework. */
export function withSchedulers(options: NodeOptions, random: Random): NodeOptions {
  const rest = reduced(options, { without: ['sessions', 'tenants', 'last-act'], clients: 2 });
  return {
    ...rest,
    cluster: { ...rest.cluster, agents: between(random, 2, 3), frameworks: 0 },
    schedulers: {
      hosts: between(random, 3, 4),
      sessionTimeoutMs: pick(random, [1000, 2000, 5000]),
      agentTimeoutMs: pick(random, [2500, 4000]),
      faultSteps: pick(random, [20, 50, 150]),
      engineFaultSteps: pick(random, [40, 100, 400]),
      faultMs: pick(random, [5000, 15_000]),
      faultLastsMs: pick(random, [300, 1500, 4000]),
      agentLossMs: pick(random, [4000, 10_000]),
      drill: pick(random, DRILLS),
      // Only a single master simulates an hour quickly.
      absenceMs:
        options.members === 1 && options.operator.changeMs === 0 && chance(random, 0.5) ? HOUR_MS : 5000,
    },
  };
}
