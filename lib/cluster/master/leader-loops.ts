import {
  MalformedError,
  utf8Encode,
  utf8Decode,
  type AgentId,
  type MemberId,
  type SliceQueue,
  type TurnBudget,
} from '../../base/primitives/index.js';
import type { CallReply, LeadershipView } from '../../consensus/replica/index.js';
import { UnknownCommandError, type Refusal, type StateEvent } from '../../consensus/state/index.js';
import type { Checkpoints } from './checkpoints/checkpoints.js';
import { ServerList } from './cluster/server-list.js';
import { SoftQuotas } from './cluster/soft-quotas.js';
import type { MasterContext } from './context.js';
import { AgreedLimits } from './collector/agreed-limits.js';
import { Collector } from './collector/collector.js';
import { FailoverTimers } from './failover/failover-timers.js';
import { HealthLoop } from './health/index.js';
import { HostedFrameworks } from './hosted/index.js';
import type { LeaderLoop } from './leader-loop.js';
import type { MasterLimits } from './limits.js';
import { LivenessLoop, answerSilentAgents } from './liveness/index.js';
import { MaintenanceLoop } from './maintenance/index.js';
import { answerTransfer } from './leadership-transfer.js';
import { CALL_METHODS } from './numbers.js';
import { decodeAcceptCall, decodeDeclineCall } from './offers/call-codec.js';
import { answerExplanation } from './offers/explain-call.js';
import { Launches } from './offers/launches.js';
import { OfferManager } from './offers/offer-manager.js';
import { OfferEvents } from './offers/offer-events.js';
import { encodeOfferPush } from './offers/push-codec.js';
import type { Hoarder, PendingOffer } from './offers/types.js';
import type { RequestService } from './requests/types.js';
import { Sweeps } from './sweeps/sweeps.js';
import { PauseFreeClock } from './time/steady-time.js';

type Reply = (reply: CallReply) => void;

/**
 * Runs all of this module's leader-only loops. They start when this master leads and has applied all earlier entries,
 * and they stop when its term ends.
 *
 * While a divergence alarm is active, nothing can be written, so the leader makes no offers and expires no deadlines.
 * When the alarm is cleared, all deadlines restart as they do after an election.
 */
export class LeaderLoops {
  private readonly context: MasterContext;
  private readonly explanations: SliceQueue;
  readonly liveness: LivenessLoop;
  readonly hosted: HostedFrameworks;
  private readonly failover: FailoverTimers;
  private readonly sweeps: Sweeps;
  private readonly collector: Collector;
  private readonly maintenance: MaintenanceLoop;
  private readonly health: HealthLoop;
  private readonly serverList: ServerList;
  private readonly offerManager: OfferManager;
  private readonly offerEvents: OfferEvents;
  private readonly launches: Launches;
  /** All loops, in the order in which they start. They stop in reverse order. */
  private readonly loops: readonly LeaderLoop[];
  /** The loops that are stopped while an alarm is active. */
  private readonly pausedByAlarm: readonly LeaderLoop[];
  private isPaused = false;
  private term: number | null = null;

  constructor(context: MasterContext, limits: MasterLimits, checkpoints: Checkpoints, budget: TurnBudget) {
    this.explanations = budget.queue();
    this.context = context;
    const { sweepMs } = limits.liveness;
    const time = new PauseFreeClock(context, limits.liveness, (nowMs) => this.expire(nowMs));
    const nowMs = (): number => time.nowMs();
    this.liveness = new LivenessLoop(context, limits.liveness, nowMs);
    this.failover = new FailoverTimers(context, limits.failover, sweepMs, nowMs);
    this.sweeps = new Sweeps(context, limits.sweeps);
    this.collector = new Collector(context, limits.collector);
    this.serverList = new ServerList(context, limits.serverList);
    this.offerManager = new OfferManager(context, { ...limits.offers, ...limits.allocator }, sweepMs, nowMs);
    this.hosted = new HostedFrameworks(context, this.offerManager);
    this.offerEvents = new OfferEvents(this.offerManager, context.agentGate);
    this.launches = new Launches(context, limits.offers, this.offerManager);
    this.maintenance = new MaintenanceLoop(context, (agentId) => {
      this.offerManager.dropFilters(agentId);
      this.offerManager.withdrawAgent(agentId);
    });
    this.health = new HealthLoop(context, limits.maxShareOut);
    const agreedLimits = new AgreedLimits(context, limits.tree);
    this.pausedByAlarm = [
      agreedLimits,
      this.health,
      this.liveness,
      this.failover,
      this.sweeps,
      this.collector,
      this.serverList,
      this.maintenance,
    ];
    this.loops = [
      time,
      this.liveness,
      this.failover,
      this.sweeps,
      this.collector,
      this.serverList,
      agreedLimits,
      new SoftQuotas(context, limits.softQuotas),
      this.offerManager,
      this.launches,
      this.maintenance,
      this.health,
      checkpoints,
    ];
  }

