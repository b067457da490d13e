import { FULL_ACCESS, type Access } from '../../../protocol/auth/index.js';
import { TepuiError, type TurnBudget } from '../../../base/primitives/index.js';
import type { LeadershipView } from '../../../consensus/replica/index.js';
import { destroyVolumes, reserve } from '../../../base/resources/index.js';
import type { PlainCommand, StateEvent } from '../../../consensus/state/index.js';
import type { PeerHello } from '../../../consensus/transport/index.js';
import { mesosVersion, type Lazy, type master, type mesos } from '../../../protocol/wire/index.js';
import { withRecordedOwners } from '../access/owner-records.js';
import { proposeCommand, withRevocation, type MasterContext } from '../context.js';
import { maintenanceSchedule, maintenanceStatus } from '../maintenance/index.js';
import { CALL_METHODS } from '../numbers.js';
import { decodeOfferPush } from '../offers/push-codec.js';
import type { PendingOffer } from '../offers/types.js';
import { masterInfoOf } from '../scheduler/master-info.js';
import { OPERATOR_ACTIONS } from './actions.js';
import * as answers from './answers.js';
import { authorizeCommands, checkChange } from './authorize.js';
import { ChangeRecord } from './change-record.js';
import { OperatorView } from './cluster-view.js';
import { operatorCommands, type OperatorChangeCall } from './commands.js';
import { EventCounters, callMetrics, metricsOf } from './metrics.js';
import { Subscriptions } from './subscriptions.js';
import type { MesosOperator, ProcessSettings, OperatorSubscribeOptions } from './types.js';
import { Verbosity } from './verbosity.js';

type Response = Lazy<master.Response>;

/**
 * The maximum number of attempts at a change that fails with BAD_VERSION because a concurrent change was committed
 * first.
 */
const ATTEMPTS = 10;

/**
 * Implements Mesos's operator API on every master. It catches up with the leader before it reads the state, and
 * validates each change before it proposes the change.
 */
export class OperatorService implements MesosOperator {
  readonly changes: ChangeRecord;
  private readonly context: MasterContext;
  private readonly settings: ProcessSettings;
  /** Returns this master's outstanding offers. The list is empty unless this master leads. */
  private readonly ownOffers: () => readonly PendingOffer[];
  private readonly subscriptions: Subscriptions;
  private readonly verbosity: Verbosity;
  private readonly counters: EventCounters = new EventCounters();
  private startedMs = 0;
  private readonly receivedCalls: ReadonlyMap<string, number>;
  private elected: { readonly term: number; readonly atMs: number } | null = null;

  constructor(
    context: MasterContext,
    settings: ProcessSettings,
    ownOffers: () => readonly PendingOffer[],
    receivedCalls: ReadonlyMap<string, number>,
    budget: TurnBudget,
  ) {
    this.receivedCalls = receivedCalls;
    this.context = context;
    this.settings = settings;
    this.ownOffers = ownOffers;
    this.changes = new ChangeRecord(context.replica);
    this.verbosity = new Verbosity(context.timers, settings.setVerbose);
    this.subscriptions = new Subscriptions(context, budget, this.changes, {
      current: (access) => this.cluster(access),
      local: (access) => this.view([], access),
    });
  }

  start(): void {
    this.startedMs = this.context.clock.wallMs();
    this.changes.start();
  }

  stop(): void {
    this.changes.stop();
    this.verbosity.reset();
  }

  applied(events: readonly StateEvent[]): void {
    this.counters.applied(events, this.context.replica.stateMachine);
  }

  leadership({ kind, term }: LeadershipView): void {
    if (kind !== 'none' && this.elected?.term !== term)
      this.elected = { term, atMs: this.context.clock.wallMs() };
  }

  subscribe(options: OperatorSubscribeOptions): AsyncGenerator<Lazy<master.Event>, void> {
    return this.subscriptions.subscribe(options);
  }

  async cluster(access: Access): Promise<OperatorView> {
    await this.catchUp();
    return this.view(await this.leaderOffers(), access);
  }

