import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellLine } from '../../../lib/base/primitives/index.js';
import { surroundings } from '../../../lib/programs/dev/launch.js';
import { MESOS_ZK_PATH } from '../../../lib/programs/dev/plan.js';
import type { Cluster } from '../../cluster/cluster.js';
import { CONFIRM_LIMIT_MS } from '../../faults/fault.js';
import type { ReplicaEndpoints } from '../../faults/replica-proxies.js';
import { ReplicaSessions } from '../../faults/sessions.js';
import type { History } from '../../history/history.js';
import { faultsOf } from '../../history/windows.js';
import { CallRecorder, type ReplicaAction } from './call-recorder.js';
import type { ProgramState } from './evidence.js';
import { FrameworkObserver } from './framework-observer.js';
import { lockHolder } from './lock-holder.js';
import type { ProgramOptions } from './options.js';
import { ProgramReplica } from './replica.js';
import { ShellProcess } from './shell-process.js';

const SAMPLE = fileURLToPath(new URL('sample-main.js', import.meta.url));
const START_LIMIT_MS = 60_000;
const DEFAULT_SETTLE_SECONDS = 60;
const DEFAULT_CHECK_SECONDS = 60;
/**
 * The share of the time to settle for which a program must do nothing to count as idle. It may be waiting for a
 * session to expire, or for an unreachable task to return.
 */
const IDLE_SHARE = 1 / 4;

/** The workload `framework`: runs the replicas of the user's program, or by default `SampleFramework`. */
export class UserProgram {
  readonly replicas: readonly ProgramReplica[];
  readonly frameworks: FrameworkObserver;
  private readonly calls: CallRecorder;
  private readonly options: ProgramOptions;
  private readonly cluster: Cluster;
  private readonly history: History;
  private readonly crash: AbortController = new AbortController();
  /** The directory that the replicas and the check share. */
  private readonly scratch: string;
  /** The file that tells the program that the last fault is over. */
  private readonly stopFile: string;
  /** How often `masterInUse` has been asked. */
  private masterTurns = 0;

  constructor(options: ProgramOptions, cluster: Cluster, history: History) {
    const sample = [process.execPath, SAMPLE, path.join(cluster.dir, 'framework.json')];
    const command = options.command ?? shellLine(sample);
    this.options = options;
    this.cluster = cluster;
    this.history = history;
    this.scratch = path.join(cluster.dir, 'scratch');
    this.stopFile = path.join(cluster.dir, 'faults-over');
    this.frameworks = new FrameworkObserver(cluster.addresses, history);
    this.calls = new CallRecorder(history);
    this.replicas = cluster.replicas.map((name, i) => {
      const log = path.join(cluster.dir, i === 0 ? 'framework.log' : `framework-${name}.log`);
      const env = { ...this.environment(cluster.endpointsFor(name)), TEPUI_CHAOS_REPLICA: String(i + 1) };
      return new ProgramReplica(
        name,
        { command, env, log },
        history,
        this.calls.activations,
        (how, output) => {
          history.add({ type: 'evidence', data: { kind: 'crash', replica: name, how, output } });
          this.crash.abort();
        },
      );
    });
  }

  /** Is aborted when a replica exits with an error. That is a violation, so the run needs no further faults. */
  get crashed(): AbortSignal {
    return this.crash.signal;
  }

  /** False for the sample framework. */
  get isUsersOwn(): boolean {
    return this.options.command !== undefined;
  }

  /** Starts the replicas, and resolves when one has subscribed, written to the tree or crashed. */
  async start(): Promise<void> {
    const { command = null, check = null, expectProgress = false } = this.options;
    const { replicas, replicaProxies } = this.cluster;
    this.history.add({
      type: 'evidence',
      data: { kind: 'program', command, replicas, check, expectProgress },
    });
    mkdirSync(this.scratch, { recursive: true });
    // Agents that run as root can start tasks as other users, who must be able to write here too.
    if (process.getuid?.() === 0) chmodSync(this.scratch, 0o1777);
    this.calls.start(replicaProxies);
    await this.frameworks.start();
    for (const replica of this.replicas) replica.launch();
    const hasStarted = () =>
      this.crashed.aborted || this.frameworks.ids.size > 0 || this.calls.lastWrite !== null;
    const what = 'the program has subscribed or written to the tree';
    await this.cluster.waitFor(what, START_LIMIT_MS, () => hasStarted() || null);
  }

