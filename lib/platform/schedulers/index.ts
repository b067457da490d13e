export { SchedulersService } from './api/service.js';
export { findAttempt, type FoundAttempt } from './directory.js';
