import { hostname } from 'node:os';
import type { Command } from 'commander';
import { TepuiError, pathFault } from '../../../base/primitives/index.js';
import { Tree } from '../../../client/index.js';
import { addClientFlags, type ClientFlags, type CommandRunner, type Context } from '../context.js';
import { durationFlag } from '../durations.js';
import { acquire } from '../lock/acquire.js';
import { INHERITANCE_VARIABLE, parseInheritance, signalNames } from '../lock/inheritance.js';
import { runLocked } from '../lock/run-locked.js';
import { ENDING_SIGNALS, SignalRelay, signalExitCode } from '../lock/signals.js';
import { asAction } from '../verb.js';
import { withOperator } from './with-operator.js';

/** The masters may grant a longer timeout than was asked for. A shorter one would leave too little time to stop. */
const [SHORTEST_SESSION_MS, LONGEST_SESSION_MS] = [1000, 86_400_000];

interface LockFlags extends ClientFlags {
  readonly wait?: string | false;
  readonly value?: string;
  readonly sessionTimeout?: string;
}

export function addLock(program: Command, run: CommandRunner): void {
  addClientFlags(
    program
      .command('lock')
      .description(
        'Run a command on this host while holding a lock of the cluster, and exit with its exit code. The command gets TEPUI_LOCK_TOKEN and TEPUI_LOCK_CONTENDER. If the lock is lost, the command is stopped, and the exit code is 125',
      ),
  )
    .argument('<path>', 'the znode of the lock, which need not exist')
    .argument('<command...>', 'the program and its arguments, after --; they are not passed to a shell')
    .option('--wait <duration>', 'exit with 124 if the lock is not free after this long (default: no limit)')
    .option('--no-wait', 'exit with 124 if the lock is not free at once')
    .option('--value <text>', "what others see of this contender (default: the host's name and the pid)")
    .option(
      '--session-timeout <duration>',
      'how long the lock outlasts a crash; a quarter of it passes between SIGTERM and SIGKILL (default: 20s)',
    )
    .action(asAction(run, lock));
}

function lock(context: Context<LockFlags>, lockPath: string, command: string[]): Promise<number> {
  const { io, flags } = context;
  if (context.json) throw new TepuiError('USAGE', "lock has no --json: it prints the command's own output");
  const fault = pathFault(lockPath);
  if (fault !== null)
    throw new TepuiError('USAGE', `${JSON.stringify(lockPath)} is no znode's path: ${fault}`);
  const waitMs =
    flags.wait === undefined ? undefined : durationFlag('--wait', flags.wait === false ? '0' : flags.wait);
  const sessionTimeoutMs = sessionTimeoutOf(flags);
  const value = flags.value ?? `${hostname()}, pid ${process.pid}`;
  return withOperator(context, async () => {
    const { connection, timeoutMs: callTimeoutMs } = context;
    const tree = new Tree({ ...connection, callTimeoutMs, sessionTimeoutMs }, io.ports(connection));
    const interruption = new AbortController();
    const { signal } = interruption;
    const signals = new SignalRelay();
    signals.listener = (name) => ENDING_SIGNALS.includes(name) && interruption.abort(name);
    const { ignoredSignals, descriptors } = parseInheritance(io.env[INHERITANCE_VARIABLE]);
    signals.start(signalNames(ignoredSignals));
    try {
      const grant = await acquire(io, tree, { lockPath, value, waitMs, signal });
      const { env } = io;
      return await runLocked({
        lockPath,
        grant,
        command,
        env,
        descriptors,
        sessionTimeoutMs,
        signals,
        interrupted: signal,
      });
    } catch (error) {
      if (signal.aborted) return signalExitCode(signal.reason as NodeJS.Signals);
      throw error;
    } finally {
      signals.listener = () => {};
      // This ends the znode session, and so deletes the contender.
      await tree.close();
      signals.stop();
    }
  });
}

function sessionTimeoutOf({ sessionTimeout = '20s' }: LockFlags): number {
  const ms = durationFlag('--session-timeout', sessionTimeout);
  if (ms >= SHORTEST_SESSION_MS && ms <= LONGEST_SESSION_MS) return ms;
  throw new TepuiError('USAGE', `--session-timeout must be between 1s and 24h, not "${sessionTimeout}"`);
}
