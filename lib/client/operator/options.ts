import type { ReadConsistency } from '../../protocol/wire/index.js';
import type { ConnectionOptions } from '../connection/connection.js';

/** The options of an {@link Operator}. */
export interface OperatorOptions extends ConnectionOptions {
  /** How long the SDK keeps trying a request, over all masters, in ms. Default: 10,000. */
  readonly timeoutMs?: number;
}

/** The options of a read. */
export interface ListOptions {
  /**
   * LINEARIZABLE, the default, reflects every change that was acknowledged before the read began. LOCAL reads the state
   * of the connected master, which needs no leader but may be stale.
   */
  readonly consistency?: ReadConsistency;
}

/** The options of `Operator.tasks`. */
export interface ListTasksOptions extends ListOptions {
  /** Lists only the tasks of this framework. */
  readonly frameworkId?: string;
  /** Lists only the tasks on this agent. */
  readonly agentId?: string;
  /** Set to true to also list the completed tasks that the masters still keep. Default: false. */
  readonly completed?: boolean;
}
