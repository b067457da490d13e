// What one run of a check or a health check yields.
import { isIPv6 } from 'node:net';
import type { mesos } from '../../../protocol/wire/index.js';
import { probeCommand, probeHttp, probeTcp, type CheckProbeResult, type CheckTarget } from './probes.js';

const TIMED_OUT = 'it timed out';

/** The status of a check that has no result: it has not run yet, timed out, or could not be made. */
export function emptyStatus(type: mesos.CheckInfo['type']): mesos.CheckStatusInfo {
  if (type === 'HTTP') return { type, http: {} };
  return type === 'TCP' ? { type, tcp: {} } : { type: 'COMMAND', command: {} };
}

export interface CheckFailure {
  /** Why the check failed. It appears in status messages, so it must not contain the task's output. */
  readonly reason: string;
  readonly output: string;
}

export interface TaskCheckResult {
  readonly status: mesos.CheckStatusInfo;
  /** Null if the check passed. */
  readonly failure: CheckFailure | null;
}

export function runCheck(
  { type, command, http, tcp }: mesos.CheckInfo,
  target: CheckTarget,
  signal: AbortSignal,
  scheme: 'http' | 'https',
): Promise<TaskCheckResult> {
  if (type === 'HTTP' && http !== undefined) return checkHttp({ ...http, scheme }, target, signal);
  if (type === 'TCP' && tcp !== undefined) return checkTcp(tcp, target, signal);
  return checkCommand(command?.command ?? {}, target, signal);
}

export function runHealthCheck(
  { type, command, http, tcp }: mesos.HealthCheck,
  target: CheckTarget,
  signal: AbortSignal,
): Promise<TaskCheckResult> {
  if (type === 'HTTP' && http !== undefined) return checkHttp(http, target, signal);
  if (type === 'TCP' && tcp !== undefined) return checkTcp(tcp, target, signal);
  return checkCommand(command ?? {}, target, signal);
}

async function checkCommand(
  command: mesos.CommandInfo,
  target: CheckTarget,
  signal: AbortSignal,
): Promise<TaskCheckResult> {
  const { code, output } = await probeCommand(target, command, signal);
  if (code === null)
    return unanswered(
      'COMMAND',
      signal.aborted ? TIMED_OUT : 'its command was killed or could not start',
      output,
    );
  return {
    status: { type: 'COMMAND', command: { exit_code: code } },
    failure: code === 0 ? null : { reason: `its command exited with status ${code}`, output },
  };
}

async function checkHttp(
  check: HttpCheck,
  target: CheckTarget,
  signal: AbortSignal,
): Promise<TaskCheckResult> {
  const { code, output } = await askHttp(target, check, signal);
  if (code === null)
    return unanswered('HTTP', signal.aborted ? TIMED_OUT : `port ${check.port} gave no HTTP response`);
  return {
    status: { type: 'HTTP', http: { status_code: code } },
    failure: code >= 200 && code < 400 ? null : { reason: `the response has status ${code}`, output },
  };
}

async function checkTcp(check: TcpCheck, target: CheckTarget, signal: AbortSignal): Promise<TaskCheckResult> {
  const succeeded = await acceptsTcp(target, check, signal);
  if (!succeeded && signal.aborted) return unanswered('TCP', TIMED_OUT);
  return {
    status: { type: 'TCP', tcp: { succeeded } },
    failure: succeeded ? null : { reason: `port ${check.port} refused the connection`, output: '' },
  };
}

export function unanswered(type: mesos.CheckInfo['type'], reason: string, output = ''): TaskCheckResult {
  return { status: emptyStatus(type), failure: { reason, output } };
}

type TcpCheck = NonNullable<mesos.HealthCheck['tcp']>;
type HttpCheck = NonNullable<mesos.HealthCheck['http']>;

/** Yields the addresses to probe. In the host's network, a task may listen on loopback, or only on its given address. */
function* hostsOf(target: CheckTarget, protocol: string = 'IPv4'): Generator<string> {
  const first = target.address ?? (protocol === 'IPv6' ? '::1' : '127.0.0.1');
  yield first;
  const given = target.address === null ? target.hostAddress() : undefined;
  if (given !== undefined && given !== first) yield given;
}

export async function acceptsTcp(
  target: CheckTarget,
  { port, protocol }: TcpCheck,
  signal: AbortSignal,
): Promise<boolean> {
  for (const host of hostsOf(target, protocol)) {
    if (await probeTcp(host, port, signal)) return true;
    if (signal.aborted) break;
  }
  return false;
}

async function askHttp(
  target: CheckTarget,
  check: HttpCheck,
  signal: AbortSignal,
): Promise<CheckProbeResult> {
  // A check can name any port of the host. Read the body only from the task's own ports, to hide other programs' responses.
  const isOwn = (): boolean => target.address !== null || target.holdsPort(check.port);
  for (const host of hostsOf(target, check.protocol)) {
    const answer = await probeHttp(urlOf(host, check), signal, isOwn);
    if (answer.code !== null || signal.aborted) return answer;
  }
  return { code: null, output: '' };
}

function urlOf(host: string, { scheme, port, path = '' }: HttpCheck): URL {
  const origin = `${scheme === 'https' ? 'https' : 'http'}://${isIPv6(host) ? `[${host}]` : host}:${port}`;
  // Always put a slash after the port, so that a path such as `@other` cannot change the URL's host.
  return new URL(`${origin}/${path.replace(/^\//, '')}`);
}
