import {
  ownerKey,
  type SourceFields,
  type HistoryStore,
  type StoreState,
} from '../../../workloads/history/index.js';
import {
  insertLimits,
  isRationed,
  sampleIntervalMs,
  throttledOwners,
  type Capacity,
  type DailyUse,
} from './budget.js';

const TIMEOUT_MS = 4000;
/** The LogsQL query for each stream's bytes of the last day. It reads only the headers of blocks. */
const DAILY_USE = [
  '_time:1d | block_stats | stats by (_stream) sum(values_bytes) v, sum(bloom_bytes) b',
  'math v + b as bytes | sort by (bytes desc) limit 2000',
].join(' | ');
/** Disk use by log source is measured again after `everyMs`, or once the store grows by this share of its volume. */
const MEASURE = { everyMs: 300_000, growth: 0.005 } as const;

/** Asks history stores when they started and how full they are, and derives the limits for what agents may send them. */
export class StoreProbe {
  private readonly measured: WeakMap<HistoryStore, { readonly atMs: number; readonly usedBytes: number }> =
    new WeakMap();

  /** Probes a store, and returns its state. Never rejects: a failure becomes the state's `problem`. */
  async stateOf(
    store: HistoryStore,
    capacity: Capacity | undefined,
    agents: number,
    nowMs: number,
  ): Promise<StoreState> {
    try {
      const text = (await store.read('/metrics', {}, { timeoutMs: TIMEOUT_MS })).toString();
      const prefix = store.kind === 'logs' ? 'vl' : 'vm';
      if (!text.includes(`\n${prefix}_data_size_bytes`))
        return { problem: `the server at ${store.host} is not a single-node store of ${store.kind}` };
      const usedBytes = sumOf(text, `${prefix}_data_size_bytes`);
      const rations = capacity !== undefined && store.kind === 'logs' && isRationed(capacity, usedBytes);
      return {
        boot: String(sumOf(text, 'vm_app_start_timestamp')),
        seenMs: nowMs,
        usedBytes,
        ...(capacity && { capacityBytes: capacity.bytes, ...insertLimits(capacity, usedBytes, agents) }),
        ...(capacity && store.kind === 'metrics' && { sampleEveryMs: sampleIntervalMs(capacity, usedBytes) }),
        ...(sumOf(text, `${prefix}_storage_is_read_only`) > 0 && { isFull: true }),
        ...(rations && { throttled: await this.throttled(store, capacity, usedBytes, nowMs) }),
      };
    } catch (error) {
      return { ...store.state, problem: (error as Error).message };
    }
  }

  private async throttled(
    store: HistoryStore,
    capacity: Capacity,
    usedBytes: number,
    nowMs: number,
  ): Promise<Readonly<Record<string, number>>> {
    const [last, known] = [this.measured.get(store), store.state.throttled];
    const isRecent =
      last !== undefined &&
      nowMs - last.atMs < MEASURE.everyMs &&
      usedBytes - last.usedBytes < capacity.bytes * MEASURE.growth;
    if (isRecent && known !== undefined) return known;
    const uses = await dailyUses(store).catch(() => null);
    if (uses === null) return known ?? {};
    this.measured.set(store, { atMs: nowMs, usedBytes });
    return throttledOwners(capacity, uses);
  }
}

async function dailyUses(store: HistoryStore): Promise<Map<string, DailyUse>> {
  const answer = await store.read('/select/logsql/query', { query: DAILY_USE }, { timeoutMs: TIMEOUT_MS });
  const uses = new Map<string, DailyUse>();
  for (const line of answer.toString().split('\n').slice(0, -1)) {
    const row = JSON.parse(line) as Record<string, string>;
    const pairs = [...row['_stream']!.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)];
    const owner = ownerKey(Object.fromEntries(pairs.map(([, key, value]) => [key, value])) as SourceFields);
    const { bytes = 0, agents = 0 } = uses.get(owner) ?? {};
    uses.set(owner, { bytes: bytes + Number(row['bytes']), agents: agents + 1 });
  }
  return uses;
}

function sumOf(metrics: string, name: string): number {
  const samples = metrics.matchAll(new RegExp(`\\n${name}(?:\\{.*\\})? (\\S+)`, 'g'));
  return [...samples].reduce((sum, [, value]) => sum + Number(value), 0);
}
