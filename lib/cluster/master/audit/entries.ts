import { appendAt, wordMatcher, TEAM_SHARES } from '../../../base/primitives/index.js';
import { matchesPattern } from '../../../protocol/auth/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { ANY_VERSION, type RecordView, type RecordWrite } from '../../../consensus/state/index.js';
import { ownCodec, type api } from '../../../protocol/wire/index.js';

/**
 * The namespaces that hold audit entries. Each is a ring buffer with its own limit, so neither refusals nor the
 * tasks of a scheduler can push out changes, and anonymous refusals cannot push out those of known principals.
 */
export type Ring = 'audit-changes' | 'audit-interventions' | 'audit-refusals' | 'audit-anonymous';

const REFUSAL_RINGS: readonly Ring[] = ['audit-refusals', 'audit-anonymous'];
export const RINGS: readonly Ring[] = ['audit-changes', 'audit-interventions', ...REFUSAL_RINGS];

export type Capacities = Readonly<Record<Ring, number>>;

export interface NewEntry {
  readonly ring: Ring;
  /** The record's key. It is unique in the cluster, and the keys from one master process ascend. It ends with a slash and its team's account. */
  readonly key: string;
  readonly entry: api.AuditEntry;
}

const ENTRY = ownCodec<api.AuditEntry>('tepui.v1.AuditEntry');
const DEFAULT_PAGE = 100;
const LONGEST_PAGE = 1000;
/**
 * The maximum number of entries that one write deletes from each ring. A lowered limit therefore takes effect in steps.
 */
const MOST_DELETIONS = 400;

/**
 * Reads the audit entries in the record store, and builds the writes that add more. Entries are ordered by their
 * position in the Raft log.
 */
export class AuditEntries {
  private readonly replica: Replica;
  /** A cache of each ring's records by key, oldest first. A ring is loaded on first use. */
  private readonly rings: Map<string, Map<string, RecordView>> = new Map();

  /**
   * The state machine from which `rings` was loaded. A starting master swaps in the state that it loads from disk
   * without a `reset` notification, so the cache compares this reference.
   */
  private stateMachine: Replica['stateMachine'] | null = null;

  constructor(replica: Replica) {
    this.replica = replica;
  }

  changed(namespace: string, key: string): void {
    const records = this.rings.get(namespace);
    if (records === undefined) return;
    const record = this.replica.stateMachine.store.get(namespace, key);
    records.delete(key);
    if (record !== null) records.set(key, record);
  }

  reset(): void {
    this.rings.clear();
    this.stateMachine = this.replica.stateMachine;
  }

  /**
   * Returns the writes that add the entries, and that delete the oldest entries beyond each ring's capacity. It skips
   * entries that an earlier attempt has already stored.
   */
  writesFor(entries: readonly NewEntry[], capacities: Capacities): RecordWrite[] {
    return RINGS.flatMap((namespace) => {
      const records = this.recordsOf(namespace);
      const added = entries.filter(({ ring, key }) => ring === namespace && !records.has(key));
      const excess = Math.min(records.size + added.length - capacities[namespace], MOST_DELETIONS);
      const writes = (excess > 0 ? evicted([...records.values()], excess) : []).map(
        ({ key }): RecordWrite => ({ namespace, key, expectedVersion: ANY_VERSION, value: null }),
      );
      for (const { key, entry } of added)
        writes.push({ namespace, key, expectedVersion: 0, value: ENTRY.encode(entry) });
      return writes;
    });
  }

  page(request: api.AuditRequest, words: string = ''): Omit<api.AuditReply, 'enabled'> {
    const { after, before, principal, action, refused } = request;
    const hasWords = wordMatcher(words.replaceAll(/\*(?!\S)/g, ''));
    const limit = Math.min(request.limit || DEFAULT_PAGE, LONGEST_PAGE);
    const records = (refused ? REFUSAL_RINGS : RINGS)
      .flatMap((ring) => [...this.recordsOf(ring).values()])
      .filter(({ version }) => version > (after ?? 0) && (before === 0 || version < before))
      .sort(oldestFirst);
    const entries: api.AuditEntry[] = [];
    let more = false;
    for (const { version, value } of after === undefined ? records.reverse() : records) {
      const entry = ENTRY.decode(value);
      if ((principal !== '' && entry.principal !== principal) || !matchesPattern(action || '*', entry.action))
        continue;
      if (!hasWords(...searchedTexts(entry))) continue;
      more = entries.length >= limit && entries.at(-1)?.position !== version;
      if (more) break;
      entries.push({ ...entry, position: version });
    }
    if (after === undefined) entries.reverse();
    const last = more && after !== undefined ? entries.at(-1)?.position : undefined;
    return { entries, more, position: last ?? this.replica.stateMachine.revision };
  }

  private recordsOf(ring: Ring): Map<string, RecordView> {
    if (this.stateMachine !== this.replica.stateMachine) this.reset();
    let records = this.rings.get(ring);
    if (records === undefined) {
      const all = this.replica.stateMachine.store.list(ring).sort(oldestFirst);
      records = new Map(all.map((record) => [record.key, record]));
      this.rings.set(ring, records);
    }
    return records;
  }
}

/**
 * Chooses `count` of a full ring's records, which come oldest first. A team that has more than its share loses its
 * own, so that its flood leaves the rest to the others.
 */
function evicted(records: readonly RecordView[], count: number): RecordView[] {
  const byTeam = new Map<string, RecordView[]>();
  for (const record of records) appendAt(byTeam, record.key.split('/')[1] ?? '', record);
  const flood =
    [...byTeam.values()].find((own) => own.length > TEAM_SHARES.auditEntries.team * records.length) ?? [];
  return [...new Set([...flood.slice(0, count), ...records.slice(0, count)])].slice(0, count);
}

function searchedTexts(entry: api.AuditEntry): string[] {
  const { principal, credential, token_id, address, master, action, route, target, result, code } = entry;
  return [
    principal || 'anonymous',
    credential,
    token_id,
    address,
    master,
    action,
    route,
    target,
    result,
    code,
  ];
}

function oldestFirst(a: RecordView, b: RecordView): number {
  return a.version - b.version || (a.key < b.key ? -1 : 1);
}
