// Limits and protocol values on which several modules must agree. Programs of the previous release, and the state
// machine when it replays old log entries, rely on these values too.
import { DAY_MS, KILOBYTE } from './text/index.js';

/** 24 days. Node takes a timer that is longer for one of 1 ms. */
export const LONGEST_TIMER_MS: number = 2 ** 31 - 1;

/** The default of `AgentInfo.port`. */
export const DEFAULT_AGENT_PORT = 5051;

/** The expected version that matches any version of a znode or a record. */
export const ANY_VERSION = -1;

/** The length of a ZooKeeper session's password. */
export const PASSWORD_BYTES = 16;

/** The length of a status update's UUID. */
export const UUID_BYTES = 16;

/**
 * The largest last status that a task's record keeps. A status can carry much framework data, which is not worth
 * keeping for the task's whole life.
 */
export const KEPT_STATUS_BYTES: number = 4 * KILOBYTE;

/** The longest grace period of a task that is killed. */
export const LONGEST_GRACE_MS: number = DAY_MS;

/** The most port mappings of a container, and so the most ports of a service or job. */
export const MOST_PORTS = 256;

export const MAX_SECRET_BYTES: number = 512 * KILOBYTE;
export const MAX_SECRET_NAME_LENGTH = 200;

/** The most names that a request for a list of services may give. */
export const NAMES_PER_LIST = 5000;

/** The most steps in one request to a scheduler. */
export const STEPS_PER_REQUEST = 500;

/** The most retries of a scheduled task. */
export const MAX_TASK_RETRIES = 1000;

/** The largest `$TEPUI_RESULT` of a scheduled task. */
export const MAX_RESULT_BYTES: number = 64 * KILOBYTE;

/** The most bytes of a result or of stderr that go into the status, which every master keeps. More goes to the file store. */
export const INLINE_BYTES: number = KILOBYTE;
