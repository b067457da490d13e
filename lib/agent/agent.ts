import fs from 'node:fs';
import { TepuiError, assert, randomHex, type Timers } from '../base/primitives/index.js';
import { parseAddress } from '../protocol/net/index.js';
import type { CallContext } from './control/calls/context.js';
import { RelayedCalls } from './control/calls/relayed.js';
import { fullAgentInfo } from './control/grpc/agent-info.js';
import type { SupervisorEvents } from './tasks/supervisor/port.js';
import { partMetrics } from './control/host/part-metrics.js';
import { allowedHostAccess } from './images/host-paths.js';
import { CONTAINER_SETTINGS } from './common/container-settings.js';
import { warnOfShortage } from './tasks/isolation/shortage.js';
import { AGENT_TIMING, type AgentOptions, type AgentTiming } from './options.js';
import { openParts, type AgentParts } from './wiring/parts.js';
import { AgentSession } from './control/session/session.js';
import { ShutdownHandOver } from './control/shutdown/hand-over.js';
import { handOverPorts } from './control/shutdown/ports.js';
import { SHUTDOWN_TIMEOUT_MS } from './control/shutdown/settings.js';
import type { AgentDescription, AgentRegistration } from './common/types.js';
import { onDisconnected, onOrder, onRegistered } from './master-events.js';

/** How long a stopping agent waits for containers that are being removed. */
export const REMOVALS_MS = 20_000;

/**
 * - `leave-tasks`: the agent exits, its tasks run on under their task supervisor, and the next agent process finds
 *   them.
 * - `end-tasks`: every task is killed, its last update is reported if masters are reachable, and the task supervisor
 *   exits, all within 4 s.
 */
export type StopMode = 'leave-tasks' | 'end-tasks';

export interface AgentProcessStatus {
  readonly agentId: string | null;
  readonly registered: boolean;
  readonly tasks: number;
  /** The number of tasks whose last status updates are not yet known to be committed. */
  readonly unreported: number;
}

type State =
  | { readonly kind: 'new' }
  | { readonly kind: 'starting' | 'running'; readonly parts: AgentParts; readonly session: AgentSession }
  | { readonly kind: 'stopping' | 'stopped' };

/** Runs this host's tasks for the masters. Creates the agent's parts, and starts and stops them in the right order. */
export class Agent {
  private readonly options: AgentOptions;
  private readonly timing: AgentTiming;
  private readonly startedAtMs: number;
  private incarnation: string;
  /** How long it took to recover the tasks of the previous agent process; null until they are recovered. */
  private recoveryMs: number | null = null;
  /** Serves the calls that arrive on the current stream to a master. */
  private relayed: RelayedCalls | undefined;
  private state: State = { kind: 'new' };
  private stopped: Promise<void> | undefined;
  private handedOver: Promise<void> | undefined;
  private settleStart: { resolve: () => void; reject: (error: Error) => void } | undefined;

  constructor(options: AgentOptions) {
    this.options = options;
    this.startedAtMs = options.clock.wallMs();
    this.timing = { ...AGENT_TIMING, ...options.timing };
    this.incarnation = randomHex(options.random, 8);
  }

  /**
   * Resolves once the previous process's tasks are recovered, without waiting for the registration with a master.
   * Errors: FOLDER_IN_USE, HOST_NOT_READY, NEWER_FORMAT, DAMAGED, STORAGE, PORT_IN_USE, CONFIG.
   */
  start(): Promise<void> {
    assert(this.state.kind === 'new', () => `an agent starts once; it is ${this.state.kind}`);
    return new Promise((resolve, reject) => {
      this.settleStart = { resolve, reject };
      const parts = openParts(this.options, (error) => this.fail(error));
      this.state = { kind: 'starting', parts, session: this.makeSession(parts) };
      parts.usage.start();
      this.listen(parts).then(
        () => {
          if (this.state.kind === 'starting') parts.supervisor.start(this.supervisorEvents(parts));
        },
        (error: Error) => this.fail(error),
      );
    });
  }

