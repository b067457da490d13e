export { FileClient } from './client.js';
export type * from './types.js';
