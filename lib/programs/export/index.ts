/** Writes the tree as the files of a ZooKeeper server. */
export type { ZkExportJson } from './export-zookeeper.js';
