import {
  FULL_ACCESS,
  REBOOT_LOCK_HOLDER_PREFIX,
  describeLockHolder,
  namesLockHolder,
  type Access,
} from '../../protocol/auth/index.js';
import { TepuiError, shellWord, type AgentId } from '../../base/primitives/index.js';
import { LeaderTimer, type MasterContext } from '../../cluster/master/index.js';
import type { Caller, Handlers } from '../../protocol/net/index.js';
import { isJobWithoutRetries } from '../orchestrator/forecast/index.js';
import type { OrchestratorView } from '../orchestrator/index.js';
import { currentState } from '../../consensus/replica/index.js';
import { agentName } from '../../consensus/state/index.js';
import { required, type RebootsMethods, type api } from '../../protocol/wire/index.js';
import { formatNames } from '../../workloads/display/index.js';
import { readLock, releaseLock, writeLock, writeReboot, type HostLock } from './lock.js';
import {
  describeDowntime,
  describeLongGraces,
  rebootBlockers,
  recoveryGaps,
  servicesAwaitingHost,
  takeBaseline,
  type ClusterCondition,
} from './rules.js';

/**
 * Returns the name in an agent's certificate, or null if it has none. Throws if the certificate is revoked, or is not
 * an agent's.
 */
export type CertifyAgent = (certificate: NonNullable<Caller['certificate']>) => string | null;

/** What the decision about a reboot needs to know of the cluster. */
export interface RebootSurvey {
  /** Reads the state of all masters, agents, services and volumes. Needs a leader. */
  condition(): Promise<ClusterCondition>;
  /** Forecasts what the shutdown of an agent's host would do to the work that the caller may see. */
  forecastShutdown(agentId: string, caller: Caller): Promise<api.WhatIfReply>;
}

interface Parts extends Pick<MasterContext, 'replica' | 'timers' | 'logger'> {
  readonly orchestrator: OrchestratorView;
}

const CHECK_MS = 2000;
const GAPS_SHOWN = 5;
const LONGEST_ID = 255;
const RACES: readonly string[] = ['NODE_EXISTS', 'NO_NODE', 'BAD_VERSION'];
const OVERTAKEN: api.BeginRebootReply = { blockers: ['another host was first'], downtime: [] };

/**
 * Grants one host at a time its turn to reboot, and ends the turn once the host has recovered. The masters do this, so a
 * host needs no right to read the cluster, and no process that outlives its reboot.
 */
export class RebootTurns {
  private readonly source: Parts;
  private readonly survey: RebootSurvey;
  private recoveredZxid: number | null = null;

  constructor(source: Parts, survey: RebootSurvey) {
    this.source = source;
    this.survey = survey;
  }

  /** Starts the leader's loop that releases the lock once the rebooted host has recovered. Returns a function that stops it. */
  start(): () => void {
    const timer = new LeaderTimer(this.source, () => this.endRecoveredTurn());
    return timer.start(() => timer.every(CHECK_MS));
  }

  handlers(certify: CertifyAgent): Handlers<RebootsMethods> {
    const { replica } = this.source;
    return {
      beginReboot: async (request, caller) => {
        const host = required(request.host, 'host');
        const access = await this.authorize(host, caller, certify);
        if (request.take_over_from !== '') checkMayDrain(caller.access);
        return this.begin(host, request, caller, access).catch((error: unknown) => {
          if (error instanceof TepuiError && RACES.includes(error.code)) return OVERTAKEN;
          throw error;
        });
      },
      cancelReboot: async (host, caller) => {
        const access = await this.authorize(host, caller, certify);
        access.check('agent.drain', { id: `cancel ${this.holderName(host)}` });
        const lock = readLock(replica.stateMachine);
        const cancelled =
          lock?.holder === this.holderName(host) &&
          lock.reboot?.host.boot_id === host.boot_id &&
          !lock.reboot.isRepeated;
        if (cancelled) await releaseLock(replica, lock);
        return { cancelled };
      },
    };
  }