  /** Installs the handlers for the calls that other masters forward to the leader. Call it only once. */
  serveCalls(): void {
    const { replica } = this.context;
    replica.handleCalls(CALL_METHODS.accept, (_from, body, reply) => {
      this.evaluate(reply, () => this.launches.accept(decodeAcceptCall(body), reply));
    });
    replica.handleCalls(CALL_METHODS.decline, (_from, body, reply) => {
      this.evaluate(reply, () => this.launches.decline(decodeDeclineCall(body), reply));
    });
    replica.handleCalls(CALL_METHODS.explain, (_from, body, reply) => {
      this.evaluate(reply, () =>
        answerExplanation(this.context, this.offerManager, this.explanations, body, reply),
      );
    });
    replica.handleCalls(CALL_METHODS.offers, (_from, _body, reply) => {
      const { revision } = replica.stateMachine;
      this.evaluate(reply, () =>
        reply({ ok: true, revision, body: encodeOfferPush({ revision, offers: this.offers() }) }),
      );
    });
    replica.handleCalls(CALL_METHODS.transfer, (_from, body, reply) => answerTransfer(replica, body, reply));
    replica.handleCalls(CALL_METHODS.silentAgents, (_from, _body, reply) => {
      this.evaluate(reply, () => reply(answerSilentAgents(replica, this.liveness)));
    });
    replica.handleCalls(CALL_METHODS.agentSilence, (_from, body, reply) => {
      this.evaluate(reply, () => {
        const silentMs = this.liveness.silenceMsOf(utf8Decode(body) as AgentId);
        reply({ ok: true, revision: replica.stateMachine.revision, body: utf8Encode(String(silentMs)) });
      });
    });
  }

  get requests(): RequestService {
    return this.offerManager.requests;
  }

  /** Returns the outstanding offers. The list is empty unless this master leads. */
  offers(): PendingOffer[] {
    return this.offerManager.outstanding();
  }

  hoarders(): Hoarder[] {
    return this.offerManager.hoarders();
  }

  leadership(view: LeadershipView): void {
    const term = view.kind === 'leading' ? view.term : null;
    if (term === this.term) return;
    if (this.term !== null) this.stop();
    this.term = term;
    if (term === null) return;
    this.context.logger.info({ term }, 'this master is the leader');
    for (const loop of this.loops) loop.start(term);
    this.isPaused = false;
    this.review();
  }

  stop(): void {
    if (this.term === null) return;
    this.term = null;
    for (const loop of this.loops.toReversed()) loop.stop();
  }

  applied(events: readonly StateEvent[]): void {
    this.maintenance.applied(events);
    if (this.term === null) return;
    this.liveness.applied(events);
    this.failover.applied(events);
    this.sweeps.applied(events);
    this.health.applied(events);
    this.offerEvents.applied(events);
    if (events.some((event) => event.kind === 'alarm-raised' || event.kind === 'alarm-cleared'))
      this.review();
  }

  report(from: MemberId, body: Uint8Array, tooLate: (session: string) => void): void {
    this.liveness.report(from, body, tooLate);
  }

  memberUp(member: MemberId): void {
    this.offerManager.memberUp(member);
  }

  memberDown(member: MemberId): void {
    this.offerManager.memberDown(member);
  }

  /** Pauses the loops when an alarm is raised, and restarts them when it is cleared. */
  private review(): void {
    const { term } = this;
    const isPaused = this.context.replica.stateMachine.alarm !== null;
    if (term === null || isPaused === this.isPaused) return;
    this.isPaused = isPaused;
    if (isPaused) {
      this.context.logger.error(
        { alarm: this.context.replica.stateMachine.alarm },
        'an alarm is active: writes are refused',
      );
      for (const loop of this.pausedByAlarm.toReversed()) loop.stop();
      this.offerManager.suspend();
    } else {
      this.context.logger.info({}, 'the alarm is cleared');
      for (const loop of this.pausedByAlarm) loop.start(term);
      this.offerManager.resume();
    }
  }

  private expire(nowMs: number): void {
    this.liveness.tick(nowMs);
    this.failover.tick(nowMs);
    this.offerManager.tick(nowMs);
    this.launches.forgetKnown();
  }

  private evaluate(reply: Reply, run: () => void): void {
    try {
      if (this.term === null) {
        reply({
          ok: false,
          code: 'NOT_LEADER',
          message: 'this master is no longer the leader',
          unknown: false,
        });
      } else run();
    } catch (error) {
      const { code, message } = faultOf(error);
      reply({ ok: false, code, message, unknown: false });
    }
  }
}

/**
 * Converts an error into a refusal if the call was malformed, or needs a newer release. Any other error is a bug, and
 * is rethrown.
 */
function faultOf(error: unknown): Refusal {
  if (error instanceof MalformedError) return { code: 'MALFORMED', message: error.message };
  if (error instanceof UnknownCommandError) return { code: 'UNSUPPORTED', message: error.message };
  throw error;
}
