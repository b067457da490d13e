// Checks whether the caller may make a commit's new claims (of routes, ports and names), and records their order of precedence.
import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { eachInSlices } from '../../../base/offload/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { keyed } from '../../../workloads/spec/index.js';
import type { RecordWrite } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Write } from '../engine/core.js';
import type { Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import type { SpecClaim } from './claim.js';
import { clusterPortFinder } from './cluster-ports.js';
import { ConflictFinder } from './conflicts.js';
import { overlapsOf } from './keys.js';
import {
  ClaimIndex,
  ownerOfClaimant,
  readEntries,
  type ClaimTable,
  type SpecClaimant,
  type ClaimEntry,
} from './table.js';
import { describeRefusal } from './words.js';

/**
 * The guard record, with the last `claimOrder` that was given out, in decimal. Two commits
 * that add claims conflict on it, so one is checked again.
 */
const GUARD = { namespace: 'claims', key: 'last' } as const;

/** A service's or job's main record in the commit, whose claims may differ from those of the stored record. */
export interface ClaimChange {
  readonly claimant: SpecClaimant;
  readonly entries: readonly ClaimEntry[];
  /** Whether one of the entries is a claim that the stored record's spec lacks. */
  readonly adds: boolean;
}

export interface GrantedClaims {
  /** The main records to write, with their `claimOrder`, by record key. */
  readonly claimants: ReadonlyMap<string, SpecClaimant>;
  /** The write of `GUARD`. Commit it with the main records, so that the commit fails if another claim was added meanwhile. */
  readonly guard: readonly RecordWrite[];
  readonly warnings: readonly api.SpecWarning[];
}

/** Returns the main records among the writes whose claims may change. It reads `world` only before its first `await`. */
export async function readClaimChanges(world: World, writes: readonly Write[]): Promise<ClaimChange[]> {
  const pairs = writes.flatMap(({ key, value }) =>
    value === null || key.includes('#')
      ? []
      : { claimant: value as SpecClaimant, before: world.record<SpecClaimant>(key)?.value },
  );
  const changes: ClaimChange[] = [];
  for (const { claimant, before } of pairs) {
    const sources = ['version', 'manager', 'servicePorts', 'deleted'] as const;
    if (sources.every((key) => before?.[key] === claimant[key])) continue;
    const had = idsOf(before === undefined || before.deleted === true ? [] : await readEntries(before));
    const entries = claimant.deleted === true ? [] : await readEntries(claimant);
    changes.push({ claimant, entries, adds: entries.some(({ claim }) => !had.has(claim.id)) });
  }
  return changes;
}

/**
 * Checks the new claims and gives them their `claimOrder`, or throws PERMISSION_DENIED. Other claims may be added while it runs; the
 * returned guard write then fails the commit.
 */
export async function grantClaims(
  replica: Replica,
  table: ClaimTable,
  access: Access,
  changes: readonly ClaimChange[],
): Promise<GrantedClaims> {
  if (!changes.some(({ adds }) => adds)) return { claimants: new Map(), guard: [], warnings: [] };
  const last = replica.stateMachine.store.get(GUARD.namespace, GUARD.key);
  const place = Number(Buffer.from(last?.value ?? []).toString()) + 1;
  await table.catchUp();
  const checker = new Checker(replica, table, access);
  const claimants = new Map<string, SpecClaimant>();
  for (const { claimant, entries, adds } of changes) {
    const owner = ownerOfClaimant(claimant);
    claimants.set(owner, claimant);
    if (!adds) continue;
    const held = idsOf(table.entriesOf(owner));
    const order = new Map(Object.entries(claimant.claimOrder ?? {}).filter(([id]) => held.has(id)));
    await eachInSlices(entries, (entry) => {
      if (held.has(entry.claim.id)) return;
      const { isContested } = checker.check(entry);
      if (isContested || hasUnseenRivals(entry.claim)) order.set(entry.claim.id, place);
    });
    claimants.set(owner, { ...claimant, claimOrder: order.size > 0 ? Object.fromEntries(order) : undefined });
  }
  return {
    claimants,
    guard: [{ ...GUARD, expectedVersion: last?.version ?? 0, value: Buffer.from(String(place)) }],
    warnings: await warningsAfter(replica, table, access, changes, claimants),
  };
}

function idsOf(entries: readonly ClaimEntry[]): Set<string> {
  return new Set(entries.map(({ claim }) => claim.id));
}

/**
 * Whether the claim may conflict with claims in ways that the masters cannot see, and so always gets a `claimOrder`. Only a load
 * balancer knows which port is its shared one, and only a resolver knows who asks. Routes with host names are left out, since a
 * spec can have 25,600.
 */
function hasUnseenRivals(claim: SpecClaim): boolean {
  if (claim.kind === 'route') return claim.host === '';
  return ['port', 'name', 'virtual', 'instances', 'alias'].includes(claim.kind);
}

async function warningsAfter(
  replica: Replica,
  table: ClaimTable,
  access: Access,
  changes: readonly ClaimChange[],
  claimants: GrantedClaims['claimants'],
): Promise<api.SpecWarning[]> {
  const written = new ClaimIndex();
  const lists: ClaimEntry[][] = [];
  for (const change of changes) {
    const claimant = claimants.get(ownerOfClaimant(change.claimant))!;
    lists.push(change.entries.map(({ claim }) => ({ claim, claimant, isCurrent: true })));
    await eachInSlices(lists.at(-1)!, (entry) => written.add(entry));
  }
  const finder = new ConflictFinder(replica, access, (key) => [
    ...[...table.index.at(key)].filter(({ claimant }) => !claimants.has(ownerOfClaimant(claimant))),
    ...written.at(key),
  ]);
  const warnings: api.SpecWarning[] = [];
  for (const entries of lists) warnings.push(...(await finder.warnings(entries)));
  return warnings;
}

/** The services and jobs that have claims under one key. */
interface Holders {
  readonly owners: ReadonlySet<Owner>;
  /** For each role, a claim of a service or job that the caller may not change. Overlapping such a claim is refused. */
  readonly foreign: ReadonlyMap<string, ClaimEntry>;
}

/** Checks whether a caller may make claims. Use it for one request only, since it caches the entries under each key. */
class Checker {
  private readonly table: ClaimTable;
  private readonly access: Access;
  private readonly clusterPort: ReturnType<typeof clusterPortFinder>;
  private readonly holders: Map<string, Holders> = new Map();

  constructor(replica: Replica, table: ClaimTable, access: Access) {
    this.table = table;
    this.access = access;
    this.clusterPort = clusterPortFinder(replica);
  }

  /** Throws unless the caller may make the claim. `isContested` means that it overlaps another service that the caller may change. */
  check(entry: ClaimEntry): { isContested: boolean } {
    const { claim, claimant } = entry;
    const { kind, name, role } = claimant.spec;
    const refusal = (text: string): TepuiError =>
      new TepuiError('PERMISSION_DENIED', `${kind} ${name}: ${keyed({ path: claim.at, text })}`);
    const port = this.clusterPort(entry);
    if (port !== undefined && !this.access.allows('task.launch', { role, user: 'root', privileged: false }))
      throw refusal(`${port.text}; publish another port, or have someone apply it who may run tasks as root`);
    let [isContested, isCovered] = [false, false];
    for (const overlap of overlapsOf(claim)) {
      if (isCovered && overlap.covered !== undefined) continue;
      const found = this.holdersOf(overlap.key);
      if (found === undefined) continue;
      // Refuse an overlap with a spec that the caller may not change. Allow it for a package's name within one role, since a caller
      // who may run the package's jobs need not be allowed to change its services.
      for (const [otherRole, other] of found.foreign)
        if (claim.kind !== 'package' || otherRole !== role)
          throw refusal(describeRefusal(this.access, claim, overlap, other));
      isContested ||= found.owners.size > 1 || !found.owners.has(ownerOfClaimant(claimant));
      isCovered ||= overlap.covered !== undefined && this.holdersOf(overlap.covered) !== undefined;
    }
    return { isContested: isContested && claim.kind !== 'package' };
  }

  private holdersOf(key: string): Holders | undefined {
    const known = this.holders.get(key);
    if (known !== undefined) return known;
    const entries = [...this.table.index.at(key)];
    if (entries.length === 0) return undefined;
    const found = { owners: new Set<Owner>(), foreign: new Map<string, ClaimEntry>() };
    let last: SpecClaimant | undefined;
    for (const entry of entries) {
      if (entry.claimant === last) continue;
      last = entry.claimant;
      const { kind, role, name } = last.spec;
      found.owners.add(ownerOfClaimant(last));
      if (found.foreign.get(role)?.isCurrent !== true && !this.access.allows(`${kind}.write`, { role, name }))
        found.foreign.set(role, entry);
    }
    if (entries.length > 1) this.holders.set(key, found);
    return found;
  }
}
