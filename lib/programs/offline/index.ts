/** Tools for snapshot files, and for data directories that no process holds. */
export { aligned } from './describe.js';
export { print, runner, type JsonFlag, type Runner } from './runner.js';
export { discardPartial, receiveSnapshot } from './save.js';
