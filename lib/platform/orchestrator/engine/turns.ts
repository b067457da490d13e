// The order in which roles' requests for resources are placed, which decides who gets what is scarce.
import {
  isUnreservedScalar,
  type Resources,
  type RoleAllowance,
  type RoleShare,
} from '../../../base/resources/index.js';
import type { AgentCapacities } from './capacities.js';
import type { RoundCluster } from './round.js';
import { StrandedQuota } from './stranded-quota.js';

type Node = RoleShare['path'][number];

interface Queue<R> {
  readonly path: RoleShare['path'];
  readonly allowances: Map<string, RoleAllowance>;
  /** The role's requests in reverse order, so that `pop` returns the next. */
  readonly requests: R[];
}

/** Serves roles as the allocator would, and counts what each gets in this round against its share and its quota. */
export class RoleTurns<R extends { readonly role: string }> {
  private readonly total: AgentCapacities['total'];
  private readonly shares: AgentCapacities['shares'];
  private readonly queues: Map<string, Queue<R>> = new Map();
  /** For each node of the role tree, by its name: the resources that it has gained in this round, and their dominant share. */
  private readonly gains: Map<string, { readonly milli: Map<string, number>; share: number }> = new Map();
  private waiting: Queue<R>[];

  /** `requests` must be in the order in which each role's own requests are to be served. */
  constructor({ findStranded, capacities: { total, shares } }: RoundCluster, requests: readonly R[]) {
    this.total = total;
    this.shares = shares;
    const stranded = new StrandedQuota(findStranded);
    for (const request of requests.toReversed()) {
      const share = shares.get(request.role)!;
      const queue = this.queues.get(request.role) ?? {
        path: share.path,
        allowances: stranded.allowances(share),
        requests: [],
      };
      this.queues.set(request.role, queue);
      queue.requests.push(request);
    }
    this.waiting = [...this.queues.values()];
  }

  next(): R | undefined {
    if (this.waiting.length === 0) return undefined;
    const first = this.waiting.reduce((a, b) => (this.compare(a, b) <= 0 ? a : b));
    if (first.requests.length === 1) this.waiting = this.waiting.filter((queue) => queue !== first);
    return first.requests.pop();
  }

  /** Compares two roles: negative if `a` is served before `b` now, and 0 if only their names decide. */
  order(a: string, b: string): number {
    return a === b ? 0 : this.precedence(this.queues.get(a)!, this.queues.get(b)!);
  }

  /** Whether the role came after `other` in the allocator's fair order when the round began. */
  wasBehind(role: string, other: string): boolean {
    const [left, right] = fork(this.shares.get(role)!.path, this.shares.get(other)!.path);
    return left.rank > right.rank;
  }

  allowances(role: string): ReadonlyMap<string, RoleAllowance> {
    return this.queues.get(role)!.allowances;
  }

  /** Charges placed resources to the role's share and quota. The allocator checks the effect on other roles, and refuses any excess. */
  count(role: string, resources: Resources): void {
    const { path, allowances } = this.queues.get(role)!;
    for (const resource of resources) {
      const { name, amount } = resource;
      if (amount.type !== 'SCALAR') continue;
      for (const node of path) {
        const gain = this.gains.get(node.name) ?? { milli: new Map<string, number>(), share: 0 };
        this.gains.set(node.name, gain);
        const milli = (gain.milli.get(name) ?? 0) + amount.milli;
        gain.milli.set(name, milli);
        gain.share = Math.max(gain.share, milli / (this.total.get(name) ?? Infinity));
      }
      const before = allowances.get(name);
      if (before === undefined || !isUnreservedScalar(resource)) continue;
      const less = (milli: number): number => Math.max(0, milli - amount.milli);
      const { byLimits, most, guaranteed } = before;
      allowances.set(name, { byLimits: less(byLimits), most: less(most), guaranteed: less(guaranteed) });
    }
  }

  private compare(a: Queue<R>, b: Queue<R>): number {
    const [left, right] = fork(a.path, b.path);
    return this.precedence(a, b) || (left.name < right.name ? -1 : 1);
  }

  private precedence(a: Queue<R>, b: Queue<R>): number {
    const [left, right] = fork(a.path, b.path);
    return Number(isOwed(b)) - Number(isOwed(a)) || this.rank(left) - this.rank(right);
  }

  private rank({ name, rank, weight }: Node): number {
    return rank + (this.gains.get(name)?.share ?? 0) / weight;
  }
}

/** Returns the two sibling nodes at which the paths of two roles in the role tree diverge. */
function fork(a: RoleShare['path'], b: RoleShare['path']): [Node, Node] {
  const at = a.findIndex(({ name }, i) => name !== b[i]?.name);
  return [a[at]!, b[at]!];
}

function isOwed({ allowances }: Queue<unknown>): boolean {
  for (const { guaranteed } of allowances.values()) if (guaranteed > 0) return true;
  return false;
}
