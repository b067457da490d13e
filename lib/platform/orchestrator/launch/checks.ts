import type { api, mesos } from '../../../protocol/wire/index.js';
import type { ContainerSpec, HealthCheck, ReadinessCheck, Spec } from '../../../workloads/spec/index.js';

const NEVER = 2 ** 31 - 1;

type Periods = Record<'delay_seconds' | 'interval_seconds' | 'timeout_seconds', number>;
export type PortOf = (name: string | undefined) => number;

/** Converts a shell line, or a program with its arguments, to a `CommandInfo`. The first argument is the program's name. */
export function commandOf(command: string | readonly string[]): mesos.CommandInfo {
  if (typeof command === 'string') return { shell: true, value: command };
  return { shell: false, value: command[0]!, arguments: command };
}

/** Returns a container's health and readiness checks. `portOf` gives the number at which the agent reaches a named port. */
export function checksOf(
  { health, ready }: ContainerSpec,
  portOf: PortOf,
): Pick<mesos.TaskInfo, 'health_check' | 'check'> {
  return {
    ...(health && { health_check: healthCheckOf(health, portOf) }),
    ...(ready && { check: readinessCheckOf(ready, portOf) }),
  };
}

/** A readiness check on named ports. At least one of `ports`, and all of `required`, must accept a connection. */
export interface PortCheck {
  readonly ports: readonly string[];
  readonly required: readonly string[];
}

export function portCheckOf({ ports, required }: PortCheck, portOf: PortOf): api.TaskLaunchPortCheck {
  return { ports: ports.map((name) => ({ name, port: portOf(name), required: required.includes(name) })) };
}

/** Returns the Mesos `check` of a task with a port check. The port check takes its interval and timeout from it. */
export function tcpCheckOf({ ports }: PortCheck, portOf: PortOf): mesos.CheckInfo {
  return readinessCheckOf({ type: 'tcp', port: ports[0], delay: 0, interval: 1, timeout: 2 }, portOf);
}

/** Returns the main container's health check for `imageCheck`. The agent fills in missing fields from the image's HEALTHCHECK. */
export function imageCheckOf(spec: Spec): mesos.HealthCheck | undefined {
  if (spec.kind === 'job' || spec.imageCheck === undefined) return undefined;
  const { command, interval, timeout, grace, failures } = spec.imageCheck;
  return {
    type: 'COMMAND',
    // Use `true` if the spec has no command: Mesos requires one, even though the agent runs the image's instead.
    command: commandOf(command ?? 'true'),
    ...(interval !== undefined && { interval_seconds: interval }),
    ...(timeout !== undefined && { timeout_seconds: timeout }),
    ...(grace !== undefined && { grace_period_seconds: grace }),
    ...(failures !== undefined && { consecutive_failures: failures }),
  };
}

function periodsOf({ delay, interval, timeout }: HealthCheck | ReadinessCheck): Periods {
  return { delay_seconds: delay, interval_seconds: interval, timeout_seconds: timeout };
}

export function healthCheckOf(check: HealthCheck, portOf: PortOf): mesos.HealthCheck {
  const { type, command, path = '/', grace, failures } = check;
  const common = {
    ...periodsOf(check),
    grace_period_seconds: grace,
    consecutive_failures: failures === 0 ? NEVER : Math.min(failures, NEVER),
  };
  if (command !== undefined) return { ...common, type: 'COMMAND', command: commandOf(command) };
  const port = check.portNumber ?? portOf(check.port);
  if (type === 'tcp') return { ...common, type: 'TCP', tcp: { port } };
  return { ...common, type: 'HTTP', http: { scheme: type, port, path } };
}

function readinessCheckOf(check: ReadinessCheck, portOf: PortOf): mesos.CheckInfo {
  const { type, command, path = '/' } = check;
  const common = periodsOf(check);
  if (command !== undefined) return { ...common, type: 'COMMAND', command: { command: commandOf(command) } };
  const port = portOf(check.port);
  return type === 'tcp'
    ? { ...common, type: 'TCP', tcp: { port } }
    : { ...common, type: 'HTTP', http: { port, path } };
}
