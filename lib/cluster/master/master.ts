import { MalformedError, TurnBudget } from '../../base/primitives/index.js';
import type { LeadershipView } from '../../consensus/replica/index.js';
import type { Resources } from '../../base/resources/index.js';
import type { StateLimits, Refusal } from '../../consensus/state/index.js';
import { Authority, type AuthSettings } from './access/index.js';
import type { Explanation, ExplainTarget } from './allocator/explain.js';
import type { Sorter } from './allocator/sorter.js';
import { Checkpoints, type VerdictListener } from './checkpoints/checkpoints.js';
import type { ExtraZooKeeperPorts } from './cluster/zookeeper-ports.js';
import { Announcements } from './cluster/announcements.js';
import type { MasterContext } from './context.js';
import type { HostedFrameworks } from './hosted/index.js';
import { MasterPublisher } from './master-znodes/index.js';
import { LeaderLoops } from './leader-loops.js';
import { MASTER_LIMITS, checkMasterLimits, type MasterLimits } from './limits.js';
import { BatchingReporter, type AgentContact, type LivenessReporter } from './liveness/index.js';
import { StreamNumbers } from './numbers.js';
import { askExplanation } from './offers/explain-call.js';
import type { Hoarder, PendingOffer } from './offers/types.js';
import { OperatorService, type MesosOperator, type ProcessSettings } from './operator/index.js';
import type { RequestService } from './requests/types.js';
import { MesosCalls } from './scheduler/mesos-scheduler.js';
import type { MesosScheduler } from './scheduler/mesos-types.js';
import { LocalScheduler } from './scheduler/service.js';
import type { SchedulerService } from './scheduler/types.js';

export interface MasterOptions extends MasterContext {
  /** The limits of the state machine, which this master commits if it is the cluster's first leader. */
  readonly stateLimits: StateLimits;
  readonly limits?: MasterLimits;
  /** The budget that the master shares with the rest of its process. Default: one of its own. */
  readonly budget?: TurnBudget;
  /** Called on every master as soon as there is a verdict on whether the masters' states agree at a checkpoint. */
  readonly verdict?: VerdictListener;
  /** A custom sorter, which replaces weighted dominant resource fairness. */
  readonly sorter?: Sorter | undefined;
  /** The znode under which the masters are published for Mesos clients. */
  readonly zkPath?: string | undefined;
  /**
   * All addresses that this master listens on. Their ports are recorded, so that no service can publish one of them.
   */
  readonly listeners?: readonly string[];
  readonly zookeeperPorts?: ExtraZooKeeperPorts;
  readonly settings?: ProcessSettings;
  readonly auth?: AuthSettings;
  /** Throws a TepuiError if these volumes must not be destroyed now. */
  readonly checkDestroy?: (volumes: Resources) => void;
  readonly revocationOf?: MasterContext['revocationOf'];
  readonly checkReserve?: MasterContext['checkReserve'];
  readonly unreservedDiskMb?: MasterContext['unreservedDiskMb'];
}

/**
 * The Mesos side of one master process: the scheduler and operator APIs, access control, and the leader's loops. It
 * sits between the `Replica` and the network listeners.
 */
export interface Master {
  start(): void;
  stop(): void;
  readonly authority: Authority;
  readonly scheduler: SchedulerService;
  readonly mesos: MesosScheduler;
  /**
   * The service through which the built-in framework requests resources. It grants nothing unless this master leads.
   */
  readonly requests: RequestService;
  readonly hosted: HostedFrameworks;
  readonly operator: MesosOperator;
  readonly liveness: LivenessReporter;
  /** Reports how long agents have been silent. It has data only while this master leads. */
  readonly contact: AgentContact;
  /** Assigns a unique number to each stream that this master accepts and records in the log. */
  readonly streams: StreamNumbers;
  /**
   * Returns the outstanding offers. This list and that of `hoarders` (frameworks that leave offers unanswered) are
   * empty unless this master leads.
   */
  offers(): PendingOffer[];
  hoarders(): Hoarder[];
  /** Asks the leader why it makes no further offers for a framework, a role or an agent. */
  explain(target: ExplainTarget, done: (answer: Explanation | Refusal) => void): void;
}

export function createMaster(options: MasterOptions): Master {
  return new LocalMaster(options);
}

class LocalMaster implements Master {
  readonly authority: Authority;
  readonly scheduler: LocalScheduler;
  readonly mesos: MesosScheduler;
  readonly operator: OperatorService;
  readonly liveness: BatchingReporter;
  readonly streams: StreamNumbers;
  private readonly context: MasterContext;
  private readonly leaderLoops: LeaderLoops;
  private readonly checkpoints: Checkpoints;
  private readonly announcements: Announcements;
  private readonly publisher: MasterPublisher | null;
  private forget: (() => void) | null = null;
  private served = false;

