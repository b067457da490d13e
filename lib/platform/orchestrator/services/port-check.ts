// An instance that has no check of its own is ready only once it listens on a port that clients are sent to.
import { PROTOCOL_OF_PORT_CHECKS } from '../../../protocol/wire/index.js';
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import type { EngineAgent } from '../engine/world.js';
import { isActive, type Pass, type ServiceMember } from './pass.js';
import type { Instance, ServiceStatusRecord, VersionRecord } from './records.js';
import type { Rollout } from './rollout.js';

/** Most programs listen within this time, so nothing is said about them. */
const QUIET_MS = 10_000;

function routedPorts({ ports }: ServiceSpec): string[] {
  return ports
    .filter(({ protocol }) => protocol === 'tcp')
    .filter((one) => one.lb !== undefined || (one.hostPort !== undefined && one.containerPort !== undefined))
    .map(({ name }) => name);
}

/**
 * Images often leave some of their published ports unused, so one open port is enough. But a new version must also
 * listen wherever the working version does. A version that ran well without this check stays without it.
 */
export function portCheckFor(
  rollout: Rollout,
  { spec, hash }: VersionRecord,
  agent: Pick<EngineAgent, 'protocol'>,
): Instance['portCheck'] {
  const { stable, listening } = rollout.status;
  const ports = routedPorts(spec);
  const hasOwnCheck = (spec.ready ?? spec.health ?? spec.imageCheck?.command) !== undefined;
  // The services that join its network may be the ones that listen, and they start after it.
  const isJoined = (spec.networkUsers ?? []).length > 0;
  if (ports.length === 0 || hasOwnCheck || isJoined || (agent.protocol ?? 0) < PROTOCOL_OF_PORT_CHECKS)
    return undefined;
  if (hash === stable?.hash || rollout.ranWell(hash))
    return listening?.hash === hash ? { ports, required: [] } : undefined;
  const required = listening?.hash === stable?.hash ? (listening?.ports ?? []) : [];
  return { ports, required: required.filter((name) => ports.includes(name)) };
}

function openPortsOf({ tasks, instance }: ServiceMember): readonly string[] | undefined {
  return tasks.find(({ id }) => id === instance.taskIds[0])?.openPorts;
}

/** The status keeps these ports, because an update may stop the old instances before it starts a new one. */
export function listeningOf(
  { members }: Pass,
  { stable, listening, deployment }: ServiceStatusRecord,
): ServiceStatusRecord['listening'] {
  // What is asked of a new version must not grow as the old instances leave.
  if (stable?.hash !== deployment.hash) return listening;
  const [first, ...others] = members
    .filter((one) => one.passing && one.instance.hash === stable.hash)
    .map(openPortsOf)
    .filter((ports) => ports !== undefined);
  if (first === undefined) return listening;
  return { hash: stable.hash, ports: first.filter((name) => others.every((one) => one.includes(name))) };
}

/** Notes the ports that the first waiting instance has not opened. */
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
