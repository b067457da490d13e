// What one run of a check or a health check yields.
import { isIPv6 } from 'node:net';
import type { mesos } from '../../wire/index.js';
import { probeCommand, probeHttp, probeTcp, type ProbeTarget } from './probes.js';

/** The status of a check that has no result: it has not run yet, timed out, or could not be made. */
export function emptyStatus({ type }: mesos.CheckInfo): mesos.CheckStatusInfo {
  if (type === 'HTTP') return { type, http: {} };
  return type === 'TCP' ? { type, tcp: {} } : { type: 'COMMAND', command: {} };
}

export async function checkStatus(
  check: mesos.CheckInfo,
  target: ProbeTarget,
  signal: AbortSignal,
  scheme: 'http' | 'https',
): Promise<mesos.CheckStatusInfo> {
  const { type, command, http, tcp } = check;
  if (type === 'COMMAND' && command !== undefined) {
    const code = await probeCommand(target, command.command, signal);
    if (code !== null) return { type, command: { exit_code: code } };
  } else if (type === 'HTTP' && http !== undefined) {
    const code = await httpStatus(target, { ...http, scheme }, signal);
    if (code !== null) return { type, http: { status_code: code } };
  } else if (type === 'TCP' && tcp !== undefined) {
    const succeeded = await acceptsTcp(target, tcp, signal);
    if (!signal.aborted) return { type, tcp: { succeeded } };
  }
  return emptyStatus(check);
}

/** Why the task is not healthy, or null if it is. */
export async function healthFault(
  check: mesos.HealthCheck,
  target: ProbeTarget,
  signal: AbortSignal,
): Promise<string | null> {
  const fault = await probeHealth(check, target, signal);
  return fault !== null && signal.aborted ? 'it timed out' : fault;
}

async function probeHealth(
  { type, command, http, tcp }: mesos.HealthCheck,
  target: ProbeTarget,
  signal: AbortSignal,
): Promise<string | null> {
  if (type === 'HTTP' && http !== undefined) {
    const code = await httpStatus(target, http, signal);
    if (code === null) return `port ${http.port} gave no HTTP response`;
    return code >= 200 && code < 400 ? null : `the response has status ${code}`;
  }
  if (type === 'TCP' && tcp !== undefined)
    return (await acceptsTcp(target, tcp, signal)) ? null : `port ${tcp.port} refused the connection`;
  const code = await probeCommand(target, command ?? {}, signal);
  if (code === null) return 'its command was killed or could not start';
  return code === 0 ? null : `its command exited with status ${code}`;
}

type HttpCheck = NonNullable<mesos.HealthCheck['http']>;

/** In the host's network, a task may listen on loopback, or only on the address that it was given. */
function* hostsOf(target: ProbeTarget, protocol: string = 'IPv4'): Generator<string> {
  const first = target.address ?? (protocol === 'IPv6' ? '::1' : '127.0.0.1');
  yield first;
  const given = target.address === null ? target.hostAddress() : undefined;
  if (given !== undefined && given !== first) yield given;
}

async function acceptsTcp(
  target: ProbeTarget,
  { port, protocol }: NonNullable<mesos.HealthCheck['tcp']>,
  signal: AbortSignal,
): Promise<boolean> {
  for (const host of hostsOf(target, protocol)) {
    if (await probeTcp(host, port, signal)) return true;
    if (signal.aborted) break;
  }
  return false;
}

async function httpStatus(
  target: ProbeTarget,
  check: HttpCheck,
  signal: AbortSignal,
): Promise<number | null> {
  for (const host of hostsOf(target, check.protocol)) {
    const code = await probeHttp(urlOf(host, check), signal);
    if (code !== null || signal.aborted) return code;
  }
  return null;
}

function urlOf(host: string, { scheme, port, path = '' }: HttpCheck): URL {
  const origin = `${scheme === 'https' ? 'https' : 'http'}://${isIPv6(host) ? `[${host}]` : host}:${port}`;
  // The slash ends the authority, whatever the path begins with.
  return new URL(`${origin}/${path.replace(/^\//, '')}`);
}