  constructor(options: MasterOptions) {
    const { replica, clock, timers, random, logger, stateLimits } = options;
    const limits = options.limits ?? MASTER_LIMITS;
    checkMasterLimits(limits);
    const budget = options.budget ?? new TurnBudget(options);
    this.context = {
      replica,
      clock,
      timers,
      random,
      logger,
      domain: options.domain,
      launchHook: options.launchHook,
      uids: options.uids,
      probes: options.probes,
      checkDestroy: options.checkDestroy,
      checkReserve: options.checkReserve,
      unreservedDiskMb: options.unreservedDiskMb,
      isOfferedTo: (...question) => this.authority.isOfferedTo(...question),
      isMovedByFramework: options.isMovedByFramework,
      agentGate: options.agentGate,
      revocationOf: options.revocationOf,
    };
    this.authority = new Authority(this.context, options.auth ?? { mode: 'off' });
    this.streams = new StreamNumbers(replica);
    this.liveness = new BatchingReporter({
      timers,
      limits: limits.liveness,
      send: (body) => replica.reportLiveness(body),
    });
    const { offerTimeoutMs } = limits.offers;
    this.scheduler = new LocalScheduler(
      this.context,
      { ...limits.scheduler, offerTimeoutMs, reportMs: limits.liveness.reportMs },
      this.streams,
      this.liveness,
    );
    this.mesos = new MesosCalls(this.context, this.scheduler);
    this.checkpoints = new Checkpoints(this.context, {
      intervalMs: limits.checkpointIntervalMs,
      retryMs: limits.announceRetryMs,
      verdict: options.verdict ?? (() => {}),
    });
    const allocator = { ...limits.allocator, sorter: options.sorter ?? limits.allocator.sorter };
    this.leaderLoops = new LeaderLoops(this.context, { ...limits, allocator }, this.checkpoints, budget);
    const { settings = { flags: {}, setVerbose: () => {} } } = options;
    this.operator = new OperatorService(
      this.context,
      settings,
      () => this.leaderLoops.offers(),
      this.scheduler.receivedCalls,
      budget,
    );
    this.announcements = new Announcements(this.context, {
      stateLimits,
      retryMs: limits.announceRetryMs,
      listeners: options.listeners,
      zookeeperPorts: options.zookeeperPorts,
      lookMs: limits.announceLookMs,
    });
    this.publisher = options.zkPath === undefined ? null : new MasterPublisher(this.context, options.zkPath);
  }

  start(): void {
    this.authority.start();
    const { replica } = this.context;
    if (!this.served) this.leaderLoops.serveCalls();
    this.served = true;
    this.forget = replica.listen({
      applied: (all) => {
        // Filter out znode changes. One log entry can produce thousands of them, and nothing in this module needs them.
        const events = all.filter(({ kind }) => kind !== 'tree-changed');
        if (events.length === 0) return;
        this.leaderLoops.applied(events);
        this.checkpoints.applied(events);
        this.announcements.applied(events);
        this.publisher?.applied(events);
        this.scheduler.applied(events);
        this.operator.applied(events);
      },
      leadership: (view) => this.leadership(view),
      reset: () => {
        this.checkpoints.reset();
        this.scheduler.reset();
      },
      push: (from, topic, body) => this.dropIfMalformed(from, () => this.scheduler.pushed(topic, body)),
      livenessAcknowledged: (sentAtMs) => this.scheduler.livenessAcknowledged(sentAtMs),
      liveness: (from, body, tooLate) =>
        this.dropIfMalformed(from, () => this.leaderLoops.report(from, body, tooLate)),
      stateFlushed: (index, digest) => this.checkpoints.stateFlushed(index, digest),
      peerUp: (hello) => this.leaderLoops.memberUp(hello.memberId),
      peerDown: (member) => this.leaderLoops.memberDown(member),
    });
    this.liveness.start();
    this.scheduler.start();
    this.operator.start();
    this.announcements.start();
    this.publisher?.start();
    this.leadership(replica.leadership());
  }

  stop(): void {
    this.authority.stop();
    this.forget?.();
    this.forget = null;
    this.scheduler.stop();
    this.operator.stop();
    this.liveness.stop();
    this.announcements.stop();
    this.publisher?.stop();
    this.leaderLoops.stop();
  }

  get contact(): AgentContact {
    return this.leaderLoops.liveness;
  }

  get requests(): RequestService {
    return this.leaderLoops.requests;
  }

  get hosted(): HostedFrameworks {
    return this.leaderLoops.hosted;
  }

  offers(): PendingOffer[] {
    return this.leaderLoops.offers();
  }

  hoarders(): Hoarder[] {
    return this.leaderLoops.hoarders();
  }

  explain(target: ExplainTarget, done: (answer: Explanation | Refusal) => void): void {
    askExplanation(this.context, target, done);
  }

  private leadership(view: LeadershipView): void {
    this.leaderLoops.leadership(view);
    this.scheduler.leadership(view);
    this.operator.leadership(view);
    this.announcements.check();
    this.publisher?.leadershipChanged();
  }

  /**
   * Runs `read` on a message from another master, and logs and drops the message if it is malformed. These messages
   * carry only soft state, and the sender may run another release.
   */
  private dropIfMalformed(from: string, read: () => void): void {
    try {
      read();
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      this.context.logger.warn(
        { from, why: error.message },
        'dropped a malformed message from another master',
      );
    }
  }
}
