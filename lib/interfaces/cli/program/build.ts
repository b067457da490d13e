import type { Command } from 'commander';
import { addExamples } from '../help/show-examples.js';
import { GROUP_ORDER, groupedHelp } from '../help/groups.js';
import type { CliIo } from '../io.js';
import { release } from '../release.js';
import type { CommandHost, CommandRow } from './command-set.js';
import { TepuiCommand } from './tepui-command.js';

export interface CliProgram {
  readonly command: Command;
  readonly exitCode: () => number;
}

/** Loads the commands that are `wanted`. The others get only their name and summary, for help and suggestions. */
export async function buildProgram(
  io: CliIo,
  rows: readonly CommandRow[],
  wanted: (name: string) => boolean = () => true,
): Promise<CliProgram> {
  let exitCode = 0;
  const command = rootCommand(io);
  const host: CommandHost = {
    io,
    finish: (code) => {
      exitCode = code;
    },
    treeFor: async (name) => (await buildProgram(io, rows, (one) => one === name)).command,
  };
  const loaded = await Promise.all(rows.filter(([name]) => wanted(name)).map(([, , , load]) => load()));
  if (loaded.length > 0) {
    const run = (await import('./run.js')).runWith(host);
    for (const add of new Set(loaded)) add(command, run, host);
  }
  arrange(command, rows);
  inheritSettings(command);
  addExamples(command);
  command.helpInformation = () => groupedHelp(command, rows);
  return { command, exitCode: () => exitCode };
}

function rootCommand(io: CliIo): Command {
  return (
    new TepuiCommand('tepui')
      .description(
        'Tepui is a highly available cluster manager for your own schedulers, Mesos frameworks, ZooKeeper clients and applications. Its masters share an embedded Raft log on LevelDB, and serve a gRPC API',
      )
      .version(release(), '--version', 'print the version and its commit')
      .helpOption('-h, --help', 'show this help')
      .configureOutput({
        writeOut: (text) => io.out(text),
        writeErr: (text) => io.err(text),
        outputError: (text, write) => write(text.replace(/^error: /, 'tepui: ')),
      })
      // A verb's flags are its own: those that only its noun knows are errors behind it.
      .enablePositionalOptions()
      .exitOverride()
  );
}

/** Gives every row a command, in the order of the help. */
function arrange(program: Command, rows: readonly CommandRow[]): void {
  const commands = GROUP_ORDER.flatMap((group) => rows.filter((row) => row[1] === group)).map(
    ([name, group, summary]) =>
      (
        program.commands.find((one) => one.name() === name) ??
        program.command(name, { hidden: group === 'hidden' })
      ).summary(summary),
  );
  Object.assign(program, { commands });
}

/** Commander copies settings to subcommands only as they are made; the modules' own must get them too. */
function inheritSettings(command: Command): void {
  command.showHelpAfterError('(--help lists commands and flags)').allowExcessArguments(false);
  for (const sub of command.commands) {
    sub.copyInheritedSettings(command);
    inheritSettings(sub);
  }
}
