import type { Estimator, Quantities } from '../../wire/index.js';

export type { EstimatedContainer, Estimator, EstimatorInput, Quantities } from '../../wire/index.js';

export function fixedEstimator(quantities: Quantities): Estimator {
  return { estimate: () => quantities };
}
