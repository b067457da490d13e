import type { Command, Option } from 'commander';
import { processIo } from '../../../lib/cli/index.js';
import { buildProgram } from '../../../lib/cli/program/index.js';
import { ALL_COMMANDS } from '../../../lib/main/command-table.js';
import { anchorOf, code, prose } from './markdown.js';

/** An argument or a flag. */
interface Item {
  readonly name: string;
  readonly line: string;
}

interface Entry {
  readonly name: string;
  readonly usage: string;
  readonly description: string;
  readonly args: readonly Item[];
  readonly flags: readonly Item[];
}

/** The page explains once what several commands have in common, where `--help` repeats it for each. */
export async function cliReference(): Promise<string> {
  const entries = below((await buildProgram(processIo(), ALL_COMMANDS.rows)).command, 'tepui');
  const flagsOf = (command: string): readonly Item[] => entries.find(({ name }) => name === command)!.flags;
  const connection = flagsOf('tepui whoami');
  const watch = without(flagsOf('tepui status'), connection);
  const zookeeper = flagsOf('tepui zk whoami');
  const parts = [
    '## Shared flags',
    'A command takes these connection flags, unless its entry says otherwise:',
    list(connection),
    'Many commands that list or show something also take this flag:',
    list(watch),
    `The ZooKeeper connection flags have these in place of ${names(without(connection, zookeeper))}:`,
    list(without(zookeeper, connection)),
  ];
  const printed: Entry[] = [];
  for (const entry of entries) {
    const takes = (group: readonly Item[]): boolean => without(group, entry.flags).length === 0;
    const onlyGroupsVerbs =
      entry.flags.length === 0 && entries.some(({ name }) => name.startsWith(`${entry.name} `));
    const sentences = [entry.description];
    if (takes(zookeeper)) sentences.push('Takes the ZooKeeper connection flags.');
    else if (!takes(connection) && !onlyGroupsVerbs)
      sentences.push(entry.flags.length === 0 ? 'Takes no flags.' : 'Takes only the flags below.');
    else if (takes(watch)) sentences.push(`Takes ${names(watch)}.`);
    const shared = [zookeeper, [...connection, ...watch], connection].find(takes) ?? [];
    const { flags, references } = referToEarlier(without(entry.flags, shared), printed);
    parts.push(
      `${'#'.repeat(entry.name.split(' ').length)} ${code(entry.usage)}`,
      sentences.join(' '),
      list([...newArguments(entry, printed), ...flags, ...references]),
    );
    // The explanation of --json is shorter than a link to it.
    printed.push({ ...entry, flags: flags.filter(({ name }) => name !== '--json') });
  }
  return parts.filter((part) => part !== '').join('\n\n');
}

/** Replaces two or more flags that one earlier entry explains with a link to that entry. */
function referToEarlier(
  all: readonly Item[],
  printed: readonly Entry[],
): { flags: readonly Item[]; references: Item[] } {
  let flags = all;
  const references: Item[] = [];
  for (const { name, usage, flags: explained } of printed) {
    const rest = without(flags, explained);
    if (flags.length - rest.length < 2) continue;
    const link = `[${code(name)}](#${anchorOf(usage)})`;
    references.push({ name, line: `- ${names(without(flags, rest))}: as in ${link}` });
    flags = rest;
  }
  return { flags, references };
}

/** Leaves out an argument that means the same as in the last verb of this command that had it. */
function newArguments(entry: Entry, printed: readonly Entry[]): Item[] {
  const command = entry.name.split(' ')[1];
  const earlier = printed.filter(({ name }) => name.split(' ')[1] === command).flatMap(({ args }) => args);
  return entry.args.filter(({ name, line }) => earlier.findLast((one) => one.name === name)?.line !== line);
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
        return { text: argument.required ? `<${word}>` : `[${word}]`, meaning: argument.description };
      });
      const args = words
        .filter(({ meaning }) => meaning !== '')
        .map(({ text, meaning }) => item(text, text, meaning));
      const flags = command.options
        .filter(({ hidden }) => !hidden)
        .map((option: Option) =>
          item(option.long ?? option.flags, option.flags, help.optionDescription(option)),
        );
      const usage = [name, ...words.map(({ text }) => text)].join(' ');
      const verbs = below(command, name);
      const synonym = verbs.find(
        (verb) => verb.usage === `${name} list` && flags.length > 0 && list(verb.flags) === list(flags),
      );
      const description = `${prose(command.description())}.${synonym ? ` Without a verb, it is ${code(synonym.name)}.` : ''}`;
      return [{ name, usage, description, args, flags }, ...verbs.filter((verb) => verb !== synonym)];
    });
}

function item(name: string, term: string, meaning: string): Item {
  return { name, line: `- ${code(term)}: ${prose(meaning)}` };
}

function without(items: readonly Item[], others: readonly Item[]): Item[] {
  return items.filter(({ line }) => !others.some((other) => other.line === line));
}

function list(items: readonly Item[]): string {
  return items.map(({ line }) => line).join('\n');
}

function names(items: readonly Item[]): string {
  return items.map(({ name }) => code(name)).join(', ');
}
