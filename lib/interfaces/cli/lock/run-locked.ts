import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Grant } from '../../../client/index.js';
import type { CliIo } from '../io.js';
import { listProcesses, type ListedProcess } from './process-table.js';
import { ENDING_SIGNALS, signalExitCode, type SignalRelay } from './signals.js';
import { signalProcess } from './stop-processes.js';
import { Watchdog } from './watchdog.js';

const LAUNCHER = fileURLToPath(new URL('./launcher-main.js', import.meta.url));
/** A terminal sends these to its whole foreground process group. */
const KEYBOARD_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT'];

export interface LockedRun {
  readonly lockPath: string;
  readonly grant: Grant;
  readonly command: readonly string[];
  readonly env: CliIo['env'];
  /** The descriptors that the command inherits. */
  readonly descriptors: readonly number[];
  readonly sessionTimeoutMs: number;
  readonly signals: SignalRelay;
  /** Aborts if a signal ends the run before the command has started. */
  readonly interrupted: AbortSignal;
}

/** Runs the command, and resolves with its exit code. If the lock is lost, stops it and rejects with LOCK_LOST. */
export async function runLocked(run: LockedRun): Promise<number> {
  const { grant, sessionTimeoutMs } = run;
  const self = ownRow();
  // Node can give a child its own process group only together with a new session, which has no terminal.
  const sharedGroup = self !== undefined && self.foreground > 0 ? self.group : null;
  // The SDK gives a session up a third of its timeout before it can expire, and renews it after each sixth.
  const watchdog = await Watchdog.start({
    sharedGroup,
    variable: `TEPUI_LOCK_CONTENDER=${grant.path}`,
    graceMs: sessionTimeoutMs / 4,
    silenceMs: sessionTimeoutMs / 2,
  });
  try {
    run.interrupted.throwIfAborted();
    if (grant.signal.aborted) throw lostError(run, 'not run');
    return await supervise(run, watchdog, sharedGroup);
  } finally {
    await watchdog.dismiss();
  }
}

async function supervise(run: LockedRun, watchdog: Watchdog, sharedGroup: number | null): Promise<number> {
  const { grant, descriptors } = run;
  const stdio = Array.from({ length: Math.max(...descriptors) + 1 }, (_, fd) =>
    descriptors.includes(fd) ? fd : ('ignore' as const),
  );
  const child = spawn(process.execPath, ['--', LAUNCHER, String(stdio.length), ...run.command], {
    detached: sharedGroup === null,
    stdio: [...stdio, watchdog.input],
    env: { ...run.env, TEPUI_LOCK_TOKEN: String(grant.token), TEPUI_LOCK_CONTENDER: grant.path },
  });
  const exited = once(child, 'exit');
  // If the launcher could not be started, this rejects.
  if (child.pid === undefined) await exited;
  const pid = child.pid!;
  let wasAskedToEnd = false;
  run.signals.listener = (name) => {
    wasAskedToEnd ||= ENDING_SIGNALS.includes(name);
    if (!KEYBOARD_SIGNALS.includes(name)) child.kill(name);
    else if (sharedGroup === null) signalProcess(-pid, name);
    else if (ownRow()?.foreground !== sharedGroup) child.kill(name);
  };
  await Promise.race([exited, once(grant.signal, 'abort')]);
  const isLost = grant.signal.aborted;
  // A command that ends by itself may have started a daemon on purpose.
  const leavesWork = isLost || wasAskedToEnd || child.signalCode !== null;
  const wasStopped = await (leavesWork ? watchdog.stop(pid) : watchdog.dismiss());
  // A command that could not be killed must not keep this process alive.
  child.unref();
  if (isLost || wasStopped) throw lostError(run, 'stopped');
  return child.exitCode ?? signalExitCode(child.signalCode!);
}

function lostError({ lockPath, grant: { signal } }: LockedRun, outcome: string): TepuiError {
  const cause = signal.aborted ? (signal.reason as Error).message : 'this process was suspended';
  return new TepuiError(
    'LOCK_LOST',
    `the lock ${lockPath} was lost, so the command was ${outcome}: ${cause}`,
  );
}

function ownRow(): ListedProcess | undefined {
  return listProcesses().find(({ pid }) => pid === process.pid);
}
