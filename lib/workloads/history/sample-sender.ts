import type { Clock, Logger } from '../../base/primitives/index.js';
import type { HistoryStore } from './store.js';

/** The limits of each store's queue. The queues share the batches' strings, so more stores take little more memory. */
const MOST = { batches: 720, characters: 4 << 20, sentBatches: 20 } as const;
const REQUEST_CHARACTERS = 512 << 10;
/** A store writes acknowledged samples to its disk within this time. */
const SAVED_AFTER_MS = 20_000;

interface Queue {
  waiting: string[];
  /** The batches that the store has acknowledged but may not have saved. They are sent again if it restarts. */
  sent: { readonly text: string; readonly atMs: number }[];
  boot: string | undefined;
  isSending: boolean;
  isDropping: boolean;
}

/** The samples of one instant. */
interface SampleBatch {
  readonly timeMs: number;
  readonly text: string;
  /** The samples that a store still gets when it is filling up and takes the whole `text` only now and then. */
  readonly essential?: string;
}

interface Ports {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Sends batches of samples to each store independently. A store may get a sample twice. */
export class SampleSender {
  private readonly stores: () => readonly HistoryStore[];
  private readonly ports: Ports;
  private queues: Map<string, Queue> = new Map();

  constructor(stores: () => readonly HistoryStore[], ports: Ports) {
    this.stores = stores;
    this.ports = ports;
  }

  /** Queues the batch, if there is one, for every store, and then sends each store's queue. Never rejects. */
  async send(batch?: SampleBatch): Promise<void> {
    const before = this.queues;
    this.queues = new Map();
    await Promise.all(
      this.stores().map(async (store) => {
        const queue = before.get(store.id) ?? {
          waiting: [],
          sent: [],
          boot: store.state.boot,
          isSending: false,
          isDropping: false,
        };
        this.queues.set(store.id, queue);
        const text =
          batch && (batch.timeMs % (store.state.sampleEveryMs ?? 1) === 0 ? batch.text : batch.essential);
        if (text) queue.waiting.push(text);
        this.trim(store, queue);
        if (!queue.isSending) await this.drain(store, queue);
      }),
    );
  }

  private async drain(store: HistoryStore, queue: Queue): Promise<void> {
    const { boot = queue.boot, seenMs = -Infinity } = store.state;
    if (boot !== queue.boot) rewind(queue, []);
    queue.boot = boot;
    queue.sent = queue.sent.filter(({ atMs }) => atMs + SAVED_AFTER_MS > seenMs).slice(-MOST.sentBatches);
    queue.isSending = true;
    while (queue.waiting.length > 0) {
      const texts = queue.waiting.splice(0, countWithin(queue.waiting, REQUEST_CHARACTERS));
      try {
        await store.insert(texts.join(''));
      } catch {
        rewind(queue, texts);
        break;
      }
      queue.sent.push(...texts.map((text) => ({ text, atMs: this.ports.clock.monotonicMs() })));
      queue.isDropping = false;
    }
    queue.isSending = false;
  }

  private trim(store: HistoryStore, queue: Queue): void {
    const kept = Math.min(MOST.batches, countWithin(queue.waiting.toReversed(), MOST.characters));
    if (kept >= queue.waiting.length) return;
    queue.waiting = queue.waiting.slice(-kept);
    if (!queue.isDropping)
      this.ports.logger.warn(
        { store: store.host },
        'a metrics store takes no samples, so the oldest are dropped',
      );
    queue.isDropping = true;
  }
}

function rewind(queue: Queue, failed: readonly string[]): void {
  queue.waiting.unshift(...queue.sent.splice(0).map(({ text }) => text), ...failed);
}

/** Returns how many texts from the start of the list fit in `characters`, but at least 1. */
function countWithin(texts: readonly string[], characters: number): number {
  let [count, total] = [0, 0];
  for (const text of texts) {
    total += text.length;
    if (total > characters) break;
    count++;
  }
  return Math.max(1, count);
}
