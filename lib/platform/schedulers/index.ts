export { schedulersOf } from './api/owned.js';
export { SchedulersService } from './api/service.js';
export { AttemptFinder } from './attempt-finder.js';
