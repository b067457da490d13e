import type { Command, Option } from 'commander';
import { processIo } from '../../../../lib/interfaces/cli/index.js';
import { buildProgram } from '../../../../lib/interfaces/cli/program/index.js';
import { ALL_COMMANDS } from '../../../../lib/programs/main/command-table.js';
import { code, prose } from './markdown.js';

/** Their flags and variables override keys, so the configuration reference links to the explanations. */
const CONFIGURED_BY_FLAGS = ['tepui master', 'tepui agent'];

interface Flag {
  readonly term: string;
  readonly line: string;
}

interface Entry {
  readonly name: string;
  readonly usage: string;
  readonly description: string;
  readonly flags: readonly Flag[];
}

/** Names every command, and leaves most flags to `--help` and the man pages, which explain them. */
export async function cliReference(): Promise<string> {
  const entries = below((await buildProgram(processIo(), ALL_COMMANDS.rows)).command, 'tepui');
  const flagsOf = (command: string): readonly Flag[] => entries.find(({ name }) => name === command)!.flags;
  const connection = flagsOf('tepui whoami');
  const zookeeper = flagsOf('tepui zk whoami');
  const parts = [
    '## Shared flags',
    'Most commands that call a cluster take these connection flags:',
    list(connection),
    `Commands that use ZooKeeper's protocol, such as \`tepui zk\`, have these in place of ${names(without(connection, zookeeper))}:`,
    list(without(zookeeper, connection)),
  ];
  for (const { name, usage, description, flags } of entries) {
    parts.push(`${'#'.repeat(name.split(' ').length)} ${code(usage)}`, description);
    if (CONFIGURED_BY_FLAGS.includes(name)) parts.push(list(flags));
  }
  return parts.join('\n\n');
}

/** The commands that `--help` shows, each followed by its subcommands. */
function below(parent: Command, path: string): Entry[] {
  const help = parent.createHelp();
  return help
    .visibleCommands(parent)
    .filter((command) => parent.commands.includes(command))
    .flatMap((command) => {
      const name = `${path} ${command.name()}`;
      const words = command.registeredArguments.map((argument) => {
        const word = argument.name() + (argument.variadic ? '...' : '');
        return argument.required ? `<${word}>` : `[${word}]`;
      });
      const flags = command.options
        .filter(({ hidden }) => !hidden)
        .map((option: Option) => ({
          term: option.flags,
          line: `- ${code(option.flags)}: ${prose(help.optionDescription(option))}`,
        }));
      const usage = [name, ...words].join(' ');
      const verbs = below(command, name);
      const synonym = verbs.find(
        (verb) => verb.usage === `${name} list` && flags.length > 0 && list(verb.flags) === list(flags),
      );
      const description = `${prose(command.description())}.${synonym ? ` Without a verb, it is ${code(synonym.name)}.` : ''}`;
      return [{ name, usage, description, flags }, ...verbs.filter((verb) => verb !== synonym)];
    });
}

function without(flags: readonly Flag[], others: readonly Flag[]): Flag[] {
  return flags.filter(({ line }) => !others.some((other) => other.line === line));
}

function list(flags: readonly Flag[]): string {
  return flags.map(({ line }) => line).join('\n');
}

function names(flags: readonly Flag[]): string {
  return flags.map(({ term }) => code(term)).join(', ');
}
