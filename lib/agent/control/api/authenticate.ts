import { timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Executor } from '../../tasks/executors/executor.js';
import type { Platform } from '../../common/platform/index.js';
import { HttpRefusal } from './exchange.js';

/** For each socket and executor, whether the executor holds the client's end. Cached, since finding out takes milliseconds. */
const verdicts: WeakMap<Socket, WeakMap<Executor, boolean>> = new WeakMap();

/**
 * Whether a request comes from this executor. It either carries the executor's token or, since many executor libraries
 * never send one, comes on a connection that one of the executor's own processes holds.
 */
export function isFromExecutor(executor: Executor, request: IncomingMessage, platform: Platform): boolean {
  const token = bearerToken(request);
  if (token !== undefined) return sameToken(token, executor.record.token);
  if (executor.pid === null) return false;
  const { socket } = request;
  const known = verdicts.get(socket) ?? new WeakMap<Executor, boolean>();
  const verdict = known.get(executor) ?? platform.ownerOfOtherEnd([executor.pid], socket) !== undefined;
  verdicts.set(socket, known.set(executor, verdict));
  return verdict;
}

export function executorWithToken(
  executors: readonly Executor[],
  request: IncomingMessage,
): Executor | undefined {
  const token = bearerToken(request);
  return token === undefined ? undefined : executors.find(({ record }) => sameToken(token, record.token));
}

/** Returns the refusal for a request that does not come from the executor that it names. */
export function wrongExecutorRefusal(request: IncomingMessage): HttpRefusal {
  if (bearerToken(request) !== undefined) {
    return new HttpRefusal(403, 'The token is not that of the executor named in the call');
  }
  return new HttpRefusal(
    401,
    'The connection does not come from a process of the executor named in the call. ' +
      "Send the header 'Authorization: Bearer' with the value of MESOS_EXECUTOR_AUTHENTICATION_TOKEN.",
    { 'WWW-Authenticate': 'Bearer realm="mesos-agent-executor"' },
  );
}

function bearerToken({ headers }: IncomingMessage): string | undefined {
  return /^Bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1];
}

function sameToken(given: string, expected: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(expected)];
  return a.length === b.length && timingSafeEqual(a, b);
}
