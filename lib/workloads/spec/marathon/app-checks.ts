/** Translates a Marathon app's health and readiness checks to keys of a spec. */
import type { App } from './app-schema.js';
import { timingOf, type MarathonNotes } from './common.js';

interface Port {
  readonly name: string;
  readonly hostPort: number | undefined;
  readonly containerPort?: number | undefined;
}

function healthOf(
  check: App['healthChecks'][number],
  i: number,
  ports: readonly Port[],
  { refuse, warn }: MarathonNotes,
): object {
  const type = check.protocol.replace('MESOS_', '').toLowerCase();
  const common = { ...timingOf(check), type };
  if (check.ipProtocol === 'IPv6')
    refuse(['healthChecks', i, 'ipProtocol'], 'IPv6 is not supported: checks connect over IPv4');
  if (check.ignoreHttp1xx === true)
    warn(['healthChecks', i, 'ignoreHttp1xx'], 'has no effect: a check always waits for the final response');
  if (type === 'command') return { ...common, command: check.command?.value };
  const path = type === 'tcp' ? undefined : check.path?.replace(/^\/?/, '/');
  if (check.port === undefined) {
    const port = ports[check.portIndex ?? 0]?.name;
    if (port === undefined) refuse(['healthChecks', i, 'portIndex'], "must name one of the app's ports");
    return { ...common, path, port };
  }
  // Marathon's own checks come from outside, and so may name a host port. Mesos's checks run inside the container.
  const isFromOutside = !check.protocol.startsWith('MESOS_');
  const port =
    ports.find((one) => (one.containerPort ?? one.hostPort) === check.port) ??
    ports.find((one) => isFromOutside && one.hostPort === check.port);
  return { ...common, path, ...(port === undefined ? { portNumber: check.port } : { port: port.name }) };
}

function readinessOf([check]: App['readinessChecks'], { warn }: MarathonNotes): object | undefined {
  if (check?.preserveLastResponse === true)
    warn(['readinessChecks', 0, 'preserveLastResponse'], 'has no effect: no response is kept');
  return (
    check && {
      type: check.protocol.toLowerCase(),
      path: check.path,
      port: check.portName,
      interval: check.intervalSeconds,
      timeout: check.timeoutSeconds,
      statuses: check.httpStatusCodesForReady,
    }
  );
}

export function checksOf(app: App, ports: readonly Port[], notes: MarathonNotes): object {
  if (app.healthChecks.filter(({ protocol }) => protocol.startsWith('MESOS_')).length > 1)
    notes.refuse(
      ['healthChecks'],
      'may have only one of MESOS_HTTP, MESOS_HTTPS and MESOS_TCP, as in Marathon',
    );
  const [health, ...extraHealth] = app.healthChecks.map((check, i) => healthOf(check, i, ports, notes));
  return { health, extraHealth, ready: readinessOf(app.readinessChecks, notes) };
}
