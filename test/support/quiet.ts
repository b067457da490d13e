import type { Logger } from '../../lib/base/primitives/index.js';

/** A logger that discards everything. */
export const quiet: Logger = {
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
  child: () => quiet,
};
