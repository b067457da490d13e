/** It loads the schemas, so it is not part of the module's index. */
export { Warnings, warningLines } from './warnings.js';
export { devSpecs } from './dev-specs.js';
