// An index of the routes, ports and names that the stored specs claim. Each master builds its own from the replicated state.
import { eachInSlices, inSlice } from '../../../base/offload/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import type { Desired } from '../engine/core.js';
import { ownerOf, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { ServiceRecords, type DesiredService, type VersionRecord } from '../services/records.js';
import { claimsOf, packageClaims, type SpecClaim } from './claim.js';
import { keysOf } from './keys.js';
import { claimingVersions } from './lifetime.js';

/** The main record of a service or job. */
export type SpecClaimant = Desired<Spec> & Pick<DesiredService, 'servicePorts' | 'claimOrder'>;

export interface ClaimEntry {
  readonly claim: SpecClaim;
  readonly claimant: SpecClaimant;
  /** False if only an earlier version makes the claim, or the service is being deleted. */
  readonly isCurrent: boolean;
}

export function ownerOfClaimant({ spec }: SpecClaimant): Owner {
  return ownerOf(spec.kind, spec.name);
}

/** Returns the claims of the current spec, and those that only the earlier `versions` make. */
export async function readEntries(
  claimant: SpecClaimant,
  versions: readonly VersionRecord[] = [],
): Promise<ClaimEntry[]> {
  const { spec, manager, servicePorts, deleted } = claimant;
  const isCurrent = deleted !== true;
  const entries = packageClaims(manager).map((claim) => ({ claim, claimant, isCurrent }));
  if (spec.kind !== 'service') return entries;
  const sources = new Map<string, Spec>();
  for (const source of new Set([spec, ...versions.map((one) => one.spec)])) {
    const claims = claimsOf(source, servicePorts);
    await eachInSlices(claims, (claim) => {
      if ((sources.get(claim.id) ?? source) !== source) return;
      sources.set(claim.id, source);
      entries.push({ claim, claimant, isCurrent: isCurrent && source === spec });
    });
  }
  return entries;
}

/** An index that finds claims by the keys from `keysOf`. */
export class ClaimIndex {
  /**
   * The entries under each key. A single entry is stored without a set: most keys have one,
   * and a set for each would double the memory.
   */
  private readonly byKey: Map<string, ClaimEntry | Set<ClaimEntry>> = new Map();

  at(key: string): Iterable<ClaimEntry> {
    const found = this.byKey.get(key);
    return found instanceof Set ? found : found === undefined ? [] : [found];
  }

  add(entry: ClaimEntry): void {
    for (const key of keysOf(entry.claim)) {
      const found = this.byKey.get(key);
      if (found instanceof Set) found.add(entry);
      else this.byKey.set(key, found === undefined ? entry : new Set([found, entry]));
    }
  }

  remove(entry: ClaimEntry): void {
    for (const key of keysOf(entry.claim)) {
      const found = this.byKey.get(key);
      if (found instanceof Set) found.delete(entry);
      if (found === entry || (found instanceof Set && found.size === 0)) this.byKey.delete(key);
    }
  }
}

/** The records that the claims of one service or job come from. */
interface Sources {
  readonly claimant: SpecClaimant;
  readonly versions: readonly VersionRecord[];
}

/** The claims of all services and jobs. It rereads only those that have changed, and only when `catchUp` is called. */
export class ClaimTable {
  readonly index: ClaimIndex = new ClaimIndex();
  private readonly world: () => World;
  private readonly byOwner: Map<Owner, Sources & { entries: readonly ClaimEntry[] }> = new Map();
  private readonly stale: Set<Owner> = new Set();
  private reading: Promise<void> = Promise.resolve();
  /** The queued update of the table. Calls of `catchUp` share it until it begins. */
  private nextRead: Promise<void> | undefined;

  /** `world` returns the current state. Before it returns, it must call `changed` for each service or job that has changed. */
  constructor(world: () => World) {
    this.world = world;
  }

  changed(owner: Owner, exists: boolean): void {
    if (exists || this.byOwner.has(owner)) this.stale.add(owner);
    else this.stale.delete(owner);
  }

  /** Resolves when the table has every change that this master had applied at the call. */
  catchUp(): Promise<void> {
    const read = async (): Promise<void> => {
      this.nextRead = undefined;
      this.world();
      for (const owner of Array.from(this.stale)) await this.read(owner);
    };
    this.nextRead ??= this.reading.then(read, read);
    return (this.reading = this.nextRead);
  }

  entriesOf(owner: Owner): readonly ClaimEntry[] {
    return this.byOwner.get(owner)?.entries ?? [];
  }

  owners(): Owner[] {
    return [...this.byOwner.keys()];
  }

  /** Updates the claims of one service or job. New entries go in before the old ones go out, since checks run meanwhile. */
  private async read(owner: Owner): Promise<void> {
    const before = this.byOwner.get(owner);
    const after = await inSlice(() => {
      const sources = sourcesOf(this.world(), owner);
      this.stale.delete(owner);
      if (sources === null) this.byOwner.delete(owner);
      else if (!areSame(before, sources))
        this.byOwner.set(owner, { ...sources, entries: before?.entries ?? [] });
      return this.byOwner.get(owner);
    });
    if (after === before) return;
    if (after !== undefined) {
      after.entries = await readEntries(after.claimant, after.versions);
      await eachInSlices(after.entries, (entry) => this.index.add(entry));
    }
    await eachInSlices(before?.entries ?? [], (entry) => this.index.remove(entry));
  }
}

function sourcesOf(world: World, owner: Owner): Sources | null {
  const claimant = world.record<SpecClaimant>(owner)?.value;
  if (claimant === undefined) return null;
  const { kind, name } = claimant.spec;
  const versions = kind === 'service' ? claimingVersions(new ServiceRecords(world, name)) : [];
  return claimant.deleted === true && versions.length === 0 ? null : { claimant, versions };
}

function areSame(before: Sources | undefined, { claimant, versions }: Sources): boolean {
  return (
    before?.claimant === claimant &&
    before.versions.length === versions.length &&
    before.versions.every((one, i) => one === versions[i])
  );
}
