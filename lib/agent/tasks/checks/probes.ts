import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import type { mesos } from '../../../protocol/wire/index.js';
import type { ProcessCommand } from '../supervisor/port.js';
import type { InnerCommand } from '../isolation/types.js';
import { identityOf, thisPlatform, type ProcessIdentity } from '../../common/platform/index.js';
import { killDescendants } from '../processes/descendants.js';
import { captureOutput, readBody } from './output.js';

/** The time from SIGTERM to SIGKILL for a check command that takes too long. */
const KILL_AFTER_MS = 1000;
const REDIRECTS = 10;
/** The environment variable that gets a new value in each run of a check command, to find the command's descendants. */
const RUN_VARIABLE = 'TEPUI_CHECK_ID';

/** The task that a probe checks. */
export interface CheckTarget {
  /** The task's address if it has a network of its own; otherwise null. */
  readonly address: string | null;
  /** Returns the task's TEPUI_HOST_IP, if that is an address of this host. */
  hostAddress(): string | undefined;
  /** Whether this port of the host is among the task's resources. */
  holdsPort(port: number): boolean;
  /** What to spawn so that `command` runs inside the task's container. */
  inside(command: ProcessCommand): InnerCommand;
}

export interface CheckProbeResult {
  /** The exit code or the HTTP status. Null if the command was ended by a signal or could not start, or no response came. */
  readonly code: number | null;
  readonly output: string;
}

export async function probeCommand(
  target: CheckTarget,
  info: mesos.CommandInfo,
  signal: AbortSignal,
): Promise<CheckProbeResult> {
  const capture = captureOutput();
  const code = await runCommand(target, info, signal, capture.fd).catch((error: unknown) => {
    capture.close();
    throw error;
  });
  return { code, output: capture.close() };
}

async function runCommand(
  target: CheckTarget,
  info: mesos.CommandInfo,
  signal: AbortSignal,
  outputFd: number,
): Promise<number | null> {
  const { shell = true, value = '', arguments: args = [] } = info;
  const runId = randomUUID();
  const variables = [...(info.environment?.variables ?? []), { name: RUN_VARIABLE, value: runId }];
  const command = target.inside({
    file: shell ? '/bin/sh' : value,
    argv: shell ? ['sh', '-c', value] : args.length > 0 ? args : [value],
    env: Object.fromEntries(variables.map((one) => [one.name, one.value ?? ''])),
  });
  const { file, argv, env } = command;
  return new Promise((resolve) => {
    const child = spawn(file, argv.slice(1), {
      argv0: argv[0] ?? file,
      env,
      stdio: ['ignore', outputFd, outputFd],
      detached: true,
    });
    let timer: NodeJS.Timeout | undefined;
    let leader: ProcessIdentity | undefined;
    const onExit = child.pid === undefined ? undefined : command.follow(child.pid);
    const abort = (): void => {
      if (child.pid !== undefined) leader = identityOf(thisPlatform(), child.pid);
      // An OCI runtime passes SIGTERM on to the command; SIGKILL would end only the runtime.
      signalGroup(child.pid, 'SIGTERM');
      timer = setTimeout(() => signalGroup(child.pid, 'SIGKILL'), KILL_AFTER_MS).unref();
    };
    const finish = (code: number | null): void => {
      signal.removeEventListener('abort', abort);
      clearTimeout(timer);
      signalGroup(child.pid, 'SIGKILL');
      onExit?.();
      if (leader !== undefined) killDescendants(leader, `${RUN_VARIABLE}=${runId}`);
      resolve(signal.aborted ? null : code);
    };
    signal.addEventListener('abort', abort);
    child.once('error', () => finish(null)).once('exit', finish);
  });
}

function signalGroup(pid: number | undefined, name: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(-pid, name);
  } catch {
    // The process group has already exited.
  }
}

export function probeTcp(host: string, port: number, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ host, port, signal });
    socket.once('error', () => resolve(false));
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
  });
}

/**
 * Sends a GET. The output is the body of an error response, if `mayRead` allows that. Redirects are followed only to
 * the same origin, since a task must not make the agent call other addresses.
 */
export async function probeHttp(
  first: URL,
  signal: AbortSignal,
  mayRead?: () => boolean,
): Promise<CheckProbeResult> {
  let url = first;
  for (let left = REDIRECTS; ; left--) {
    const response = await get(url, signal);
    const { statusCode = null, headers: { location } = {} } = response ?? {};
    if (response !== null && response.statusCode! >= 400 && mayRead?.() === true)
      return { code: statusCode, output: await readBody(response) };
    response?.destroy();
    const answer = { code: statusCode, output: '' };
    const redirects = statusCode !== null && statusCode >= 300 && statusCode < 400 && location !== undefined;
    if (!redirects || left === 0 || !URL.canParse(location, url.href)) return answer;
    url = new URL(location, url);
    if (url.origin !== first.origin) return answer;
  }
}

function get(url: URL, signal: AbortSignal): Promise<http.IncomingMessage | null> {
  return new Promise((resolve) => {
    // Like Mesos, do not verify the certificate: it names the task's service, not the address that the agent calls.
    const options = { agent: false, signal, rejectUnauthorized: false } as const;
    const request = (url.protocol === 'https:' ? https : http).get(url, options, resolve);
    request.on('error', () => resolve(null));
  });
}
