import { ANY_VERSION, ByteReader, ByteWriter, MalformedError } from '../../../base/primitives/index.js';
import type { StateLimits } from '../limits.js';
import type { RecordsView, RecordsWrite } from '../records/types.js';

/** The limits on ZooKeeper clients that can change after `cluster-init`. One record holds them for all masters. */
export interface TreeLimits {
  readonly pathBytes: number;
  /** The maximum size of a request, like ZooKeeper's `jute.maxbuffer`. */
  readonly requestBytes: number;
  /** The longest session timeout that every master grants. If it is 0, each master uses its own configured maximum. */
  readonly sessionTimeoutMs: number;
}

/**
 * The highest allowed path limit. Watches are stored in maps by path, and V8 hashes a string of more than 16,383
 * characters by its length alone.
 */
export const LONGEST_PATH_BYTES = 16_000;
export const DEFAULT_REQUEST_BYTES = 0xfffff;
/**
 * The highest allowed request limit. A command of this size still fits into a master's proposal queue, and into its
 * send queue for a peer.
 */
export const LARGEST_REQUEST_BYTES: number = 16 << 20;
/**
 * The longest session timeout that a master grants from its own configuration. A longer one must be set for the whole
 * cluster, in `TreeLimits`.
 */
export const LONGEST_OWN_TIMEOUT_MS = 3_600_000;

const NAMESPACE = 'zookeeper';
const KEY = 'limits';

export interface LimitsInForce {
  readonly stateMachine: StateLimits;
  readonly tree: TreeLimits;
}

export function setTreeLimits(term: number, limits: TreeLimits): RecordsWrite {
  const value = new ByteWriter()
    .uint(limits.pathBytes)
    .uint(limits.requestBytes)
    .uint(limits.sessionTimeoutMs)
    .give();
  return {
    kind: 'records-write',
    term,
    writes: [{ namespace: NAMESPACE, key: KEY, expectedVersion: ANY_VERSION, value }],
  };
}

/**
 * Returns the limits of `cluster-init`, raised by the record `zookeeper/limits`. Without that record the limits are
 * unchanged, so commands give the same results as in earlier releases.
 */
export function limitsInForce(initial: StateLimits, records: RecordsView): LimitsInForce {
  const tree = decode(records.get(NAMESPACE, KEY)?.value);
  if (tree === null) {
    const { pathBytes } = initial;
    return {
      stateMachine: initial,
      tree: { pathBytes, requestBytes: DEFAULT_REQUEST_BYTES, sessionTimeoutMs: 0 },
    };
  }
  const stateMachine = {
    ...initial,
    pathBytes: Math.max(initial.pathBytes, tree.pathBytes),
    nodeDataBytes: Math.max(initial.nodeDataBytes, tree.requestBytes),
    commandBytes: Math.max(initial.commandBytes, 2 * tree.requestBytes),
  };
  return { stateMachine, tree };
}

/**
 * Decodes the limits record, or returns null if it is missing or malformed. Trailing bytes are ignored, because a later
 * release may append fields.
 */
function decode(value: Uint8Array | undefined): TreeLimits | null {
  if (value === undefined) return null;
  const r = new ByteReader(value);
  try {
    return { pathBytes: r.uint(), requestBytes: r.uint(), sessionTimeoutMs: r.uint() };
  } catch (error) {
    if (error instanceof MalformedError) return null;
    throw error;
  }
}