  async call(call: master.Call, access: Access, extended: boolean = false): Promise<Response | null> {
    const { type } = call;
    if (type !== 'UNKNOWN') access.check(OPERATOR_ACTIONS[type]);
    switch (type) {
      case 'GET_HEALTH':
        return { type, get_health: { healthy: true } };
      case 'GET_VERSION': {
        const version = mesosVersion(this.context.replica.status().self.release);
        return { type, get_version: { version_info: version } };
      }
      case 'GET_FLAGS': {
        const flags = Object.entries(this.settings.flags).map(([name, value]) => ({ name, value }));
        return { type, get_flags: { flags } };
      }
      case 'GET_METRICS':
        return {
          type,
          get_metrics: { metrics: metricsOf(this.view(this.ownOffers(), FULL_ACCESS), this.ownMetrics()) },
        };
      case 'GET_LOGGING_LEVEL':
        return { type, get_logging_level: { level: this.verbosity.level } };
      case 'SET_LOGGING_LEVEL':
        this.verbosity.set(call.set_logging_level);
        return null;
      case 'GET_MASTER':
        return { type, get_master: getMaster(await this.withoutOffers(access)) };
      case 'GET_STATE':
        return { type, get_state: answers.getState(await this.cluster(access)) };
      case 'GET_AGENTS': {
        const list = extended ? answers.getAllAgents : answers.getAgents;
        return { type, get_agents: list(await this.cluster(access)) };
      }
      case 'GET_FRAMEWORKS':
        return { type, get_frameworks: answers.getFrameworks(await this.cluster(access)) };
      case 'GET_ROLES':
        return { type, get_roles: answers.getRoles(await this.cluster(access)) };
      case 'GET_TASKS':
        return { type, get_tasks: answers.getTasks(await this.withoutOffers(access)) };
      case 'GET_EXECUTORS':
        return { type, get_executors: answers.getExecutors(await this.withoutOffers(access)) };
      case 'GET_OPERATIONS':
        return { type, get_operations: answers.getOperations(await this.withoutOffers(access)) };
      case 'GET_WEIGHTS':
        return {
          type,
          get_weights: { weight_infos: answers.weightInfos(await this.withoutOffers(access)) },
        };
      case 'GET_QUOTA':
        return { type, get_quota: { status: answers.quotaStatus(await this.withoutOffers(access)) } };
      case 'GET_MAINTENANCE_SCHEDULE':
        return {
          type,
          get_maintenance_schedule: {
            schedule: maintenanceSchedule((await this.withoutOffers(access)).stateMachine),
          },
        };
      case 'GET_MAINTENANCE_STATUS':
        return {
          type,
          get_maintenance_status: {
            status: maintenanceStatus((await this.withoutOffers(access)).stateMachine),
          },
        };
      case 'LIST_FILES':
      case 'READ_FILE':
        throw new TepuiError(
          'UNSUPPORTED',
          `${type}: a master serves no files; its log is log.jsonl in its data directory`,
        );
      case 'SUBSCRIBE':
        throw new TepuiError('INVALID_ARGUMENT', 'SUBSCRIBE opens a stream; send it as a streaming call');
      case 'UNKNOWN':
        throw new TepuiError('UNSUPPORTED', 'the type of the call is UNKNOWN to this release');
      default:
        await this.change(call, access);
        return null;
    }
  }

  private async change(call: OperatorChangeCall, access: Access): Promise<void> {
    const { replica } = this.context;
    for (let attempt = 1; ; attempt++) {
      await this.catchUp();
      checkChange(replica.stateMachine, access, call);
      const given = operatorCommands(replica.stateMachine, call, this.context.isMovedByFramework).flatMap(
        (one) => withRevocation(this.context, one),
      );
      const commands = await withRecordedOwners(replica, () =>
        authorizeCommands(replica, access, call, given),
      );
      if (call.type === 'DESTROY_VOLUMES')
        this.context.checkDestroy?.(destroyVolumes(call.destroy_volumes.volumes).consumed);
      if (call.type === 'RESERVE_RESOURCES') {
        const { resources, source } = call.reserve_resources;
        // As in Mesos, an operator may exceed a quota limit if that operator is allowed to raise the limit.
        this.context.checkReserve?.(reserve(resources, source), (role) =>
          access.allows('role.update', { role }),
        );
      }
      const errors = await Promise.all(commands.map((one) => this.commit(one)));
      const error = errors.find((one) => one !== null);
      if (error === undefined) return;
      if (error.code === 'BAD_VERSION' && attempt < ATTEMPTS) continue;
      if (!errors.includes(null)) throw error;
      throw new TepuiError('OUTCOME_UNKNOWN', `${call.type} was applied only in part: ${error.message}`);
    }
  }

