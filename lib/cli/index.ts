export { DEFAULT_DEV_DIR, recordDevCluster } from './dev-clusters.js';
export { EXIT, describeError, errorJson, exitCodeOf } from './exit.js';
export { processIo, type CliIo } from './io.js';
export { main, type CommandModule, type ModuleLoader } from './program.js';
export { age, count, share, table, type Column } from './table.js';
