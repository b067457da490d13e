import {
  hasReplicas,
  writesSharedVolume,
  writtenShares,
  type ServiceSpec,
} from '../../../workloads/spec/index.js';
import { locateShared, volumeOwners } from '../volumes/core/lookup.js';
import { absentCount } from './absent.js';
import { constraintTest } from './constraints.js';
import { EarlyPull } from './early-pull.js';
import { exposedTo } from './exposure.js';
import type { Inputs } from './inputs.js';
import { isActive, isDeferred, type ServiceMember, type Pass } from './pass.js';
import { PinGate } from './pins.js';
import { isHeld, type DesiredService, type ServiceStatusRecord, type VersionRecord } from './records.js';
import type { Retries } from './retries.js';
import { locateNetwork, networkOwners } from './shared-network.js';
import { ranWell } from './verdicts.js';

/** The drain delay of an instance that had traffic but must stop at once. A delay of 0 would mark it as having had none. */
const LEAST_DRAIN_SECONDS = 0.001;

/** The targets and budgets of one step of a service: how many instances of which version may run, and how many may stop. */
export class Rollout {
  readonly pass: Pass;
  readonly desired: DesiredService;
  readonly spec: ServiceSpec;
  readonly status: ServiceStatusRecord;
  readonly count: number;
  /** The last deployed version, if it must supply instances while the current one is held back or awaits promotion. Else null. */
  readonly fallback: VersionRecord | null;
  /** How many instances of the current version may run. */
  readonly quota: number;
  /** Whether the new version needs a promotion before it takes over, as with canaries or blue/green. */
  readonly gated: boolean;
  /** How many missing instances the deployment does not wait for, because their agents are lost and they fit nowhere else. */
  readonly absent: number;
  readonly retries: Retries;
  readonly inputs: Inputs;
  /** Why no instance of the current version can start, apart from `dependsOn`. Null if one can. */
  readonly obstacle: string | null;
  /** Whether instances with outdated lookups or secrets are replaced like an old version's. True only between deployments. */
  private readonly replacesStale: boolean;
  readonly pins: PinGate;
  readonly pull: EarlyPull;

  constructor(
    pass: Pass,
    desired: DesiredService,
    status: ServiceStatusRecord,
    retries: Retries,
    inputs: Inputs,
  ) {
    const { spec, hash, cause, promoted } = desired;
    const { deployment, stable, count, idle } = status;
    const { strategy, canaries } = spec.update;
    this.pass = pass;
    this.desired = desired;
    this.spec = spec;
    this.status = status;
    this.count = count;
    this.retries = retries;
    this.inputs = inputs;
    this.obstacle = count > 0 && !isHeld(deployment) ? this.obstacleTo(desired) : null;
    if (this.obstacle !== null) pass.notes.push(this.obstacle);
    this.pins = new PinGate(pass, status);
    this.pull = new EarlyPull(pass, desired, status);
    this.absent = absentCount(pass, spec, status);
    const previous = stable !== null && stable.hash !== hash ? pass.records.version(stable.version) : null;
    const asked = cause === 'apply' || cause === 'restart';
    const holds = strategy === 'canary' ? asked && promoted !== true : idle.includes(hash);
    const hasOld = pass.members.some((one) => isActive(one) && one.instance.hash !== hash);
    const frozen = isHeld(deployment) || this.obstacle !== null || (deployment.state === 'failed' && hasOld);
    this.gated = previous !== null && holds && count > 0;
    this.replacesStale = !frozen && !this.gated && deployment.finishedMs !== 0;
    const mayFillIn = (frozen || this.gated) && !this.mayFindNewerData(previous) && !this.isExposed(previous);
    this.fallback = mayFillIn ? previous : null;
    if (frozen)
      this.quota = Math.min(count, pass.members.filter((one) => isActive(one) && this.isCurrent(one)).length);
    else this.quota = this.gated && strategy === 'canary' ? Math.min(canaries, count) : count;
  }

  /** How many instances must stay available while old ones are replaced. */
  get minHealthy(): number {
    const { minHealthy, minHealthyCount } = this.spec.update;
    const asked = minHealthyCount === 'auto' ? shareOf(minHealthy, this.count) : minHealthyCount;
    return Math.min(asked, this.count - this.absent);
  }

  /** How many instances drains may take down. The default budget of one does not cover a service's only instance. */
  get drainBudget(): number {
    const { maxUnavailable } = this.spec;
    return this.count === 1 && maxUnavailable === 1 && this.minHealthy > 0 ? 0 : maxUnavailable;
  }

  /** How many instances may run beyond the count while old ones are replaced. */
  get maxSurge(): number {
    const { maxSurge, maxSurgeCount } = this.spec.update;
    return maxSurgeCount === 'auto' ? shareOf(maxSurge, this.count) : maxSurgeCount;
  }