  private commit(command: PlainCommand): Promise<TepuiError | null> {
    return new Promise((resolve) =>
      proposeCommand(this.context, command, (outcome) => {
        if (outcome.kind === 'unknown') resolve(new TepuiError('OUTCOME_UNKNOWN', outcome.message));
        else if (outcome.kind === 'refused') resolve(new TepuiError(outcome.code, outcome.message));
        else resolve(outcome.result.ok ? null : new TepuiError(outcome.result.code, outcome.result.message));
      }),
    );
  }

  private catchUp(): Promise<void> {
    return new Promise((resolve, reject) =>
      this.context.replica.read((refusal) =>
        refusal === null ? resolve() : reject(new TepuiError(refusal.code, refusal.message)),
      ),
    );
  }

  private async withoutOffers(access: Access): Promise<OperatorView> {
    await this.catchUp();
    return this.view([], access);
  }

  /**
   * Fetches the leader's outstanding offers. If the leader does not answer, the result is empty, since its offers end
   * with its term anyway.
   */
  private leaderOffers(): Promise<readonly PendingOffer[]> {
    const { replica } = this.context;
    if (replica.leadership().kind === 'leading') return Promise.resolve(this.ownOffers());
    return new Promise((resolve) =>
      replica.callLeader(CALL_METHODS.offers, new Uint8Array(0), (reply) =>
        resolve(reply.ok ? decodeOfferPush(reply.body, replica.memberId).offers : []),
      ),
    );
  }

  private view(offers: readonly PendingOffer[], access: Access): OperatorView {
    const { replica, domain } = this.context;
    const { self, leader, members } = replica.status();
    const hello = leader === self.memberId ? self : members.find(({ id }) => id === leader)?.hello;
    const master = {
      self: masterInfo(self, domain),
      leader: hello ? masterInfo(hello, hello === self ? domain : undefined) : null,
      startedMs: this.startedMs,
      electedMs: this.elected?.atMs ?? null,
      release: self.release,
      flags: access.allows('config.read') ? this.settings.flags : {},
    };
    return new OperatorView(replica, master, offers, access);
  }

  private ownMetrics(): [string, number][] {
    const { replica, clock } = this.context;
    const { role, group, trouble } = replica.status();
    return [
      ['master/elected', role === 'leader' ? 1 : 0],
      ['master/uptime_secs', (clock.wallMs() - this.startedMs) / 1000],
      ['master/operator_event_stream_subscribers', this.subscriptions.count],
      ['registrar/log/ensemble_size', group?.voters.length ?? 0],
      ['registrar/log/recovered', trouble === null ? 1 : 0],
      ...this.counters.counts,
      ...callMetrics(this.receivedCalls),
      ...(this.settings.metrics?.() ?? []),
    ];
  }
}

function masterInfo(hello: PeerHello, domain: mesos.DomainInfo | undefined): mesos.MasterInfo {
  return {
    ...masterInfoOf(hello, true),
    ...(domain && { domain }),
    capabilities: [{ type: 'AGENT_UPDATE' }, { type: 'AGENT_DRAINING' }],
  };
}

/**
 * Builds the response to GET_MASTER, which describes the leader if one is known. Mesos redirects this call to the
 * leader, so clients use it to find the leader.
 */
function getMaster({ master }: OperatorView): master.ResponseGetMaster {
  return {
    master_info: master.leader ?? master.self,
    start_time: master.startedMs / 1000,
    ...(master.electedMs === null ? {} : { elected_time: master.electedMs / 1000 }),
  };
}
