/**
 * The file in a sandbox in which the agent writes why the task's checks fail. A check's output may hold secrets, so the
 * file is read like a log, and is never sent in a status update.
 */
export const FAILED_CHECKS_FILE = '.failed-checks';
/** The most bytes that are read from `FAILED_CHECKS_FILE`. The limit is needed because the task can write the file too. */
export const FAILED_CHECKS_BYTES = 16_384;