  /**
   * Prepares for the host's shutdown: waits for the masters to move tasks away, stops the other tasks, and sends the
   * volumes' last snapshots. Only `stop` may be called afterwards.
   */
  handOver(): Promise<void> {
    const { state, options } = this;
    if (state.kind !== 'running') return Promise.resolve();
    const ports = handOverPorts(options, state.parts, state.session);
    return (this.handedOver ??= new ShutdownHandOver(
      ports,
      options.shutdownTimeoutMs ?? SHUTDOWN_TIMEOUT_MS,
    ).run());
  }

  /** Stops the agent. A second call waits for the first one, and its `mode` is ignored. */
  stop(mode: StopMode): Promise<void> {
    this.stopped ??= this.end(mode);
    return this.stopped;
  }

  private async end(mode: StopMode): Promise<void> {
    const { state } = this;
    if (state.kind === 'new') this.state = { kind: 'stopped' };
    if (state.kind !== 'running' && state.kind !== 'starting') return;
    this.state = { kind: 'stopping' };
    const { parts, session } = state;
    // After a hand-over that ended all tasks, also stop the supervisor, the resolver and the lease guard. Otherwise the data
    // directory's disk could not be unmounted.
    const isHostDone = this.handedOver !== undefined && parts.table.haveAllEnded;
    if (mode === 'end-tasks' || isHostDone) await this.endTasks(parts, session);
    await this.awaitRemovals(parts);
    if (parts.shipping.shipper !== undefined) await parts.shipping.shipper.flush();
    letGo(parts, session);
    if (mode === 'end-tasks') await Promise.all([parts.dns.stop(), parts.copySets.unmount()]);
    else if (isHostDone) {
      parts.leases.stopGuard();
      await parts.dns.stop();
    } else parts.dns.leave();
    await Promise.all([parts.checkpoint.close(), parts.catalogue.close(), parts.network.stop(mode)]);
    parts.lock.release();
    this.options.connector.close();
    this.state = { kind: 'stopped' };
    this.settleStart?.resolve();
  }

  status(): AgentProcessStatus {
    const { state } = this;
    if (state.kind !== 'running' && state.kind !== 'starting') {
      return { agentId: null, registered: false, tasks: 0, unreported: 0 };
    }
    const { checkpoint, table, outbox } = state.parts;
    return {
      agentId: checkpoint.model.agentId,
      registered: state.session.isRegistered,
      tasks: table.size,
      unreported: outbox.size,
    };
  }

  private async endTasks(
    { table, checkpoint, outbox, supervisor }: AgentParts,
    session: AgentSession,
  ): Promise<void> {
    const { endGraceMs, endTasksMs, endReportMs, endSupervisorMs } = this.timing;
    const { timers } = this.options;
    await within(timers, endTasksMs, (done) => table.killAll(endGraceMs, done));
    await within(timers, endReportMs, (done) => checkpoint.flushed(done));
    if (session.isRegistered) await within(timers, endReportMs, (done) => outbox.empty(done));
    await supervisor.shutDown(endSupervisorMs);
  }

  /** Waits up to `REMOVALS_MS` for containers that are being removed. The next agent process removes the rest. */
  private async awaitRemovals({ containers }: AgentParts): Promise<void> {
    if (!containers.isDestroying) return;
    const { timers, logger } = this.options;
    logger.info({}, 'waiting for the removal of containers');
    await within(timers, REMOVALS_MS, (done) => void containers.destroyed().then(done));
  }

  private fail(error: Error): void {
    const { state } = this;
    if (state.kind === 'stopping' || state.kind === 'stopped') return;
    this.state = { kind: 'stopped' };
    if (state.kind === 'running' || state.kind === 'starting') {
      letGo(state.parts, state.session);
      state.parts.dns.leave();
      void state.parts.catalogue.close();
      void state.parts.network.stop('leave-tasks');
      state.parts.lock.release();
    }
    this.options.connector.close();
    if (state.kind === 'running') this.options.onFatal(error);
    else this.settleStart?.reject(error);
  }

