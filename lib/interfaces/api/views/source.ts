import type { Clock, Timers } from '../../../base/primitives/index.js';
import type { MesosOperator } from '../../../cluster/master/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { TaskView } from '../../../consensus/state/index.js';
import type { Access } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';

/** The parts of a master that the views are made of. */
export interface ViewSource {
  readonly replica: Replica;
  readonly operator: MesosOperator;
  readonly clock: Clock;
  readonly timers: Timers;
  /** What the spec of a service or job says about a task whose TaskInfo was dropped. */
  readonly detailsFromSpec: (access: Access, task: TaskView) => Partial<api.TaskDetails>;
}
