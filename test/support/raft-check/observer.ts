import type { NodeId } from '../../../lib/base/primitives/index.js';
import type {
  Configuration,
  HardState,
  LogIndex,
  LogReader,
  RaftRole,
  Term,
} from '../../../lib/consensus/raft/types.js';
import type { RaftNodeView } from '../../../lib/consensus/raft/view.js';

/** The state of a node that survives a crash. It is always current, even while the node is down. */
export interface DurableView extends LogReader {
  readonly hardState: HardState;
}

/** What the checker remembers of one node between two checks. */
export interface Observer {
  readonly id: NodeId;
  durable: DurableView;
  /** The running node, or null while it is down. */
  view: RaftNodeView | null;
  /** Whether the node's disk was damaged, so that it may lack what it has promised to keep. */
  damaged: boolean;

  role: RaftRole;
  term: Term;
  vote: NodeId | null;
  commit: LogIndex;
  applied: LogIndex;
  electionElapsed: number;
  /** The term of each entry, by index, with holes where the log was compacted. */
  terms: Term[];
  /** The configurations in the log, by ascending index. The first may be that of the log's base. */
  configurations: { readonly index: LogIndex; readonly configuration: Configuration }[];
  /** The highest term of a vote or acknowledgement that this node has sent. */
  promisedTerm: Term;

  /** `ticks` counts this node's ticks as leader, and `heard` has the tick at which it last heard from each peer. */
  ticks: number;
  heard: Map<NodeId, number>;
  /** The `preVoteKey` of each pre-vote request that could be granted when it arrived. */
  grantable: Set<string>;
  match: Map<NodeId, LogIndex>;
}

export function newObserver(id: NodeId, durable: DurableView): Observer {
  return {
    id,
    durable,
    view: null,
    damaged: false,
    role: 'follower',
    term: 0,
    vote: null,
    commit: 0,
    applied: 0,
    electionElapsed: 0,
    terms: [],
    configurations: [],
    promisedTerm: 0,
    ticks: 0,
    heard: new Map(),
    grantable: new Set(),
    match: new Map(),
  };
}

/**
 * Returns whether a node durably holds this entry, in its log or its snapshot. A node with a damaged disk always
 * counts.
 */
export function holdsDurably(observer: Observer | undefined, index: LogIndex, term: Term): boolean {
  if (observer === undefined) return false;
  const { durable } = observer;
  return observer.damaged || durable.termAt(index) === term || durable.base().index >= index;
}

export function preVoteKey(candidate: NodeId, term: Term): string {
  return `${candidate} ${term}`;
}
