import { TepuiError } from '../../../base/primitives/index.js';

/** The most specs in one apply. It keeps the several records that each spec writes within the limit of one commit. */
const SPECS_PER_APPLY = 1_000;
const REMOVALS_PER_APPLY = 2_000;
const LONGEST_MANAGER = 200;
export const FAULTS_SHOWN = 20;

export function checkApplyLimits({
  specs,
  remove,
  manager,
}: {
  readonly specs: readonly unknown[];
  readonly remove: readonly unknown[];
  readonly manager: string;
}): void {
  if (specs.length > SPECS_PER_APPLY)
    throw new TepuiError(
      'TOO_LARGE',
      `one apply takes ${SPECS_PER_APPLY} services and jobs; split it, and give each part its own manager (CLI: --manager), or a prune deletes the other parts`,
    );
  if (remove.length > REMOVALS_PER_APPLY)
    throw new TepuiError('TOO_LARGE', `one apply deletes ${REMOVALS_PER_APPLY} services and jobs; split it`);
  if (manager.length > LONGEST_MANAGER)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `manager has ${manager.length} characters; the limit is ${LONGEST_MANAGER}`,
    );
}
