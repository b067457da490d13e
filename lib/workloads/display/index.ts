/**
 * Formats services, volumes, routes and checks for the CLI, the web UI and the doctor. This module also runs in the
 * browser, so it imports only `base/text`.
 */
export { formatRequest, lineTimeMs, parseAccessLine, type AccessEntry } from './access-lines.js';
export { describeBackup } from './backups.js';
export { describeCopy, describeCopyAge } from './copies.js';
export { errorStreamFlag } from './error-stream.js';
export { FAILED_CHECKS_BYTES, FAILED_CHECKS_FILE } from './failed-checks.js';
export { HIDDEN_VALUE } from '../../base/primitives/text/index.js';
export { isHiddenValue } from './hidden-values.js';
export { describeHostLoss } from './host-loss.js';
export { formatNames } from './lists.js';
export { hasFailedLately, isRouteFailing } from './routes.js';
export { downloadRemedy, replacedVariablesNote, shownReady, shownServiceState } from './services.js';
