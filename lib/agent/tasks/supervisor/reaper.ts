import type { ChildProcess } from 'node:child_process';
import { libc } from '../../common/platform/libc.js';
import { signalName } from '../../common/platform/signal-names.js';

/** Called when a child exits. Exactly one of the arguments is not null. */
type OnExit = (exitCode: number | null, signal: string | null) => void;

const WNOHANG = 1;
const children = new Map<number, OnExit>();
const status = new Int32Array(1);

/** Calls `onExit` when a child that Node does not wait for exits. Call it in the same event loop turn as the spawn. */
export function reap(pid: number, onExit: OnExit): void {
  if (!process.listeners('SIGCHLD').includes(collect)) {
    process.on('SIGCHLD', collect);
    setImmediate(collect);
  }
  children.set(pid, onExit);
}

/** Keeps Node from collecting the child's exit, since it reports a death by a real-time signal as exit code 0. */
export function disown(child: ChildProcess): void {
  // libuv waits only for children whose handle is open. Node has no public way to close it.
  (child as unknown as { _handle: { close(): void } })._handle.close();
}

function collect(): void {
  for (const [pid, onExit] of children) {
    if (libc('waitpid', pid, status, WNOHANG) === 0) continue;
    children.delete(pid);
    onExit(...splitWaitStatus(status[0]!));
  }
}

export function splitWaitStatus(waitStatus: number): Parameters<OnExit> {
  const signal = waitStatus & 0x7f;
  return signal === 0 ? [(waitStatus >> 8) & 0xff, null] : [null, signalName(signal)];
}
