/** Durations, sizes, releases, states of services and shell words as text. The web UI uses this part of `base` alone. */
export { describeBackup } from './backups.js';
export { editDistance } from './edit-distance.js';
export { HIDDEN_VALUE, isHiddenValue } from './hidden-values.js';
export { describeHostLoss } from './host-loss.js';
export { EARLY_RELEASE, formatAgentRelease, formatMasterRelease } from './releases.js';
export { downloadRemedy, replacedVariablesNote, shownServiceState } from './services.js';
export { shellLine, shellQuote, shellWord } from './shell.js';
export { UNITS, formatAge, formatDuration, formatSize, parseQuantity, type Unit } from './units.js';
export { describeCopy } from './copies.js';
export { FAILED_CHECKS_BYTES, FAILED_CHECKS_FILE } from './failed-checks.js';
export { errorStreamFlag } from './error-stream.js';
export { formatRequest, lineTimeMs, parseAccessLine, type AccessEntry } from './access-lines.js';
export { lineHasText, withoutEscapes } from './escapes.js';
export { hasFailedLately, isRouteFailing } from './routes.js';
