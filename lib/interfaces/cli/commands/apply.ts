import { Option, type Command } from 'commander';
import { addClientFlags, type CommandRunner } from '../context.js';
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

export function addApply(program: Command, run: CommandRunner): void {
  const command = program
    .command('apply')
    .description(
      'Create or update services and jobs from files, show the changes, and follow deployments and one-off jobs',
    )
    .option('-f, --file <path...>', DEFAULT_FILE_HELP);
  addVariableFlags(command)
    .addOption(gitIgnoredOption())
    .option('--role <role>', ROLE_HELP)
    .option('--build', 'Compose: build and push the images of the services with `build`')
    .addOption(
      new Option('--builder <program>', 'Compose: what builds (default: the first that works)').choices([
        'docker',
        'podman',
        'buildah',
      ]),
    )
    .option('--registry <name>', REGISTRY_HELP)
    .option('--from-docker', "Compose: copy the project's volumes from the Docker engine on this host")
    .option('--no-lb', 'Compose: do not install the package lb for published ports')
    .option('--dry-run', 'show the changes, and make none')
    .option('--show-values', SHOW_VALUES_HELP)
    .option('--strict', 'make warnings errors, which change nothing')
    .option('--prune', 'also delete the services and jobs of the same --manager that the files do not define')
    .option('--manager <name>', 'a name for this set of files, so that --prune leaves other sets alone')
    .option('--yes', 'with --prune and no --manager: delete without asking, also what others have applied')
    .option('--abandon-volumes', ABANDON_HELP)
    .option(
      '-d, --detach',
      'return once the changes are stored, without following deployments and one-off jobs',
    )
    .addOption(
      new Option('--validate', 'only check the files; needs no cluster').conflicts(['dryRun', 'prune']),
    );
  addClientFlags(command).action((flags: ApplyFlags) =>
    // The schemas are loaded only by the commands that need them.
    run(flags, async (context) => (await import('../services/apply.js')).apply(context)),
  );
}
