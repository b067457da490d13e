import type { Command } from 'commander';
import { addClientFlags, type CommandRunner } from '../context.js';
import type { ConvertFlags } from '../services/convert.js';
import { DEFAULT_FILE_HELP, addVariableFlags } from './spec-flags.js';

export function addConvert(program: Command, run: CommandRunner): void {
  const command = program
    .command('convert')
    .description(
      "Print Compose's, Marathon's or Chronos's files as Tepui's specs, which `apply` takes to the same result. Only Compose needs a cluster, which reads the images",
    )
    .option('-f, --file <path...>', DEFAULT_FILE_HELP);
  addVariableFlags(command)
    .option('--role <role>', "Compose: the project's role (default: services)")
    .option('--no-image-volumes', "Compose: ask no cluster, and give an image's VOLUME no volume");
  addClientFlags(command).action((flags: ConvertFlags) =>
    run(flags, async (context) => (await import('../services/convert.js')).convert(context)),
  );
}
