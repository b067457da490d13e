import type { Cluster } from '../cluster.js';
import type { Observer } from '../events.js';
import { Blame } from './blame.js';
import { Durations } from './durations.js';
import { GangQueue } from './gang-queue.js';
import { Gangs } from './gangs.js';
import { Generations } from './generations.js';
import { HostLoss } from './host-loss.js';
import { LastGood } from './last-good.js';
import { LocalFailure } from './local-failure.js';
import { Lookups } from './lookups.js';
import { NoOutage } from './no-outage.js';
import { Placement } from './placement.js';
import { Progress } from './progress.js';
import { Rebalance } from './rebalance.js';
import { Safety } from './safety.js';
import { Success } from './success.js';
import { Truth } from './truth.js';
import { Volumes } from './volumes.js';

const CHECKERS = [
  Safety,
  Success,
  LastGood,
  NoOutage,
  LocalFailure,
  Blame,
  Placement,
  Progress,
  Generations,
  Truth,
  Durations,
  HostLoss,
  Rebalance,
  Gangs,
  GangQueue,
  Volumes,
  Lookups,
];

export function checkersOf(cluster: Cluster): Observer[] {
  return CHECKERS.map((Checker) => new Checker(cluster));
}
