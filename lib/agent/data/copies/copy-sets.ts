import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { TepuiError, afterAbout, repeat, type TimerHandle } from '../../../base/primitives/index.js';
import { COPY_PLAN, type api } from '../../../protocol/wire/index.js';
import { makeRoot } from '../../common/confined/index.js';
import { directoriesIn } from '../../common/names.js';
import type { Questions } from '../../common/questions.js';
import { LocalCopySet } from './copy-set.js';
import { findCopiesObstacle } from './obstacle.js';
import { Serial } from './serial.js';
import { COPIES } from './store/layout.js';
import { STATE_FILE, type LocalSetMember } from './store/state.js';
import { CopyIdentity } from './stream/identity.js';
import { CopyListener } from './stream/listener.js';
import type { CopyPorts } from './types.js';

const SET_ID = /^[\w-]{1,64}$/;
const TICK_MS = 250;
const LOOK_MS = 20;
const ANNOUNCE_MS = 1000;
const ASK_AGAIN_MS = 1000;
/** How often a host that cannot hold copies is checked again, since tools may be installed while the agent runs. */
const INSPECT_AGAIN_MS = 15_000;

export interface CopySetsOptions extends CopyPorts {
  readonly dataDir: string;
  readonly listen: string | undefined;
  readonly questions: Pick<Questions, 'ask'>;
  readonly onReport: (host: api.CopyHost) => void;
  readonly onTick?: () => void;
}

/** Manages an agent's copy sets (replicated volumes) by the masters' plan. It has a timer and a listener only with a set. */
export class CopySets {
  private readonly options: CopySetsOptions;
  private readonly directory: string;
  private readonly identity: CopyIdentity;
  private readonly listener: CopyListener;
  private readonly sets: Map<string, LocalCopySet> = new Map();
  private readonly inspections: Serial = new Serial();
  private report: Promise<api.CopyHost> | undefined;
  /** The masters' plan. Undefined until this process has heard from a master. */
  private plan: api.CopyPlan | undefined;
  private stream: AbortController | undefined;
  private ticker: TimerHandle | undefined;
  private inspector: TimerHandle | undefined;
  private isRunning: boolean = false;
  private isShuttingDown: boolean = false;

  /** Loads the sets in the data directory. Throws DAMAGED if a set's state cannot be read. */
  constructor(options: CopySetsOptions) {
    this.options = options;
    this.directory = path.join(options.dataDir, COPIES);
    this.identity = new CopyIdentity(this.directory);
    this.listener = new CopyListener({
      ...options,
      directory: this.directory,
      identity: this.identity,
      renewLease: (id, key, request) => {
        const set = this.get(id);
        return set?.state.plan.primary?.key === key ? set.renewLease(request) : 'refused';
      },
      onShutdown: (id, epoch, notice) => this.get(id)?.hearShutdown(epoch, notice),
      findReceiver: (id, key) => {
        const set = this.get(id);
        return set?.state.isPlanned === true && set.state.plan.primary?.key === key
          ? set.receiver
          : undefined;
      },
    });
    for (const directory of directoriesIn(this.directory))
      if (fs.existsSync(path.join(directory, STATE_FILE)))
        this.sets.set(path.basename(directory), new LocalCopySet(options, this.identity, directory));
  }

  all(): LocalCopySet[] {
    return [...this.sets.values()].filter(({ isDeleted }) => !isDeleted);
  }

  get(id: string): LocalCopySet | undefined {
    const set = this.sets.get(id);
    return set?.isDeleted === true ? undefined : set;
  }

  findMember(plain: string): { readonly set: LocalCopySet; readonly member: LocalSetMember } | undefined {
    for (const set of this.sets.values()) {
      const member = set.members.all.find((one) => one.plain === plain);
      if (member !== undefined) return { set, member };
    }
    return undefined;
  }

  /** Mounts all sets. Call it before any task is recovered. */
  async mount(): Promise<void> {
    await Promise.all(this.all().map((set) => set.recover()));
  }

  /** Starts to maintain the sets. Call it once the users of all volumes are known. */
  start(): void {
    this.isRunning = true;
    this.tick();
  }

  connected(): void {
    this.disconnected();
    this.stream = new AbortController();
    void this.host();
    void this.follow(this.stream.signal);
  }

  disconnected(): void {
    this.stream?.abort();
  }

  /** Tells the copies that this host shuts down. Like `seal` and `stayForOthers`, it never rejects, and ends on `signal`. */
  announceShutdown(signal: AbortSignal): Promise<void> {
    const { clock } = this.options;
    const untilMs = clock.monotonicMs() + ANNOUNCE_MS;
    this.isShuttingDown = true;
    return this.untilAll(({ shutdown }) => shutdown.announce() || clock.monotonicMs() >= untilMs, signal);
  }

  /** Seals each copy set against new writers once its writers have stopped, and sends its last snapshot to the copies. */
  seal(signal: AbortSignal): Promise<void> {
    return this.untilAll(({ shutdown }) => shutdown.seal(), signal);
  }

  /** Waits until this agent's copies have the last snapshots of the primaries that are shutting down too. */
  stayForOthers(signal: AbortSignal): Promise<void> {
    return this.untilAll(({ shutdown }) => !shutdown.isNeeded(), signal);
  }

  async close(): Promise<void> {
    this.isRunning = false;
    this.disconnected();
    this.ticker?.cancel();
    this.inspector?.cancel();
    await Promise.all([
      ...this.all().map((set) => set.close()),
      this.inspections.run(() => this.listener.stop()),
    ]);
  }

