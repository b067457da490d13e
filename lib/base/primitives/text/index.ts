/** Durations, sizes, releases and shell words as text. The web UI uses this part of `base` alone. */
export { editDistance } from './edit-distance.js';
export { FILLED_LABEL, HIDDEN_VALUE, shownLabel, withHiddenLabels } from './hidden-value.js';
export { EARLY_RELEASE, formatAgentRelease, formatMasterRelease, isNewerRelease } from './releases.js';
export { wordMatcher } from './search.js';
export { shellLine, shellQuote, shellWord } from './shell.js';
export {
  DAY_MS,
  DAY_SECONDS,
  GIGABYTE,
  HOUR_MS,
  KILOBYTE,
  MEGABYTE,
  MINUTE_MS,
  NO_FAILOVER_TIMEOUT_MS,
  UNITS,
  WEEK_MS,
  formatAge,
  formatDuration,
  formatFailoverTimeout,
  formatSize,
  parseQuantity,
  type ValueUnit,
} from './units.js';
export { lineHasText, withoutEscapes } from './escapes.js';
