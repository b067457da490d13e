import type { Fetcher } from '../fetcher/index.js';
import type { HeldTask, Holder, HolderEvents, Outcome } from '../holder/port.js';
import { refOf, taskKey, type TaskRef } from '../types.js';
import type { StartOrder } from './order.js';
import type { Sandboxes } from './sandboxes.js';

interface Preparation {
  readonly name: TaskRef;
  readonly abort: AbortController;
}

/**
 * The task supervisor with one more step before each start: an empty sandbox, with the command's URIs fetched into it.
 *
 * That step leaves no record. If the agent dies during it, the supervisor has never heard of the process, and the next
 * agent begins again in another empty sandbox. The command itself still runs at most once.
 */
export class PreparingHolder implements Holder {
  private readonly holder: Holder;
  private readonly sandboxes: Sandboxes;
  private readonly fetcher: Fetcher;
  private readonly fetching: Map<string, Preparation> = new Map();
  private events: HolderEvents | undefined;

  constructor(holder: Holder, sandboxes: Sandboxes, fetcher: Fetcher) {
    this.holder = holder;
    this.sandboxes = sandboxes;
    this.fetcher = fetcher;
  }

  start(events: HolderEvents): void {
    this.events = events;
    this.holder.start({ ...events, onTasks: (held) => events.onTasks([...held, ...this.stillFetching()]) });
  }

  run(order: StartOrder): void {
    try {
      this.sandboxes.renew(order.sandbox);
    } catch (error) {
      return this.events?.onEnded(refOf(order), notPrepared(error));
    }
    if (order.uris === undefined) this.holder.run(order);
    else void this.fetchAndRun(order);
  }

  kill(name: TaskRef, graceMs: number): void {
    const preparation = this.fetching.get(taskKey(name));
    if (preparation === undefined) this.holder.kill(name, graceMs);
    else preparation.abort.abort();
  }

  forget(name: TaskRef): void {
    this.holder.forget(name);
  }

  shutDown(deadlineMs: number): Promise<void> {
    return this.holder.shutDown(deadlineMs);
  }

  close(): void {
    this.events = undefined;
    for (const { abort } of this.fetching.values()) abort.abort();
    this.holder.close();
  }

  private async fetchAndRun({ uris, ...order }: StartOrder): Promise<void> {
    const { sandbox, uid, gid } = order;
    const name = refOf(order);
    const abort = new AbortController();
    const user = uid === undefined || gid === undefined ? undefined : { uid, gid };
    this.fetching.set(taskKey(name), { name, abort });
    const fetched = this.fetcher.fetch({ uris, sandbox, user, signal: abort.signal });
    const failure = await fetched.then(() => null, notPrepared);
    this.fetching.delete(taskKey(name));
    if (abort.signal.aborted) this.events?.onEnded(name, { kind: 'cancelled' });
    else if (failure !== null) this.events?.onEnded(name, failure);
    else this.holder.run(order);
  }

  private stillFetching(): HeldTask[] {
    return [...this.fetching.values()].map(({ name }) => ({ ...name, state: { kind: 'starting' } }));
  }
}

function notPrepared(error: unknown): Outcome {
  const message = error instanceof Error ? error.message : String(error);
  return { kind: 'not-started', code: 'NOT_PREPARED', message };
}
