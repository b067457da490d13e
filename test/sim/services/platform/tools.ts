// Stands in for `lib/base/tools`. Files are replaced by the product's own code, on the simulated file system.
export { announceBulkWork } from '../../../../lib/base/tools/bulk-work.js';
export { swapFile, swapFileSync } from '../../../../lib/base/tools/swap-file.js';
export * from './trees.js';
