// Finds the routes, ports and names of specs that lose to another spec's, or take a port of the cluster. They become warnings.
import { toLaunchGrant, type Access } from '../../../protocol/auth/index.js';
import { eachInSlices } from '../../../base/offload/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { withDefaultRoles } from '../../../workloads/spec/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Owner } from '../engine/records.js';
import { clusterPortFinder } from './cluster-ports.js';
import { overlapsOf, portNumberOf, rivalKeysOf } from './keys.js';
import type { ClaimTable, ClaimEntry } from './table.js';
import { describeClaim, describeClaimant, remedyFor } from './words.js';

const MOST_PER_SPEC = 5;

interface Summary {
  /** Among the current versions' claims with one index key, the claim that takes precedence. */
  readonly first: ClaimEntry | undefined;
  /** For each role, a claim with that key which only an earlier version or a deleted service makes. */
  readonly earlier: ReadonlyMap<string, ClaimEntry>;
}

/** Returns warnings about the claims of the services and jobs that the caller may read, or with `only` of just that one. */
export async function storedConflicts(
  replica: Replica,
  table: ClaimTable,
  access: Access,
  only?: Owner,
): Promise<api.SpecWarning[]> {
  await table.catchUp();
  const finder = new ConflictFinder(replica, access, (key) => table.index.at(key));
  const found: api.SpecWarning[] = [];
  for (const owner of only === undefined ? table.owners().sort() : [only]) {
    const entries = table.entriesOf(owner);
    if (entries.length === 0) continue;
    const { kind, role, name } = entries[0]!.claimant.spec;
    if (access.allows(`${kind}.read`, { role, name })) found.push(...(await finder.warnings(entries)));
  }
  return found;
}

/** Finds the conflicts of claims. Use it for one request only, since it caches the entries under each key. */
export class ConflictFinder {
  private readonly access: Access;
  private readonly entriesAt: (key: string) => Iterable<ClaimEntry>;
  private readonly clusterPort: ReturnType<typeof clusterPortFinder>;
  private readonly summaries: Map<string, Summary> = new Map();

  constructor(replica: Replica, access: Access, entriesAt: ConflictFinder['entriesAt']) {
    this.access = access;
    this.entriesAt = entriesAt;
    this.clusterPort = clusterPortFinder(replica);
  }

  /** Returns the warnings for the entries of one service or job, at most one for each key of its spec. */
  async warnings(entries: readonly ClaimEntry[]): Promise<api.SpecWarning[]> {
    const byKey = new Map<string, api.SpecWarning>();
    await eachInSlices(entries, (entry) => {
      const key = entry.claim.at.join('.');
      if (!entry.isCurrent || byKey.has(key) || byKey.size === MOST_PER_SPEC) return;
      const message = this.ofClusterPort(entry) ?? this.ofRival(entry) ?? this.ofEarlierVersion(entry);
      const { kind, name } = entry.claimant.spec;
      if (message !== undefined) byKey.set(key, { kind, name, key, message });
    });
    return [...byKey.values()];
  }

  private ofClusterPort(entry: ClaimEntry): string | undefined {
    const found = this.clusterPort(entry);
    // Count the port as allowed if the author may run tasks as root, or if the claim has a `claimOrder`, which shows that it passed
    // that check in `grantClaims`.
    const isGranted = orderOf(entry) > 0 || toLaunchGrant(entry.claimant.grant).root;
    if (found === undefined || (isGranted && !found.isInUse)) return undefined;
    return `${found.text}. A load balancer that opens it first keeps it from its owner on that host; publish another port`;
  }

  private ofRival(entry: ClaimEntry): string | undefined {
    const { claim } = entry;
    const [first] = rivalKeysOf(claim)
      .flatMap((key) => this.summary(key)?.first ?? [])
      .sort(byPrecedence);
    if (first === undefined || canShare(first, entry)) return undefined;
    const holder = describeClaimant(this.access, first);
    if (claim.kind === 'port' && claim.port === 0)
      return (
        `${holder} has the whole of port ${portNumberOf(claim)}, so the package lb with its default ports does not serve this route. ` +
        'Ask its owner to publish another port, or to route by host name without lb.port'
      );
    return `${holder} has ${describeClaim(claim)} too, and goes first; remove it there, or ${remedyFor(claim)}`;
  }

  private ofEarlierVersion({ claim, claimant }: ClaimEntry): string | undefined {
    for (const { key } of overlapsOf(claim))
      for (const [role, other] of this.summary(key)?.earlier ?? [])
        if (!withDefaultRoles([role]).includes(claimant.spec.role))
          return (
            `an earlier version of ${describeClaimant(this.access, other)} still has ${describeClaim(other.claim)}, ` +
            'and can get requests that are meant for this service. This ends once its new version is deployed and has run for `update.watchFor`, or when it is removed'
          );
    return undefined;
  }

  private summary(key: string): Summary | undefined {
    const known = this.summaries.get(key);
    if (known !== undefined) return known;
    const entries = [...this.entriesAt(key)];
    if (entries.length === 0) return undefined;
    let first: ClaimEntry | undefined;
    const earlier = new Map<string, ClaimEntry>();
    for (const one of entries) {
      if (!one.isCurrent) earlier.set(one.claimant.spec.role, one);
      else if (first === undefined || byPrecedence(one, first) < 0) first = one;
    }
    if (entries.length > 1) this.summaries.set(key, { first, earlier });
    return { first, earlier };
  }
}

function canShare(first: ClaimEntry, { claim, claimant }: ClaimEntry): boolean {
  if (claim.kind === 'package') return first.claimant.spec.role === claimant.spec.role;
  if (first.claimant.spec.name === claimant.spec.name) return true;
  if (claim.kind === 'port' && first.claim.kind === 'port')
    return claim.use === first.claim.use && claim.use !== 'tcp';
  return (
    claim.kind === 'certificate' && first.claim.kind === claim.kind && first.claim.secret === claim.secret
  );
}

function orderOf({ claim, claimant }: ClaimEntry): number {
  return claimant.claimOrder?.[claim.id] ?? 0;
}

/** Orders claims as load balancers and resolvers do: aliases last, then by `claimOrder`, the service's age and its name. */
function byPrecedence(a: ClaimEntry, b: ClaimEntry): number {
  return (
    Number(a.claim.kind === 'alias') - Number(b.claim.kind === 'alias') ||
    orderOf(a) - orderOf(b) ||
    a.claimant.createdMs - b.claimant.createdMs ||
    (a.claimant.spec.name < b.claimant.spec.name ? -1 : 1)
  );
}
