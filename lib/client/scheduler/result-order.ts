import type { Timers } from '../../base/primitives/index.js';
import type { SchedulerStream } from './stream.js';

/** With more ids than this, the shortcut for consecutive results is given up, to bound the memory. */
const REMEMBERED_IDS = 1_000_000;

interface Entry {
  readonly order: number;
  readonly deliver: () => void;
  /** Whether the masters had the result before the program asked for it. */
  readonly wasStored: boolean;
  /** The last step that had asked for a result when this one arrived. */
  barrier: number;
}

/**
 * Hands results to the program in the order of their commits, one in each turn of the event loop. So `Promise.race`
 * picks the same winner on a replay. A result waits for the answers to earlier requests for results, since those may
 * bring a stored result with a lower order.
 */
export class ResultOrder {
  private readonly timers: Timers;
  private readonly stream: Pick<SchedulerStream, 'hasAnswered'>;
  /** A binary heap, with the lowest order first. */
  private readonly heap: Entry[] = [];
  private arrived: Entry[] = [];
  /** The number of the last step that asks for a result. */
  private lastAsk = 0;
  /** The last such step of a turn that followed a result. */
  private turnBarrier = 0;
  private askBeforeTurn: number | null = null;
  private isTurnDue = false;
  private transferCount = 0;
  /**
   * Set while the program has got all results from 1 to `count`, and no other. The next one then has no earlier rival,
   * except for a result that the program has asked for again, with the step `lastRepeat` or before.
   */
  private consecutive: { count: number; lastRepeat: number; readonly ids: Set<string> } | null = {
    count: 0,
    lastRepeat: 0,
    ids: new Set(),
  };

  constructor(timers: Timers, stream: Pick<SchedulerStream, 'hasAnswered'>) {
    this.timers = timers;
    this.stream = stream;
  }

  /** Notes a step that asks for a result. `id` is empty if the masters derive it. */
  asked(stepNumber: number, id: string): void {
    this.lastAsk = stepNumber;
    if (this.consecutive?.ids.has(id) === true) this.consecutive.lastRepeat = stepNumber;
    else if (id !== '') this.remember(id);
  }

  /** Notes the id of a result that the program has asked for. */
  remember(id: string): void {
    if (this.consecutive !== null && this.consecutive.ids.add(id).size > REMEMBERED_IDS)
      this.consecutive = null;
  }

  forgotten(id: string): void {
    this.consecutive?.ids.delete(id);
  }

  /** Holds stored results back during a transfer, since the program may then ask for an earlier one. */
  async holdDuring<T>(transfer: Promise<T>): Promise<T> {
    this.transferCount++;
    try {
      return await transfer;
    } finally {
      this.transferCount--;
      this.askBeforeTurn ??= this.lastAsk;
      this.proceed();
    }
  }

  add(order: number, deliver: () => void, wasStored: boolean = false): void {
    this.arrived.push({ order, deliver, wasStored, barrier: 0 });
    this.proceed();
  }

  /** Hands out the next result in a later turn, if it need not wait. Call it after each reply. */
  proceed(): void {
    if (this.isTurnDue) return;
    this.isTurnDue = true;
    this.timers.soon(() => {
      this.isTurnDue = false;
      this.handOut();
    });
  }

  private handOut(): void {
    if (this.askBeforeTurn !== null && this.askBeforeTurn !== this.lastAsk) this.turnBarrier = this.lastAsk;
    this.askBeforeTurn = null;
    // The barriers are set only now, so that they include what the program did with the other answers of the reply.
    for (const entry of this.arrived) {
      entry.barrier = this.lastAsk;
      push(this.heap, entry);
    }
    this.arrived = [];
    const next = this.heap[0];
    if (next === undefined) return;
    const { consecutive } = this;
    const isNext = consecutive !== null && next.order === consecutive.count + 1;
    if (next.wasStored && !isNext && this.transferCount > 0) return;
    const barrier = Math.max(next.barrier, this.turnBarrier);
    if (!this.stream.hasAnswered(isNext ? Math.min(barrier, consecutive.lastRepeat) : barrier)) return;
    if (isNext) consecutive.count++;
    else if (consecutive !== null && next.order > consecutive.count) this.consecutive = null;
    removeFirst(this.heap);
    this.askBeforeTurn = this.lastAsk;
    next.deliver();
    this.proceed();
  }
}

function push(heap: Entry[], entry: Entry): void {
  let at = heap.length;
  for (; at > 0 && heap[(at - 1) >> 1]!.order > entry.order; at = (at - 1) >> 1)
    heap[at] = heap[(at - 1) >> 1]!;
  heap[at] = entry;
}

function removeFirst(heap: Entry[]): void {
  const last = heap.pop()!;
  let at = 0;
  for (let child = 1; child < heap.length; at = child, child = 2 * at + 1) {
    if (child + 1 < heap.length && heap[child + 1]!.order < heap[child]!.order) child++;
    if (heap[child]!.order >= last.order) break;
    heap[at] = heap[child]!;
  }
  if (heap.length > 0) heap[at] = last;
}
