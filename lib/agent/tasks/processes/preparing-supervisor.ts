import { errorMessage } from '../../../base/primitives/index.js';
import { isHostFileUri } from '../../../protocol/wire/index.js';
import type { Fetcher } from '../fetcher/index.js';
import type {
  HeldTask,
  Supervisor,
  SupervisorEvents,
  Limitation,
  ProcessOutcome,
  SpawnOrder,
} from '../supervisor/port.js';
import type { Containers } from '../isolation/containers.js';
import { refOf, taskKey, type TaskRef } from '../../common/types.js';
import type { StartOrder } from './order.js';
import type { Sandboxes } from './sandboxes.js';
import { fetchUnprivileged } from './unprivileged-fetch.js';

const SET_UP_POLL_MS = 20;

/** Gets the bytes that a task's slow fetch has received from the masters so far, and null when the fetch is complete. */
type FetchListener = (name: TaskRef, bytes: number | null) => void;

interface Preparation {
  readonly name: TaskRef;
  readonly abort: AbortController;
  fetching: boolean;
}

/**
 * Wraps the task supervisor, and prepares each start: it creates an empty sandbox, fetches the command's URIs into it,
 * and runs the isolators. This leaves no record. If the agent dies meanwhile, the supervisor has never heard of the
 * process, and the next agent begins again in another empty sandbox. The command itself still runs at most once.
 */
export class PreparingSupervisor implements Supervisor {
  private readonly supervisor: Supervisor;
  private readonly sandboxes: Sandboxes;
  private readonly fetcher: Fetcher;
  private readonly containers: Containers;
  private readonly onFetching: FetchListener;
  private readonly preparing: Map<string, Preparation> = new Map();
  /** Maps the name of each process that is still setting up its container to its pid. Its start is reported afterwards. */
  private readonly settingUp: Map<string, number> = new Map();
  private events: SupervisorEvents | undefined;

  constructor(
    supervisor: Supervisor,
    sandboxes: Sandboxes,
    fetcher: Fetcher,
    containers: Containers,
    onFetching: FetchListener,
  ) {
    this.onFetching = onFetching;
    this.supervisor = supervisor;
    this.sandboxes = sandboxes;
    this.fetcher = fetcher;
    this.containers = containers;
  }

  start(events: SupervisorEvents): void {
    this.events = events;
    this.supervisor.start({
      ...events,
      onTasks: (held) => {
        this.settingUp.clear();
        const all = [...held, ...this.stillPreparing()];
        this.containers.align(all);
        events.onTasks(all);
      },
      onStarted: (name, pid) => {
        this.containers.started(name, pid);
        this.settingUp.set(taskKey(name), pid);
        this.awaitSetUp(name, pid);
      },
      onEnded: (name, outcome) => this.ended(name, outcome),
    });
  }

  run(order: StartOrder): void {
    void this.prepareAndRun(order);
  }

  kill(name: TaskRef, graceMs: number, limitation?: Limitation): void {
    const preparation = this.preparing.get(taskKey(name));
    if (preparation === undefined) this.supervisor.kill(name, graceMs, limitation);
    else preparation.abort.abort();
  }

  /** Whether the start is at a step with its own time limit, such as a fetch, which the start timeout must not interrupt. */
  isProgressing(name: TaskRef): boolean {
    const preparation = this.preparing.get(taskKey(name));
    if (preparation === undefined || preparation.abort.signal.aborted) return false;
    return preparation.fetching || this.containers.isProgressing(name);
  }

  forget(name: TaskRef): void {
    this.supervisor.forget(name);
  }

  shutDown(deadlineMs: number): Promise<void> {
    return this.supervisor.shutDown(deadlineMs);
  }

  close(): void {
    this.events = undefined;
    this.settingUp.clear();
    for (const { abort } of this.preparing.values()) abort.abort();
    this.containers.close();
    this.supervisor.close();
  }

  private async prepareAndRun(order: StartOrder): Promise<void> {
    const name = refOf(order);
    const abort = new AbortController();
    this.preparing.set(taskKey(name), { name, abort, fetching: false });
    const prepared = await this.prepare(order, abort.signal).catch(notPrepared);
    this.preparing.delete(taskKey(name));
    if (abort.signal.aborted) this.ended(name, { kind: 'cancelled' });
    else if ('kind' in prepared) this.ended(name, prepared);
    else {
      // Forget the previous process first, since the supervisor starts no name that it has a record of.
      if (order.again === true) this.supervisor.forget(name);
      this.supervisor.run(prepared);
    }
  }

  private async prepare({ uris, again, ...order }: StartOrder, signal: AbortSignal): Promise<SpawnOrder> {
    if (again === true) return this.containers.restart(order, signal);
    const { sandbox, uid, gid, groups = [] } = order;
    await this.sandboxes.renew(sandbox, order);
    signal.throwIfAborted();
    const user = uid === undefined || gid === undefined ? undefined : { uid, gid, groups };
    const preparation = this.preparing.get(taskKey(order))!;
    const onOver = (): void => void (preparation.fetching = false);
    preparation.fetching = uris !== undefined;
    const onProgress = (bytes: number | null): void => this.onFetching(preparation.name, bytes);
    const request = { uris, sandbox, user, signal, onProgress, onTimeout: onOver };
    if (order.imageOnly === true) await fetchUnprivileged(this.fetcher, request);
    else if (uris?.some(({ value }) => isHostFileUri(value)) === true)
      await this.containers.fetchInView(order, (view) => this.fetcher.fetch({ ...request, view }));
    else if (uris !== undefined) await this.fetcher.fetch(request);
    onOver();
    return this.containers.prepare(order, signal);
  }

  private awaitSetUp(name: TaskRef, pid: number): void {
    if (this.settingUp.get(taskKey(name)) !== pid) return;
    if (this.containers.isSettingUp(name))
      setTimeout(() => this.awaitSetUp(name, pid), SET_UP_POLL_MS).unref();
    else this.reportStart(name);
  }

  private reportStart(name: TaskRef): void {
    const pid = this.settingUp.get(taskKey(name));
    this.settingUp.delete(taskKey(name));
    if (pid !== undefined) this.events?.onStarted(name, pid);
  }

  private ended(name: TaskRef, outcome: ProcessOutcome): void {
    const startFailure = this.containers.takeStartFailure(name);
    const neverRan = outcome.kind === 'exited' && startFailure !== undefined;
    if (neverRan) this.settingUp.delete(taskKey(name));
    else this.reportStart(name);
    this.containers.noteOutcome(name, outcome);
    this.containers.exited(name);
    this.events?.onEnded(name, neverRan ? { ...outcome, startFailure } : outcome);
  }

  private stillPreparing(): HeldTask[] {
    return [...this.preparing.values()].map(({ name }) => ({ ...name, state: { kind: 'starting' } }));
  }
}

function notPrepared(error: unknown): ProcessOutcome {
  const message = errorMessage(error);
  return { kind: 'not-started', code: 'NOT_PREPARED', message };
}