  private async listen(parts: AgentParts): Promise<void> {
    const { http, dns, containers, clock } = this.options;
    const { bridgeSubnet } = { ...CONTAINER_SETTINGS, ...containers };
    if (parts.network.isEncrypted) await parts.network.restoreEncryption();
    if (parts.copySets.all().length > 0) await parts.copySets.mount();
    // A DNS resolver process outlives its agent, so one may still run although `dns` is no longer configured.
    if (dns === undefined) void parts.dns.stop();
    else await parts.dns.serve({ ...dns, kind: 'host', bridgeSubnet });
    if (http === undefined || this.state.kind !== 'starting') return;
    await parts.listener.start({
      release: this.options.release ?? '',
      gate: parts.gate,
      calls: this.callContext(parts),
      executors: parts.table.executors,
      platform: parts.platform,
      clock,
      agentId: () => parts.checkpoint.model.agentId,
      agentInfo: () => fullAgentInfo(this.description(parts)),
    });
  }

  private callContext(parts: AgentParts): CallContext {
    const {
      directory,
      containers,
      nested,
      checkpoint: { model },
    } = parts;
    return {
      directory,
      model,
      containers,
      nested,
      locator: parts.locator,
      sandboxRecords: parts.sandboxRecords,
      maxLogFiles: this.options.logs?.maxFileMb ? this.options.logs.maxFiles : Infinity,
      transfers: parts.transfers,
      backups: parts.backups,
      drills: parts.drills,
      copies: parts.copyCalls,
      declaredVolumes: parts.images.declaredVolumes,
      tags: parts.images.tags,
      earlyPulls: parts.images.earlyPulls,
      tunnels: parts.tunnels,
      network: parts.network,
      probes: parts.probes,
      rewrites: parts.rewrites,
      checks: parts.table.checks,
      barrier: parts.barrier,
      monitor: this.options.monitor,
      clock: this.options.clock,
      startedAtMs: this.startedAtMs,
      agentInfo: () => fullAgentInfo(this.description(parts)),
      isRegistered: () => this.status().registered,
      advertised: parts.advertised,
      partMetrics: () => partMetrics(parts, this.recoveryMs),
    };
  }

  private supervisorEvents({ table: { processes }, fitness }: AgentParts): SupervisorEvents {
    return {
      onTasks: (tasks) => {
        processes.supervisorTasks(tasks);
        this.recovered();
      },
      onStarted: (ref, pid) => processes.started(ref, pid),
      onEnded: (ref, outcome) => processes.ended(ref, outcome),
      onDown: () => processes.supervisorDown(),
      onFault: (fault) => {
        fitness.supervisorChanged(fault);
        processes.supervisorFaultChanged(fault);
      },
      onOldSupervisor: (pid) => this.options.monitor?.setOldSupervisor(pid),
      onFatal: (error) => this.fail(error),
    };
  }

  private recovered(): void {
    const { state } = this;
    if (state.kind !== 'starting') return;
    this.state = { ...state, kind: 'running' };
    this.recoveryMs = this.options.clock.wallMs() - this.startedAtMs;
    warnOfShortage(this.options, state.parts.containers.running());
    void state.parts.network.start();
    state.parts.copySets.start();
    state.parts.shipping.start();
    state.parts.fitness.start();
    state.parts.oversubscription.start();
    this.connect();
    this.settleStart?.resolve();
  }

  // -------------------------------------------------------------------------------------------------------
  // Masters

  private connect(): void {
    if (this.state.kind !== 'running') return;
    const { removalMark } = this.state.parts.directory;
    if (!fs.existsSync(removalMark)) return this.state.session.start();
    this.options.logger.warn(
      {},
      `this agent was removed, and stays out: run \`tepui leave\`, or \`tepui join agent\` with a new token. If it was set up by hand, delete ${removalMark}, give it a new certificate if it has one, and restart it`,
    );
  }

