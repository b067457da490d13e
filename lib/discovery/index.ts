export { ServiceDirectory, type DirectoryChange } from './directory.js';
export { startDns } from './dns/index.js';
export { prometheusTargets } from './prometheus.js';
