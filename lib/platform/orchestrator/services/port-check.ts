// Gives an instance without a check of its own a readiness check that waits until it listens on a routed port.
import {
  DEFAULT_DEADLINE,
  writesSharedVolume,
  writtenShares,
  type ServiceSpec,
} from '../../../workloads/spec/index.js';
import type { EngineAgent } from '../engine/world.js';
import { isActive, type Pass, type ServiceMember } from './pass.js';
import type { Instance, ServiceStatusRecord, VersionRecord } from './records.js';
import type { Rollout } from './rollout.js';

/** A closed port appears in the service's notes only after this long, since most programs listen by then. */
const QUIET_MS = 10_000;
/**
 * How many seconds an update may leave the service down: `factor` times the time that the last deployed version took to start, and
 * at least `least`. `unknownStart` is assumed if that time was not measured.
 */
const DOWNTIME = { least: 60, factor: 3, unknownStart: 60 } as const;

export function routedPorts({ ports }: ServiceSpec): string[] {
  return ports
    .filter(({ protocol }) => protocol === 'tcp')
    .filter((one) => one.lb !== undefined || (one.hostPort !== undefined && one.containerPort !== undefined))
    .map(({ name }) => name);
}

/**
 * Returns the TCP ports without a route, for the agent to check for loopback-only listeners.
 * None if the agent itself is on loopback.
 */
export function unroutedPorts(spec: ServiceSpec, agent: Pick<EngineAgent, 'ip'>): string[] {
  if (/^(?:127\.|::1$)/.test(agent.ip)) return [];
  const routed = routedPorts(spec);
  return spec.ports.flatMap(({ name, protocol }) =>
    protocol === 'tcp' && !routed.includes(name) ? name : [],
  );
}

export function checksPorts(spec: ServiceSpec): boolean {
  const hasOwnCheck = (spec.ready ?? spec.health ?? spec.imageCheck?.command) !== undefined;
  // Skip the check if other services join this one's network: they may be the ones that listen, and they start after it.
  const isJoined = (spec.networkUsers ?? []).length > 0;
  return !hasOwnCheck && !isJoined;
}

/**
 * Returns the port check of a new instance, if it gets one. Images often leave published
 * ports unused, so one open port is enough, but a new version must also listen wherever the
 * working version does. A version that ran well without the check stays without it.
 */
export function portCheckFor(rollout: Rollout, { spec, hash }: VersionRecord): Instance['portCheck'] {
  const { stable, listening } = rollout.status;
  const ports = routedPorts(spec);
  if (ports.length === 0 || !checksPorts(spec)) return undefined;
  if (hash === stable?.hash || rollout.ranWell(hash))
    return listening?.hash === hash ? { ports, required: [] } : undefined;
  const required = listening?.hash === stable?.hash ? (listening?.ports ?? []) : [];
  return { ports, required: required.filter((name) => ports.includes(name)) };
}

/** Returns the routed ports on which the task must not listen only on loopback. None for a version that has already run well. */
export function unprovenPorts(rollout: Rollout, { spec, hash }: VersionRecord): string[] {
  return hash === rollout.status.stable?.hash || rollout.ranWell(hash) ? [] : routedPorts(spec);
}

function openPortsOf({ tasks, instance }: ServiceMember): readonly string[] | undefined {
  return tasks.find(({ id }) => id === instance.taskIds[0])?.openPorts;
}

/**
 * Returns the ports on which the deployed version listens. The status keeps them, since an
 * update may stop all old instances first.
 */
export function listeningPorts(
  { members }: Pass,
  { stable, listening, deployment }: ServiceStatusRecord,
): ServiceStatusRecord['listening'] {
  // Keep the old value during an update, so that the ports required of the new version do not grow as old instances leave.
  if (stable?.hash !== deployment.hash) return listening;
  const passing = members.filter((one) => one.passing && one.instance.hash === stable.hash);
  const [first, ...others] = passing.map(openPortsOf).filter((ports) => ports !== undefined);
  if (first === undefined) return listening;
  const startMs = passing.reduce(
    (most, { instance: { launchedMs, readyMs = launchedMs } }) => Math.max(most, readyMs - launchedMs),
    0,
  );
  return {
    hash: stable.hash,
    ports: first.filter((name) => others.every((one) => one.includes(name))),
    startSeconds: Math.ceil(startMs / 1000),
  };
}

/** Returns a reason to fail an update before its deadline: it has stopped the working version, and a new instance does not listen. */
export function closedPortsFault(rollout: Rollout): string | null {
  const { pass, spec, desired, status } = rollout;
  const { stable, listening, deployment } = status;
  if (stable === null || rollout.ranWell(desired.hash) || spec.update.deadline !== DEFAULT_DEADLINE)
    return null;
  // Do not fail early if an instance passes its checks, or if a rollback could interrupt a migration of the service's data.
  const hasData = spec.stateful || writesSharedVolume(spec) || writtenShares(spec).length > 0;
  if ((hasData && spec.update.autoRollback) || pass.members.some((one) => one.passing)) return null;
  const start = listening?.hash === stable.hash ? listening.startSeconds : DOWNTIME.unknownStart;
  const seconds = Math.max(DOWNTIME.least, DOWNTIME.factor * start);
  const isOverdue = (member: ServiceMember): boolean => {
    const { portCheck, checks, launchedMs, readyMs } = member.instance;
    if (portCheck === undefined || readyMs !== undefined || member.phase !== 'running') return false;
    // Keep waiting until the image's HEALTHCHECK passes, since the program may still be starting.
    if (checks[0]!.health && member.tasks[0]?.healthy !== true) return false;
    const sinceMs = Math.max(launchedMs, deployment.pulledMs ?? 0);
    return rollout.isCurrent(member) && pass.isHeardFrom(member) && pass.hasLasted(sinceMs, seconds * 1000);
  };
  return pass.members.some(isOverdue) ? `the service has been down for ${seconds} s` : null;
}

/** Adds a note that names the ports which the first waiting instance has not opened. */
export function noteClosedPorts({ pass, spec }: Rollout): void {
  for (const member of pass.members) {
    const { portCheck, launchedMs } = member.instance;
    if (portCheck === undefined || !isActive(member) || member.phase !== 'running') continue;
    if (member.tasks[0]?.checkPassed === true || !pass.hasAged(launchedMs, QUIET_MS)) continue;
    const closed = portCheck.required.filter((name) => openPortsOf(member)?.includes(name) !== true);
    const shown = (closed.length > 0 ? closed : portCheck.ports)
      .slice(0, 5)
      .map((name) => spec.ports.find((one) => one.name === name)?.containerPort ?? name)
      .join(closed.length > 0 ? ' and ' : ' or ');
    pass.notes.push(
      `an instance does not listen on port ${shown}. If it never will, correct or remove the port, or give the service a health check`,
    );
    return;
  }
}
