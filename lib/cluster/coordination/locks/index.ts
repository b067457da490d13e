export { LOCK_LIMITS, type LockLimits } from './limits.js';
export { LockQueue, lockPathOf } from './queue.js';
export { LockService } from './service.js';
export type { LeaderUpdate, LockUpdate } from './subjects.js';
