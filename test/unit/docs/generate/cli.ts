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

/** Names every command and flag, and leaves the meaning of most flags to `--help` and the man pages. */
export async function cliReference(): Promise<string> {
  const entries = below((await buildProgram(processIo(), ALL_COMMANDS.rows)).command, 'tepui');
  const flagsOf = (command: string): readonly Flag[] => entries.find(({ name }) => name === command)!.flags;
  const connection = flagsOf('tepui whoami');
  const zookeeper = flagsOf('tepui zk whoami');
  const parts = [
    '## Shared flags',
    'A command takes these connection flags, unless its entry says otherwise:',
    list(connection),
    `The ZooKeeper connection flags have these in place of ${names(without(connection, zookeeper))}:`,
    list(without(zookeeper, connection)),
  ];
  for (const { name, usage, description, flags } of entries) {
    const takes = (group: readonly Flag[]): boolean => without(group, flags).length === 0;
    const shared = [zookeeper, connection].find(takes);
    const own = without(flags, shared ?? []);
    const explained = CONFIGURED_BY_FLAGS.includes(name);
    const onlyGroupsVerbs = flags.length === 0 && entries.some((other) => other.name.startsWith(`${name} `));
    const sentences = [description];
    if (shared === zookeeper) sentences.push('Takes the ZooKeeper connection flags.');
    if (shared === undefined && !onlyGroupsVerbs)
      sentences.push(own.length === 0 ? 'Takes no flags.' : 'Takes only the flags below.');
    parts.push(
      `${'#'.repeat(name.split(' ').length)} ${code(usage)}`,
      sentences.join(' '),
      explained ? list(own) : names(own),
    );
  }
  return parts.filter((part) => part !== '').join('\n\n');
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
