import type { Command } from 'commander';
import { addClientFlags, type CommandRunner } from '../context.js';
import { EXIT, describeError, errorJson, exitCodeOf } from '../exit.js';
import type { ApplyFlags } from '../services/apply-flags.js';
import { gitIgnoredOption } from '../upload/flag.js';
import { ABANDON_HELP } from './change-service.js';
import {
  DEFAULT_FILE_HELP,
  REGISTRY_HELP,
  ROLE_HELP,
  SHOW_VALUES_HELP,
  addVariableFlags,
} from './spec-flags.js';

export function addDiff(program: Command, run: CommandRunner): void {
  const command = program
    .command('diff')
    .description(
      'Show what `apply` would change. Exits with 0 if nothing differs, 1 if something does, and above 1 on an error',
    )
    .option('-f, --file <path...>', DEFAULT_FILE_HELP);
  addVariableFlags(command)
    .addOption(gitIgnoredOption())
    .option('--role <role>', ROLE_HELP)
    .option('--registry <name>', REGISTRY_HELP)
    .option('--prune', 'also show the services and jobs of the same --manager that the files do not define')
    .option('--manager <name>', 'the name that `apply` is given for this set of files')
    .option('--show-values', SHOW_VALUES_HELP)
    .option('--strict', 'make warnings errors')
    .option('--abandon-volumes', ABANDON_HELP);
  addClientFlags(command).action((flags: ApplyFlags) =>
    run(
      flags,
      async (context) => (await import('../services/apply.js')).diff(context),
      (io, error) => {
        io.err(`${(flags.json === true ? errorJson : describeError)(error)}\n`);
        // A cluster without a leader must not look like a difference.
        return exitCodeOf(error) === EXIT.endedBadly ? EXIT.unreachable : exitCodeOf(error);
      },
    ),
  );
}
