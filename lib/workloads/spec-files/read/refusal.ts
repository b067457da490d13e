import { TepuiError } from '../../../base/primitives/index.js';

const MAX_FAULTS_SHOWN = 20;

/** Returns one BAD_SPEC error for all faults, with a line for each. */
export function badSpecError(faults: readonly string[]): TepuiError {
  const shown = faults.slice(0, MAX_FAULTS_SHOWN);
  if (faults.length > shown.length) shown.push(`and ${faults.length - shown.length} more`);
  return new TepuiError('BAD_SPEC', shown.join('\n       '));
}