  /**
   * Checks that the caller may reboot the host, and resolves with the rights for the forecast. The host's own agent
   * gets full access, since it knows the names of everything that runs there.
   */
  private async authorize(
    host: api.RebootingHost,
    { access, certificate }: Caller,
    certify: CertifyAgent,
  ): Promise<Access> {
    const { replica } = this.source;
    if (
      host.boot_id === '' ||
      [host.boot_id, host.master, host.agent_id].some((id) => id.length > LONGEST_ID)
    )
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `boot_id is required, and an id has at most ${LONGEST_ID} characters`,
      );
    await currentState(replica);
    if (
      certificate !== null &&
      host.master === '' &&
      access.allows('agent.register') &&
      !access.allows('agent.drain')
    ) {
      const name = certify(certificate);
      if (name === null || name === this.findAgentName(host)) return FULL_ACCESS;
    }
    checkMayDrain(access);
    if (!access.allowsAll('service.read'))
      throw new TepuiError(
        'PERMISSION_DENIED',
        'a reboot needs service.read on all services, as the policy operator has',
      );
    return access;
  }

  private async begin(
    host: api.RebootingHost,
    request: api.BeginRebootRequest,
    caller: Caller,
    access: Access,
  ): Promise<api.BeginRebootReply> {
    const { replica } = this.source;
    const holder = this.holderName(host);
    const seen = readLock(replica.stateMachine);
    if (seen !== null && seen.holder !== holder && !namesLockHolder(request.take_over_from, seen.holder)) {
      const gaps = caller.access.allowsAll('service.read') ? await this.findGaps(seen) : [];
      return { blockers: [describeLockHolder(seen.holder), ...gaps.slice(0, GAPS_SHOWN)], downtime: [] };
    }
    // Check the blockers before taking the lock, since the host that this one waits for may need the lock.
    const cluster = await this.survey.condition();
    const blockers = rebootBlockers(cluster, host);
    if (blockers.length > 0) return { blockers, downtime: [] };
    const forecast =
      this.findAgentName(host) === null
        ? null
        : await this.survey.forecastShutdown(host.agent_id, { ...caller, access });
    const effects = forecast?.hosts[0]?.effects ?? [];
    this.checkReturnsToService(host, servicesAwaitingHost(effects));
    const failingJobs = effects.flatMap(({ code, subject }) =>
      code === 'job' && isJobWithoutRetries(this.source.orchestrator.world(), subject) ? subject : [],
    );
    const reply = {
      blockers: request.awaits_jobs
        ? failingJobs.map((name) => `job ${name} runs on this host, and has no \`retries\``)
        : [],
      downtime: [
        ...describeDowntime(cluster, host, effects, failingJobs),
        ...describeLongGraces(cluster, host, request.shutdown_timeout_ms),
      ],
    };
    if (request.dry_run || reply.blockers.length > 0) return reply;
    if (readLock(replica.stateMachine)?.zxid !== seen?.zxid) return OVERTAKEN;
    access.check('agent.drain', { id: holder });
    await writeLock(replica, seen, holder);
    await currentState(replica);
    const lock = readLock(replica.stateMachine);
    if (lock?.holder !== holder) return OVERTAKEN;
    const earlier = seen?.holder === holder ? seen.reboot : null;
    const isRepeated = earlier !== null && (earlier.isRepeated || earlier.host.boot_id !== host.boot_id);
    await writeReboot(replica, lock, {
      host,
      before: isRepeated ? earlier.before : takeBaseline(cluster, host),
      isRepeated,
    });
    this.source.logger.info({ holder, downtime: reply.downtime }, 'a host has its turn to reboot');
    return reply;
  }

  private checkReturnsToService(host: api.RebootingHost, services: readonly string[]): void {
    const agent = this.source.replica.stateMachine.agents.get(host.agent_id as AgentId);
    if (agent === null || agent.mode.kind === 'active' || services.length === 0) return;
    throw new TepuiError(
      'HOST_BLOCKED',
      `this host's agent is ${agent.mode.kind}, so its instances of ${formatNames(services)} would not start again after a reboot: run \`tepui agents reactivate ${shellWord(agentName(agent))}\` first`,
    );
  }

  /** Returns the name under which the host holds the lock. Throws unless the cluster has the host's master or agent. */
  private holderName(host: api.RebootingHost): string {
    if (this.source.replica.status().members.some(({ id }) => id === host.master))
      return `${REBOOT_LOCK_HOLDER_PREFIX}master:${host.master}`;
    const name = this.findAgentName(host);
    if (name !== null) return `${REBOOT_LOCK_HOLDER_PREFIX}agent:${name}`;
    throw new TepuiError(
      'HOST_BLOCKED',
      'the cluster has no master or agent of this host: reboot it with `systemctl reboot`',
    );
  }

  private findAgentName({ agent_id: id }: api.RebootingHost): string | null {
    const agent = this.source.replica.stateMachine.agents.get(id as AgentId);
    return agent === null || agent.status.kind === 'removed' ? null : agentName(agent);
  }

  private async endRecoveredTurn(): Promise<void> {
    const { replica, logger } = this.source;
    try {
      const lock = readLock(replica.stateMachine);
      const earlierZxid = this.recoveredZxid;
      this.recoveredZxid = lock !== null && (await this.hasRecovered(lock)) ? lock.zxid : null;
      // Require two good checks in a row, because an agent registers a moment before its tasks' states and its services'
      // counts follow.
      if (lock === null || this.recoveredZxid === null || this.recoveredZxid !== earlierZxid) return;
      await releaseLock(replica, lock);
      logger.info({ holder: lock.holder }, 'a host has finished its reboot');
    } catch (error) {
      logger.warn({ err: error }, 'cannot check whether a host has finished its reboot');
    }
  }

  private async hasRecovered(lock: HostLock): Promise<boolean> {
    return lock.reboot !== null && (await this.findGaps(lock)).length === 0;
  }

  private async findGaps({ reboot }: HostLock): Promise<string[]> {
    return reboot === null ? [] : recoveryGaps(await this.survey.condition(), reboot.host, reboot.before);
  }
}

/** Throws unless the caller may drain agents. A success is not audited, since a waiting host asks every second. */
function checkMayDrain(access: Access): void {
  if (!access.allows('agent.drain')) access.check('agent.drain');
}
