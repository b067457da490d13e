import type { mesos } from '../../wire/index.js';

/** Scalar resources by name: processors for `cpus`, megabytes for `mem` and `disk`. */
export type Quantities = Readonly<Record<string, number>>;

/** A running command task or executor. */
export interface EstimatedContainer {
  readonly frameworkId: string;
  readonly executorId: string;
  /** What it and its tasks hold, without revocable resources. */
  readonly allocated: Quantities;
  readonly revocable: Quantities;
  /** Measures it now. */
  usage(): mesos.ResourceStatistics;
}

export interface EstimatorInput {
  /** What the agent is configured to offer. */
  readonly total: Quantities;
  readonly containers: readonly EstimatedContainer[];
}

/** Decides how much an agent offers beyond what it has. */
export interface Estimator {
  /**
   * Returns all revocable resources of the agent, including those that tasks hold. Tasks are evicted if they hold more.
   * After an error, the last estimate stands.
   */
  estimate(input: EstimatorInput): Quantities | Promise<Quantities>;
}

export function fixedEstimator(quantities: Quantities): Estimator {
  return { estimate: () => quantities };
}