  /** Whether `previous` must not start, because a failed later version may have migrated its data and `autoRollback` is off. */
  private mayFindNewerData(previous: VersionRecord | null): boolean {
    if (previous === null || this.spec.update.autoRollback) return false;
    if (!writesSharedVolume(previous.spec) && writtenShares(previous.spec).length === 0) return false;
    return this.pass.records
      .versions()
      .some(({ version, hash }) => version > previous.version && this.status.verdicts?.[hash] === 'failed');
  }

  isExposed(version: VersionRecord | null): boolean {
    return version !== null && exposedTo(this.pass.records.versions(), version).length > 0;
  }

  obstacleTo(version: VersionRecord): string | null {
    const { state, fromZero, message } = this.status.deployment;
    if (state === 'blocked' && fromZero) return message;
    this.pass.watches.push(...networkOwners(version.spec));
    const network = locateNetwork(this.pass.world, version);
    return (
      this.dataObstacle(version) ?? (network !== null && 'obstacle' in network ? network.obstacle : null)
    );
  }

  private dataObstacle(version: VersionRecord): string | null {
    this.pass.watches.push(...volumeOwners(version.spec.sharedVolumes));
    const located = locateShared(this.pass.world, version.spec);
    const ofInputs = this.inputs.obstacle(version);
    if (ofInputs !== null || located === null) return ofInputs;
    if ('obstacle' in located) return located.obstacle;
    const agent = this.pass.world.agent(located.agentId);
    if (agent === null || constraintTest(version.spec)(agent)) return null;
    // Report the constraints as an obstacle, or an instance that writes to the volume would stop for a successor that cannot start.
    this.pass.watches.push('agents');
    return `its volumes are on ${agent.hostname}, which its constraints rule out; change them, or run \`tepui volumes move\``;
  }

  isCurrent(member: ServiceMember): boolean {
    return member.instance.hash === this.desired.hash && !(this.replacesStale && this.inputs.isStale(member));
  }

  ranWell(hash: string): boolean {
    return ranWell(this.status.verdicts?.[hash]);
  }

  /** Whether the instance is not stopping, its agent is heard, and it has passed its checks for long enough. */
  isAvailable(member: ServiceMember): boolean {
    const isSteady = member.instance.steadyMs !== undefined;
    return isSteady && member.passing && isActive(member) && this.pass.isHeardFrom(member);
  }

  /** Whether the instance is available, and gets traffic. */
  isServing(member: ServiceMember): boolean {
    return this.isAvailable(member) && !this.status.idle.includes(member.instance.hash);
  }

  isEvicted({ instance }: ServiceMember): boolean {
    if (instance.yieldsMs !== undefined && hasReplicas(this.spec)) return true;
    return this.pass.world.agent(instance.agentId)?.mode === 'draining' && !isDeferred(instance);
  }

  stop(member: ServiceMember): void {
    // Use the longer of both versions' delays. A new version without `lb` has none by
    // default, but the old instances are still routed to.
    const own = this.isCurrent(member) ? null : this.pass.records.version(member.instance.version);
    const { world, members } = this.pass;
    const isStopping = ({ instance }: ServiceMember): boolean =>
      Boolean(world.agent(instance.agentId)?.shutdown);
    // Skip the drain delay if all ready instances are on hosts that shut down. Clients have nowhere else to go, so the delay would
    // only lengthen the downtime.
    const isUrgent = isStopping(member) && members.every((one) => !one.passing || isStopping(one));
    const delay = Math.max(this.spec.drainDelay, own?.spec.drainDelay ?? 0);
    this.pass.stop(member, isUrgent ? Math.min(delay, LEAST_DRAIN_SECONDS) : delay);
  }

  /**
   * Stops `members` in order, at most `limit` in all. A serving instance uses up one of `allowance`. One that gets traffic but is
   * not available yet costs nothing, but is spared while the allowance is negative. One without traffic needs no allowance. An
   * instance that `mayStop` holds back still counts against both limits.
   */
  stopWithin(
    members: readonly ServiceMember[],
    allowance: number,
    limit = Infinity,
    mayStop?: (member: ServiceMember) => boolean,
  ): void {
    let [left, stopped] = [allowance, 0];
    for (const member of members) {
      const cost = Number(this.isServing(member));
      const getsTraffic =
        (member.passing || this.pass.servesUnheard(member)) &&
        !this.status.idle.includes(member.instance.hash);
      if (stopped >= limit || (getsTraffic && left < cost)) continue;
      if (mayStop?.(member) !== false) this.stop(member);
      left -= cost;
      stopped++;
    }
  }
}

/** Returns `share` of `count`, rounded up but without the error of binary fractions: 0.1 of 30 is 3. */
export function shareOf(share: number, count: number): number {
  return Math.max(0, Math.ceil(share * count - 1e-9));
}
