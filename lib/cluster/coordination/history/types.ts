import type { NodeStat, StateEvent } from '../../../consensus/state/index.js';

export type ZnodeEvent = Extract<StateEvent, { readonly kind: 'tree-changed' | 'acl-changed' }>;

/** One znode, or with `recursive` also all znodes below it. */
export interface ZnodeScope {
  readonly path: string;
  readonly recursive: boolean;
}

export interface WatchedScope extends ZnodeScope {
  /** The path in UTF-8, as the history has it. */
  readonly pathBytes: Uint8Array;
  /** No record of the history from this position on concerns the scope. */
  end: number;
}

export interface ZnodeCopy {
  readonly path: string;
  readonly data: Uint8Array;
  readonly stat: NodeStat;
}

export interface RecordedChange {
  readonly kind: 'created' | 'set' | 'deleted';
  readonly revision: number;
  readonly path: string;
  readonly data: Uint8Array;
  /** The znode's stat after the change, or null after a deletion. */
  readonly stat: NodeStat | null;
}

/** A request to watch a znode or subtree. To resume, it has the `index` and `rights` of the last complete reply. */
export interface ZnodeWatchRequest extends ZnodeScope {
  readonly afterIndex: number;
  readonly rights: string;
  /** How many complete replies the watch may send before it needs `addCredit`. The default is no limit. */
  readonly credit?: number;
  /** Leaves out the heartbeats that would repeat the last index. */
  readonly onlyChanges?: boolean;
}

export type StateReason = 'start' | 'behind' | 'replaced' | 'rights';

/** One page of a subtree's znodes at the revision `index`. `complete` is set on the last page. */
export interface SubtreePage {
  readonly index: number;
  readonly complete: boolean;
  readonly znodes: readonly ZnodeCopy[];
}

/** A reply of a watch: changes, a heartbeat, or a page of the whole state, for which `state` gives the reason. */
export interface ZnodeWatchReply extends SubtreePage {
  readonly state: StateReason | null;
  /** Watchers that see the same changes get the same array, so that a listener can encode it once. */
  readonly changes: readonly RecordedChange[];
  readonly rights: string;
}
