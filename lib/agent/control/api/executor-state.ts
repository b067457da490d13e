// Serves `/state` to executors. Some read it at start-up without credentials, and exit if it is refused.
import type { IncomingMessage } from 'node:http';
import type { CallContext } from '../calls/context.js';
import { executorSubject, isSameSubject, taskSubject } from '../calls/subjects.js';
import type { Executor } from '../../tasks/executors/executor.js';
import { runKey } from '../../common/types.js';
import { isOnThisHost } from './address.js';
import type { ExecutorApiContext } from './executor-api.js';
import { stateJson } from './legacy.js';

/** How long a request waits for the task supervisor to report the processes of executors that are starting. */
const START_REPORT_MS = 5000;

/** For a request without credentials, finds the executor whose processes hold the client's end of the connection. */
export async function executorOnConnection(
  { socket, headers }: IncomingMessage,
  { executors, platform }: ExecutorApiContext,
): Promise<Executor | undefined> {
  if (headers.authorization !== undefined || !isOnThisHost(socket)) return undefined;
  const deadline = AbortSignal.timeout(START_REPORT_MS);
  for (let candidates = executors.allLive(); ;) {
    const pids = candidates.flatMap(({ pid }) => pid ?? []);
    const owner = pids.length === 0 ? undefined : platform.ownerOfOtherEnd(pids, socket);
    if (owner !== undefined) return candidates.find(({ pid }) => pid === owner);
    candidates = candidates.filter(({ pid, record }) => pid === null && record.exit === null);
    if (candidates.length === 0 || deadline.aborted) return undefined;
    await anySettled(candidates, deadline);
  }
}

function anySettled(executors: readonly Executor[], signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      for (const cancel of cancels) cancel();
      signal.removeEventListener('abort', done);
      resolve();
    };
    const cancels = executors.map((executor) => executor.whenSettled(done));
    signal.addEventListener('abort', done);
  });
}

/** Returns `/state` with only this executor run and its tasks, which reveals no more than the executor API does. */
export function executorStateJson(calls: CallContext, { ref, record }: Executor): object {
  const own = [...calls.model.tasks.values()].flatMap(({ task }) =>
    task.executor !== undefined && runKey(task.executor.run) === runKey(ref) ? taskSubject(task) : [],
  );
  own.push(executorSubject(ref));
  const sees: CallContext['sees'] = (subject) => own.some((one) => isSameSubject(one, subject));
  return stateJson({ ...calls, sees }, record.containerId);
}
