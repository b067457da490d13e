import type { Clock, Timers } from '../../base/index.js';
import type { MesosOperator } from '../../master/index.js';
import type { Replica } from '../../replica/index.js';

/** The parts of a master that the views are made of. */
export interface ViewSource {
  readonly replica: Replica;
  readonly operator: MesosOperator;
  readonly clock: Clock;
  readonly timers: Timers;
}
