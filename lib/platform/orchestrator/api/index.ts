/** The parts of the orchestrator's API that the backups module imports. */
export type { ApiParts } from './parts.js';
export type { ApplyContext } from './apply.js';
export { commitWrites } from './commit.js';
