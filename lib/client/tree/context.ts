import type { SystemPorts } from '../../base/tools/system/index.js';
import type { Endpoints } from '../connection/endpoints.js';

/** What the parts of one `Tree` share. Its stream and its renewals use one connection, so they leave a dead master together. */
export interface TreeContext {
  readonly endpoints: Endpoints;
  readonly world: SystemPorts;
  readonly callTimeoutMs: number;
}

/**
 * How long to wait for a reply before trying another master. An election takes less time, so a master that still does
 * not reply may be partitioned from the others.
 */
export const ANSWER_TIMEOUT_MS = 3000;