  /** Closes and unmounts all sets once the agent has stopped its tasks, so that its data directory can be deleted. */
  async unmount(): Promise<void> {
    await Promise.allSettled(this.all().map((set) => set.close().then(() => set.unmount())));
  }

  host(): Promise<api.CopyHost> {
    return this.report ?? this.inspect();
  }

  isPlannedCopy(id: string): boolean {
    return this.findPlan(id)?.copies.some((peer) => peer.agent_id === this.options.agentId()) === true;
  }

  /**
   * Adopts the plan in a leader's call only if its epoch is newer than that of the agent's own plan. A late call must
   * not overwrite a plan of the same epoch, since the masters would not send that plan again.
   */
  learnFromCall(set: LocalCopySet, plan: api.CopySetPlan): void {
    this.checkIsForPrimary(plan);
    if (plan.epoch > (this.findPlan(plan.id)?.epoch ?? -1)) set.learn(plan);
  }

  async convert(plan: api.CopySetPlan): Promise<boolean> {
    this.checkIsForPrimary(plan);
    const { fault } = await this.host();
    if (fault !== '' && this.get(plan.id) === undefined)
      throw new Error(`the agent cannot hold copies: ${fault}`);
    const set = this.get(plan.id) ?? this.add(plan);
    this.learnFromCall(set, plan);
    // Drop an empty set directly. `convert` would first create its file system, for which there may be no space.
    if (plan.members.length === 0 && set.state.liveEpoch === 0 && set.receiver.last === undefined)
      return set.drop(plan);
    for (const wanted of plan.members) {
      const found = this.findMember(set.members.fromPlan(wanted).plain);
      if (found !== undefined && found.set !== set && !(await found.set.release(found.member))) return false;
    }
    return set.convert(plan);
  }

  /** Creates an empty copy set for a fence that arrives before the set's plan, so that the fence's epoch is kept. */
  addUnplanned({ id }: api.CopySetPlan): LocalCopySet {
    const set = this.add({ id, epoch: 0, copies: [], members: [], interval_ms: 0 });
    set.learn(this.findPlan(id));
    return set;
  }

  private async untilAll(step: (set: LocalCopySet) => boolean, signal: AbortSignal): Promise<void> {
    while (this.isRunning && !signal.aborted && this.all().map(step).includes(false)) await pause(LOOK_MS);
  }

  private checkIsForPrimary(plan: api.CopySetPlan): void {
    if (plan.primary?.agent_id !== this.options.agentId())
      throw new TepuiError('INVALID_ARGUMENT', 'this call is for the primary of the copy set');
  }

  private findPlan(id: string): api.CopySetPlan | undefined {
    return this.plan?.sets.find((one) => one.id === id);
  }

  private add(plan: api.CopySetPlan): LocalCopySet {
    if (!SET_ID.test(plan.id))
      throw new TepuiError('INVALID_ARGUMENT', `'${plan.id}' is not the id of a copy set`);
    const set = new LocalCopySet(this.options, this.identity, path.join(this.directory, plan.id), plan);
    const planned = this.findPlan(plan.id);
    if (planned !== undefined) set.learn(planned);
    this.sets.set(plan.id, set);
    this.alignTicker();
    return set;
  }

  private async follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        // No plan has the digest `unknown`, so the masters answer at once even if their plan is empty.
        const digest = this.plan?.digest ?? (this.sets.size > 0 ? 'unknown' : '');
        const answer = await this.options.questions.ask({ kind: 'copies', digest }, signal);
        signal.throwIfAborted();
        this.plan = COPY_PLAN.decode(answer.copies ?? new Uint8Array(0));
        for (const [id, set] of this.sets) set.learn(this.findPlan(id));
        this.tick();
      } catch {
        await pause(ASK_AGAIN_MS, undefined, { ref: false });
      }
    }
  }

  private tick(): void {
    if (!this.isRunning) return;
    for (const [id, { isDeleted }] of this.sets) if (isDeleted) this.sets.delete(id);
    for (const plan of this.plan?.sets ?? [])
      if (!this.sets.has(plan.id) && SET_ID.test(plan.id) && this.isPlannedCopy(plan.id)) this.add(plan);
    for (const set of this.sets.values()) set.tick();
    if (this.isShuttingDown) for (const set of this.sets.values()) set.shutdown.announce();
    this.options.onTick?.();
    this.alignTicker();
  }

  private alignTicker(): void {
    const hasSets = this.sets.size > 0;
    if (!this.isRunning || hasSets === (this.ticker !== undefined)) return;
    this.ticker?.cancel();
    this.ticker = hasSets ? repeat(this.options.timers, TICK_MS, () => this.tick()) : undefined;
    void this.inspect();
  }

  /** Checks whether the host can hold copies, starts or stops the listener, and reports the result. Never rejects. */
  private inspect(): Promise<api.CopyHost> {
    const { dataDir, timers, onReport } = this.options;
    return (this.report = this.inspections.run(async () => {
      const host = { fault: '', port: 0, key: '' };
      try {
        host.fault = await findCopiesObstacle(dataDir);
        if (host.fault === '' && this.isRunning) {
          makeRoot(this.directory);
          host.key = this.identity.fingerprint();
          await this.listener.choosePort();
          if (this.sets.size > 0) await this.listener.start();
          else this.listener.stop();
        }
      } catch (error) {
        host.fault = (error as Error).message;
      }
      host.port = this.listener.port;
      this.inspector?.cancel();
      if (host.fault !== '' && this.isRunning)
        this.inspector = afterAbout(timers, INSPECT_AGAIN_MS, () => void this.inspect());
      onReport(host);
      return host;
    }));
  }
}
