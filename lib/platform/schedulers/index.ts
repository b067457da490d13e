export { SchedulersService } from './api/service.js';
export { AttemptFinder } from './attempt-finder.js';