  /**
   * Resolves with the name of the replica that is subscribed, or else holds a lock, or else subscribed or wrote last,
   * preferably not an ephemeral znode. What a replica did before its latest start does not count.
   */
  async activeReplica(): Promise<string | undefined> {
    const { cluster, calls } = this;
    if (cluster.replicas.length === 1) return cluster.replicas[0];
    const actorOf = (action: ReplicaAction | null) =>
      this.replicas.find(({ name, startedNs }) => name === action?.replica && startedNs < action.atNs)?.name;
    const subscribed = cluster.replicas.filter((name) => cluster.replicaProxies.hasSubscription([name]));
    const known =
      subscribed.find((name) => name === actorOf(calls.lastGrant)) ??
      subscribed.find((name) => name === actorOf(calls.lastSubscription)) ??
      subscribed[0] ??
      actorOf(calls.lastGrant);
    if (known !== undefined) return known;
    const ephemerals = await Promise.all(
      cluster.replicas.map(
        async (name) => [name, await new ReplicaSessions(cluster, [name]).ephemeralPaths()] as const,
      ),
    );
    return (
      lockHolder(new Map(ephemerals)) ??
      actorOf(calls.lastSubscription) ??
      actorOf(calls.lastPersistentWrite) ??
      actorOf(calls.lastWrite)
    );
  }

  /**
   * Resolves with a master that the active replica uses, or with undefined if it does not connect soon. If it uses several,
   * they take turns, beginning with that of its subscription.
   */
  async masterInUse(): Promise<string | undefined> {
    const { cluster, frameworks } = this;
    const { replicaProxies: proxies, replicas } = cluster;
    const isConnected = () =>
      frameworks.ids.size > 0 ? proxies.hasSubscription(replicas) : proxies.connectionCount(replicas) > 0;
    await cluster
      .waitFor('the program is connected', CONFIRM_LIMIT_MS, () => isConnected() || null)
      .catch(() => undefined);
    const active = await this.activeReplica();
    const masters = proxies.mastersOf(active === undefined ? replicas : [active]);
    return masters[this.masterTurns++ % masters.length];
  }

  /**
   * With `--expect-progress`, waits until the program has made progress since the latest fault, and rejects if it makes
   * none. The next fault could restart the program or hand its work to a standby, which would hide a stall.
   */
  async requireProgress(): Promise<void> {
    const { expectProgress, settleSeconds = DEFAULT_SETTLE_SECONDS } = this.options;
    const latest = expectProgress === true ? faultsOf(this.history.events).at(-1) : undefined;
    if (latest === undefined) return;
    const hasProgressed = () =>
      this.lastWorkNs() > latest.endNs || this.replicas.every(({ finishedNs }) => finishedNs > latest.endNs);
    await this.cluster
      .waitFor(
        'the program makes progress',
        settleSeconds * 1000,
        () => this.crashed.aborted || hasProgressed() || null,
      )
      .catch(() => {
        throw new Error(
          `it and all later faults were left out, since the program did no work for ${settleSeconds} s after ${latest.kind}. ` +
            'If it has not stalled, give it work until the last fault, or raise --settle-seconds.',
        );
      });
  }

  /**
   * Waits for the program to settle after the last fault, runs the check, and stops the program. Resolves with the
   * reasons why the run is inconclusive. `defaultLimitMs` applies only if no option says what to wait for.
   */
  async conclude(defaultLimitMs: number): Promise<string[]> {
    const { check, expectProgress, settleSeconds } = this.options;
    const isTested = check !== undefined || expectProgress === true;
    const limitSeconds = settleSeconds ?? (isTested ? DEFAULT_SETTLE_SECONDS : defaultLimitMs / 1000);
    const { state, progressed, problems } = await this.settle(limitSeconds * 1000);
    if (!this.crashed.aborted) {
      this.history.add({
        type: 'evidence',
        data: { kind: 'program-settled', state, progressed, limitSeconds },
      });
      // A program that never ends must not change its files and znodes while the check reads them.
      if (state === 'busy') await this.stopReplicas();
      if (check !== undefined) await this.runCheck(check);
    }
    await this.close();
    return [...problems, ...this.frameworks.failures];
  }

  async close(): Promise<void> {
    this.frameworks.close();
    this.calls.close();
    await this.stopReplicas();
    for (const replica of this.replicas) replica.flush();
  }

