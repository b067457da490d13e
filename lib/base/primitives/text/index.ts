/** Durations, sizes, releases and shell words as text. The web UI uses this part of `base` alone. */
export { editDistance } from './edit-distance.js';
export { FILLED_LABEL, HIDDEN_VALUE, shownLabel, withHiddenLabels } from './hidden-value.js';
export { EARLY_RELEASE, formatAgentRelease, formatMasterRelease, isNewerRelease } from './releases.js';
export { wordMatcher } from './search.js';
export { shellLine, shellQuote, shellWord } from './shell.js';
export {
  NO_FAILOVER_TIMEOUT_MS,
  UNITS,
  formatAge,
  formatDuration,
  formatFailoverTimeout,
  formatSize,
  parseQuantity,
  type ValueUnit,
} from './units.js';
export { lineHasText, withoutEscapes } from './escapes.js';
