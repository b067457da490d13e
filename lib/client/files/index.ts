export { FileClient } from './client.js';
export { describeOmissions } from './omissions.js';
export type * from './types.js';
