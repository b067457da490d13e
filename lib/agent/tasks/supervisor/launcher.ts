import { spawn } from 'node:child_process';
import fs from 'node:fs';
import { LIFELINE_VARIABLE } from '../../common/lifeline.js';
import type { AgentDirectory } from '../../common/names.js';
import { FORMER_SUPERVISOR_MAIN } from '../../compat/supervisor-names.js';

export interface LauncherOptions {
  readonly directory: AgentDirectory;
  /** The lifeline's descriptor, so that the supervisor also notices when the agent's parent has gone. */
  readonly lifelineFd?: number;
  /** The supervisor's program. Tests replace it with one that dies at a chosen moment. */
  readonly mainFile?: string;
}

/** Starts a task supervisor process. `onExit` is called if it exits while this agent is running. */
export type LaunchSupervisor = (onExit: (code: number | null, signal: string | null) => void) => void;

/**
 * The supervisor needs about 10 KiB per task; the limit only keeps a defect from exhausting the host's memory. A small
 * young generation keeps the process itself small. `--no-opt` gains nothing, but agents of 0.6.0 and the packages'
 * before-install.sh take a supervisor without it for one of 0.1.0, and refuse it.
 */
const NODE_FLAGS = ['--max-old-space-size=128', '--max-semi-space-size=1', '--no-opt'];

/** Returns a function that starts the supervisor in its own session, so that it outlives the agent and its terminal. */
export function supervisorLauncher(options: LauncherOptions): LaunchSupervisor {
  const main = options.mainFile ?? FORMER_SUPERVISOR_MAIN;
  const { directory, lifelineFd } = options;
  return (onExit) => {
    const output = fs.openSync(directory.supervisorOutput, 'a', 0o600);
    try {
      const child = spawn(process.execPath, [...NODE_FLAGS, main, directory.root], {
        cwd: directory.root,
        detached: true,
        env: supervisorEnvironment(lifelineFd),
        stdio: ['ignore', output, output, lifelineFd ?? 'ignore'],
      });
      child.once('exit', onExit);
      child.once('error', () => onExit(null, null));
      child.unref();
    } finally {
      fs.closeSync(output);
    }
  };
}

function supervisorEnvironment(lifelineFd: number | undefined): Record<string, string> {
  return {
    PATH: process.env['PATH'] ?? '/usr/local/bin:/usr/bin:/bin',
    UV_THREADPOOL_SIZE: '2',
    ...(lifelineFd === undefined ? {} : { [LIFELINE_VARIABLE]: '3' }),
  };
}
