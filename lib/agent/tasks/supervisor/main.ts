import path from 'node:path';
import process from 'node:process';
import { TepuiError } from '../../../base/primitives/index.js';
import { lifelineFd } from '../../common/lifeline.js';
import { agentDirectory } from '../../common/names.js';
import { SUPERVISOR_MAIN } from '../../common/programs.js';
import { EXIT_BROKEN, EXIT_IN_USE } from './exit-codes.js';
import { lineLogger } from './line-logger.js';
import { runSupervisor } from './run-supervisor.js';
import { spawnTask } from './spawn.js';

/** The entry point of the task supervisor: `node main.js DIRECTORY`, started by the agent in that directory. */
const directory = agentDirectory(process.argv[2] ?? process.cwd());
const lifeline = lifelineFd(process.env);
const logger = lineLogger();
process.umask(0o022);
// The standby shell repeats these arguments, perhaps under a later release that has no forwarding file.
process.argv[1] = SUPERVISOR_MAIN;

try {
  await runSupervisor({
    directory: { ...directory, supervisorSocket: path.relative(directory.root, directory.supervisorSocket) },
    ...(lifeline === undefined ? {} : { lifelineFd: lifeline }),
    logger,
    spawn: spawnTask,
  });
} catch (error) {
  logger.error({ error: String(error) }, 'the task supervisor cannot start');
  process.exit(error instanceof TepuiError && error.code === 'FOLDER_IN_USE' ? EXIT_IN_USE : EXIT_BROKEN);
}
