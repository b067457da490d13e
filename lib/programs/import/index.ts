/** Converts ZooKeeper's data and configuration. */
export { adler32 } from './adler32.js';
export type { ImportConfigFlags } from './import-config.js';
