import { must, type SessionId } from '../../../base/primitives/index.js';
import type { State } from '../state.js';
import type {
  CoordinationSession,
  CoordinationView,
  CollectableScanResult,
  CollectableNode,
  CollectableScan,
} from './types.js';

/**
 * The number of rows that one step of the scan for expired znodes checks, which takes a few tenths of a millisecond.
 */
const ROWS_PER_SCAN_STEP = 4096;

export class CoordinationTableView implements CoordinationView {
  private readonly state: State;

  constructor(state: State) {
    this.state = state;
  }

  get size(): number {
    return this.state.coordination.table.records;
  }

  get(session: SessionId): CoordinationSession | null {
    return this.state.coordination.get(session);
  }

  sessions(): readonly SessionId[] {
    return this.state.coordination.table.ids() as readonly SessionId[];
  }

  get ephemeralCount(): number {
    return this.state.tree.ephemerals;
  }

  ephemeralWeightOf(session: SessionId): number {
    return this.state.tree.weightOwnedBy(session);
  }

  ephemerals(session: SessionId): string[] {
    return this.state.tree.nodesOwnedBy(session).map(({ path }) => path);
  }

  childlessContainersAndTtlNodes(): CollectableNode[] {
    const { tree } = this.state;
    const empty = tree.containerAndTtlRows().filter((row) => tree.children(row) === 0);
    return empty.map((row) => this.collectableNode(row));
  }

  findExpiredNodes(nowMs: number, { from, limit, emptySince }: CollectableScan): CollectableScanResult {
    const { tree } = this.state;
    const { rowLimit } = tree.table;
    const nodes: CollectableNode[] = [];
    const end = Math.min(from + ROWS_PER_SCAN_STEP, rowLimit);
    let row = from;
    for (; row < end && nodes.length < limit; row++) {
      if (!tree.isContainerOrTtl(row) || tree.children(row) > 0) continue;
      const owner = tree.owner(row);
      const over =
        owner.kind === 'ttl'
          ? nowMs - tree.mtimeMs.get(row) > owner.ttlMs
          : tree.creations.get(row) > 0 && tree.pzxid.get(row) <= emptySince;
      if (over) nodes.push(this.collectableNode(row));
    }
    return { nodes, next: row < rowLimit ? row : null };
  }

  private collectableNode(row: number): CollectableNode {
    const { tree } = this.state;
    const owner = tree.owner(row);
    const kind = must(
      owner.kind === 'container' || owner.kind === 'ttl' ? owner.kind : null,
      () => `${tree.path(row)} is in the list of mortal nodes and ${owner.kind}`,
    );
    return {
      path: tree.path(row),
      kind,
      ttlMs: owner.kind === 'ttl' ? owner.ttlMs : 0,
      czxid: tree.czxid.get(row),
      mzxid: tree.mzxid.get(row),
      pzxid: tree.pzxid.get(row),
      ctimeMs: tree.ctimeMs.get(row),
      mtimeMs: tree.mtimeMs.get(row),
      children: tree.children(row),
      creations: tree.creations.get(row),
    };
  }
}
