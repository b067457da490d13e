import { setTimeout as delay } from 'node:timers/promises';
import { TepuiError, type ErrorCode, type Logger } from '../base/primitives/index.js';
import { waitForResticProcesses } from '../workloads/restic/index.js';
import { Agent, REMOVALS_MS, type StopMode } from './agent.js';
import { watchLifeline } from './common/lifeline.js';
import { withConnector, type AgentSetup } from './setup.js';

/** The process exits with 1 if a stop takes longer. If the lifeline has closed, the task supervisor still ends the tasks. */
export const STOP_LIMIT_MS: Readonly<Record<StopMode, number>> = {
  'end-tasks': 4500,
  'leave-tasks': REMOVALS_MS + 4500,
};
const RESTIC_WAIT_MS = 3500;

const EXIT_CODES: Partial<Record<ErrorCode, number>> = {
  FOLDER_IN_USE: 2,
  FOREIGN_CLUSTER: 2,
  HOST_NOT_READY: 2,
  CONFIG: 2,
  PORT_IN_USE: 2,
  NEWER_FORMAT: 2,
  TLS: 2,
};

function exitCodeOf(error: unknown): number {
  return (error instanceof TepuiError ? EXIT_CODES[error.code] : undefined) ?? 6;
}

/**
 * Runs an agent as this process's main program. On SIGTERM, it exits 0 and leaves the tasks running. On SIGINT, or when
 * the lifeline closes, it ends the tasks and exits 0 within 5 s. On SIGUSR2, it hands over for the host's shutdown and
 * exits 0. The errors in `EXIT_CODES` exit 2, and all others 6.
 */
export async function runAgentProcess(options: Omit<AgentSetup, 'onFatal'>): Promise<void> {
  const { logger, lifelineFd } = options;
  process.on('uncaughtException', (error) => die(logger, error));
  try {
    const agent = new Agent({ ...withConnector(options), onFatal: (error) => die(logger, error) });
    process.on('SIGTERM', () => void stop(agent, 'leave-tasks', logger));
    process.on('SIGINT', () => void stop(agent, 'end-tasks', logger));
    if (lifelineFd !== undefined) watchLifeline(lifelineFd, () => void stop(agent, 'end-tasks', logger));
    const started = agent.start();
    process.on('SIGUSR2', () => {
      started
        .then(() => agent.handOver())
        .then(
          () => stop(agent, 'leave-tasks', logger),
          (error: unknown) => die(logger, error),
        );
    });
    await started;
  } catch (error) {
    die(logger, error);
  }
}

async function stop(agent: Agent, mode: StopMode, logger: Logger): Promise<void> {
  setTimeout(() => process.exit(1), STOP_LIMIT_MS[mode]).unref();
  const deadline = delay(RESTIC_WAIT_MS);
  try {
    await agent.stop(mode);
    await Promise.race([waitForResticProcesses(), deadline]);
    process.exit(0);
  } catch (error) {
    die(logger, error);
  }
}

/** Prints the error with its code and remedy, like every `tepui` command, and exits. */
function die(logger: Logger, error: unknown): never {
  const code = error instanceof TepuiError ? error.code : 'INTERNAL';
  logger.error(
    { code, error: error instanceof Error ? (error.stack ?? error.message) : String(error) },
    'the agent is exiting',
  );
  const known = error instanceof TepuiError;
  process.stderr.write(
    known ? `tepui: ${error.message} [${code}]\n  ${error.remedy}\n` : `tepui: ${String(error)}\n`,
  );
  process.exit(exitCodeOf(error));
}