  private async settle(
    limitMs: number,
  ): Promise<{ state: ProgramState; progressed: boolean; problems: string[] }> {
    const { cluster, frameworks, calls, options } = this;
    const lastFaultNs = this.history.events.findLast(({ type }) => type === 'fault')?.ns ?? 0;
    const startMs = cluster.clock.nowMs();
    writeFileSync(this.stopFile, '');
    for (const replica of this.replicas) replica.stopRestarting();
    const isFinished = () => this.replicas.every(({ pid }) => pid === null);
    const hasProgressed = () => isFinished() || this.lastWorkNs() > lastFaultNs;
    const lastActivityNs = () => Math.max(frameworks.lastChangeNs, calls.lastWrite?.atNs ?? -1);
    let quiet = { sinceMs: startMs, activityNs: lastActivityNs() };
    const currentState = (): ProgramState => {
      if (isFinished()) return 'finished';
      const nowMs = cluster.clock.nowMs();
      if (frameworks.hasUnfinishedTasks() || lastActivityNs() !== quiet.activityNs)
        quiet = { sinceMs: nowMs, activityNs: lastActivityNs() };
      return nowMs - quiet.sinceMs >= IDLE_SHARE * limitMs ? 'idle' : 'busy';
    };
    const isSound = async () =>
      frameworks.ids.size === 0 ||
      (frameworks.hasRunTask && (isFinished() || (await frameworks.isConnectedAndAcknowledged())));
    const awaitsEnd =
      options.check !== undefined ||
      (options.command !== undefined &&
        (options.expectProgress === true || options.settleSeconds !== undefined));
    const isReady = () =>
      (!awaitsEnd || currentState() !== 'busy') && (options.expectProgress !== true || hasProgressed());
    const problems: string[] = [];
    const what = 'the framework has run a task, is connected, and has acknowledged all updates';
    await cluster
      .waitFor(what, limitMs, async () => this.crashed.aborted || (await isSound()) || null)
      .catch((error: unknown) => problems.push(`settle: ${(error as Error).message}`));
    // The checker reports a program that is not ready in time.
    const leftMs = Math.max(1, startMs + limitMs - cluster.clock.nowMs());
    await cluster
      .waitFor('the program has settled', leftMs, () => this.crashed.aborted || isReady() || null)
      .catch(() => undefined);
    return { state: currentState(), progressed: hasProgressed(), problems };
  }

  /**
   * The masters launch a `Scheduler`'s tasks even while its program is stuck, so its launches show no progress. Nor do the
   * writes of a program that launches tasks, since a stuck framework may still renew its lease.
   */
  private lastWorkNs(): number {
    const { frameworks, calls } = this;
    if (calls.lastSchedulerWorkNs >= 0) return calls.lastSchedulerWorkNs;
    return frameworks.lastLaunchNs >= 0 ? frameworks.lastLaunchNs : (calls.lastPersistentWrite?.atNs ?? -1);
  }

  private async runCheck(command: string): Promise<void> {
    const { addresses, zookeeper, http, dir } = this.cluster;
    const limitSeconds = this.options.checkSeconds ?? DEFAULT_CHECK_SECONDS;
    const servers = zookeeper.map(({ address }) => address);
    const env = this.environment({ grpc: addresses, zookeeper: servers, http });
    const check = ShellProcess.start({ command, env, log: path.join(dir, 'check.log') });
    let ended: string | null = null;
    void check.exited.then((exit) => (ended = exit));
    const how = await this.cluster
      .waitFor<string>('the check ends', limitSeconds * 1000, () => ended)
      .catch(() => null);
    if (how === null) check.signal('SIGKILL');
    await check.exited;
    this.history.add({
      type: 'evidence',
      data: { kind: 'check', how, limitSeconds, output: check.lastLines },
    });
  }

  private async stopReplicas(): Promise<void> {
    await Promise.all(this.replicas.map((replica) => replica.stop()));
  }

  private environment({ grpc, zookeeper, http }: ReplicaEndpoints): NodeJS.ProcessEnv {
    return {
      // Python would otherwise buffer its output, and the lines would get wrong times.
      PYTHONUNBUFFERED: '1',
      ...surroundings(process.env),
      TEPUI_MASTERS: grpc.join(','),
      TEPUI_ZK_SERVERS: zookeeper.join(','),
      MESOS_MASTER: `zk://${zookeeper.join(',')}${MESOS_ZK_PATH}`,
      TEPUI_CHAOS_HTTP: http.join(','),
      TEPUI_CHAOS_DIR: this.scratch,
      TEPUI_CHAOS_STOP: this.stopFile,
    };
  }
}