  private makeSession(parts: AgentParts): AgentSession {
    const { connector, masters, clock, timers, random, logger } = this.options;
    return new AgentSession({
      connector,
      addresses: masters,
      present: this.options.presentMasters,
      onMasters: this.options.onMasters,
      registration: () => this.registration(parts),
      report: () => this.options.monitor?.report,
      timing: this.timing.session,
      clock,
      timers,
      random,
      logger,
      events: {
        onRegistered: (registered, send, callFiles) => {
          this.relayed = new RelayedCalls(
            this.callContext(parts),
            (reply) => new Promise((onSent) => send({ kind: 'relayed-reply', reply, onSent })),
          );
          parts.files.connected(registered.agentId, callFiles);
          onRegistered(parts, registered, send);
        },
        onDisconnected: () => onDisconnected(parts),
        onOrder: (order) =>
          order.kind === 'relayed-call' ? void this.relayed?.serve(order.call) : onOrder(parts, order),
        onRemoved: (code, message) => this.removed(parts, code, message),
        onForeign: (message) => this.fail(new TepuiError('FOREIGN_CLUSTER', message)),
      },
    });
  }

  private description({ listener }: AgentParts): AgentDescription {
    const { hostname, resources, diskIsMeasured, attributes, domain } = this.options;
    return { hostname, port: listener.port, resources, diskIsMeasured, attributes, domain };
  }

  private registration(parts: AgentParts): AgentRegistration {
    const { checkpoint, platform, table } = parts;
    const { agentId, clusterId, knownRevision } = checkpoint.model;
    return {
      agentId,
      clusterId,
      description: this.description(parts),
      bootId: platform.bootId,
      incarnation: this.incarnation,
      knownRevision,
      tasks: table.reports(),
      executors: table.executors.reports(),
      enforced: parts.containers.enforced,
      hostAccess: allowedHostAccess(this.options.containers),
      ...(this.options.dns && { dnsPort: parseAddress(this.options.dns.listen).port }),
      release: this.options.release,
    };
  }

  /**
   * Kills all tasks after the masters have removed this agent, and then rejoins as a new agent if that is allowed.
   * Rejoining waits until the tasks have ended, because the new agent offers their resources again.
   */
  private removed(
    { checkpoint, table, network, directory }: AgentParts,
    code: string,
    message: string,
  ): void {
    this.options.logger.warn(
      { code, message, tasks: table.size },
      'removed from the cluster: killing all tasks',
    );
    // A new agent's id is the `incarnation` that it registers with, so draw a new one. With the removed id, every
    // registration whose reply is lost would create another agent.
    this.incarnation = randomHex(this.options.random, 8);
    void network.withdraw();
    table.abandonAll(() => {
      const { rejoinAfterRemoval = code !== 'AGENT_REMOVED' } = this.options;
      if (!rejoinAfterRemoval) fs.writeFileSync(directory.removalMark, '');
      void network.leaveEncryption();
      checkpoint.write({ op: 'identity', agentId: null, clusterId: checkpoint.model.clusterId });
      this.connect();
    });
  }
}

/** Closes the agent's connections and stops its background work. Tasks and executors keep running. */
function letGo(
  {
    nested,
    sandboxes,
    listener,
    table,
    oversubscription,
    supervisor,
    fitness,
    usage,
    transfers,
    copySets,
    backups,
    tunnels,
    images,
    shutdownNotices,
    history,
  }: AgentParts,
  session: AgentSession,
): void {
  session.stop();
  shutdownNotices.disconnected();
  fitness.close();
  usage.close();
  oversubscription.close();
  table.close();
  listener.close();
  nested.close();
  sandboxes.close();
  supervisor.close();
  transfers.close();
  backups.close();
  void copySets.close();
  tunnels.close();
  images.prefetcher.close();
  images.earlyPulls.close();
  history.close();
}

/** Resolves when `register`'s callback is called, at the latest after `limitMs`. */
function within(timers: Timers, limitMs: number, register: (done: () => void) => void): Promise<void> {
  return new Promise((resolve) => {
    const timer = timers.after(limitMs, resolve);
    register(() => {
      timer.cancel();
      resolve();
    });
  });
}
