import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { RankRequest } from './channel.js';
import { LAUNCHED_MARK } from './launched.js';

/** The task's values of these variables could break Node, so the launcher's script renames them with `HIDDEN_PREFIX`. */
export const HIDDEN_VARIABLES = ['NODE_OPTIONS', 'LD_PRELOAD'] as const;
export const HIDDEN_PREFIX = 'TEPUI_MPI_HIDDEN_';

/** Where each rank makes private directories, and the variables that name them. Two ranks on one host would otherwise collide. */
const PRIVATE_DIRECTORIES = [
  { parent: tmpdir(), variables: ['OMPI_MCA_orte_tmpdir_base', 'PRTE_MCA_prte_tmpdir_base'] },
  {
    parent: '/dev/shm',
    variables: ['btl_vader', 'btl_sm', 'osc_sm', 'osc_rdma'].map(
      (one) => `OMPI_MCA_${one}_backing_directory`,
    ),
  },
];

/**
 * Open MPI starts a program in the directory of `mpirun`, or in HOME if that directory is missing. Without an image,
 * each rank's sandbox has a different path. So the daemon gets the right directory as its HOME, and this script
 * restores HOME for the program.
 */
export const EXEC_SCRIPT = `#!/bin/sh
[ "$(pwd -P)" != "$TEPUI_MPI_CALLER_DIRECTORY" ] || cd "$TEPUI_MPI_DIRECTORY" || exit
HOME=$TEPUI_MPI_HOME exec "$@"
`;

/** Chooses the working directory and the environment in which this rank runs the commands that rank 0 sends. */
export class Workplace {
  private readonly env: NodeJS.ProcessEnv = { ...process.env, ...LAUNCHED_MARK };
  private readonly directories: string[] = [];

  constructor() {
    for (const name of HIDDEN_VARIABLES) {
      this.env[name] = this.env[HIDDEN_PREFIX + name] || undefined;
      this.env[HIDDEN_PREFIX + name] = undefined;
    }
    for (const { parent, variables } of PRIVATE_DIRECTORIES) {
      try {
        const directory = fs.mkdtempSync(path.join(parent, 'tepui-mpi-'));
        this.directories.push(directory);
        for (const name of variables) this.env[name] ??= directory;
      } catch {
        // Open MPI cannot write to `parent` either, and chooses another directory itself.
      }
    }
  }

  /**
   * Replaces rank 0's launcher path with this rank's. Open MPI passes that path to its daemon, which exits if the file
   * is missing.
   */
  commandFor({ command, launcher }: RankRequest): string {
    return launcher === '' ? command : command.split(launcher).join(this.env['TEPUI_MPI_LAUNCHER']);
  }

  /**
   * Returns the command's directory and environment. A directory in rank 0's sandbox maps to the same one in this
   * rank's sandbox.
   */
  settingFor({ command, directory, sandbox }: RankRequest): { cwd: string; env: NodeJS.ProcessEnv } {
    const { env } = this;
    const relative = path.relative(sandbox, directory);
    const wanted = relative.split('/')[0] === '..' ? directory : path.join(env['MESOS_SANDBOX']!, relative);
    const cwd = fs.existsSync(wanted) ? wanted : process.cwd();
    if (cwd === directory || !/\b[op]rted\b/.test(command)) return { cwd, env };
    const script = path.join(path.dirname(env['TEPUI_MPI_LAUNCHER']!), 'exec');
    return {
      cwd,
      env: {
        OMPI_MCA_orte_fork_agent: script,
        PRTE_MCA_odls_base_exec_agent: script,
        ...env,
        HOME: cwd,
        TEPUI_MPI_HOME: env['HOME'],
        TEPUI_MPI_DIRECTORY: cwd,
        TEPUI_MPI_CALLER_DIRECTORY: directory,
      },
    };
  }

  remove(): void {
    for (const directory of this.directories) fs.rmSync(directory, { recursive: true, force: true });
  }
}
