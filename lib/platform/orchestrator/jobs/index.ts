/** The parts of the jobs code that the backups module imports. */
export { desiredOf, runsOf, tasksOf, type TaskAttempt, type DesiredJob } from './records.js';
export { setPaused } from './commands.js';
export { JobDraft } from './draft.js';
export { dependenciesOf } from './dependencies.js';
