import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { buildProgram } from '../../../../../lib/interfaces/cli/program/index.js';
import { ALL_COMMANDS } from '../../../../../lib/programs/main/command-table.js';
import { agentSchema } from '../../../../../lib/programs/node/config/agent-schema.js';
import { masterSchema } from '../../../../../lib/programs/node/config/master-schema.js';
import { shapeOf } from '../../../../../lib/base/documents/index.js';
import { Harness } from '../harness.js';

/** Words that the source uses in a sense of its own, for which the field has others. */
const PRIVATE_WORDS =
  /\b(?:doors?|folders?|rooms?|cuts?|holders?|witness(?:es)?|(?<!state )machines?|stood still|upkeep|ends|tells|mends|judges?)\b/gi;

function withDescendants(command: Command): Command[] {
  return [command, ...command.commands.flatMap(withDescendants)];
}

function nameOf(command: Command): string {
  return command.parent === null ? command.name() : `${nameOf(command.parent)} ${command.name()}`;
}

const { command: program } = await buildProgram(new Harness().io, ALL_COMMANDS.rows);

describe('the help of every command', () => {
  const commands = withDescendants(program).filter((command) => !command.name().startsWith('__'));

  it('uses no private words', () => {
    assert.ok(commands.some((command) => nameOf(command) === 'tepui snapshot restore'));
    const found = commands.flatMap((command) => {
      const words = command.helpInformation().replaceAll(/\s+/g, ' ').match(PRIVATE_WORDS) ?? [];
      return words.map((word) => `${nameOf(command)}: ${word}`);
    });
    assert.deepEqual(found, []);
  });

  it('lists its own flags before the connection flags', () => {
    const clients = commands.filter((one) => one.helpInformation().includes('[TEPUI_CONTEXT]'));
    assert.ok(clients.length > 100);
    for (const command of clients) {
      const [own, connection = ''] = command.helpInformation().split('\nConnection options:\n');
      assert.match(own!, /^Options:$/m, nameOf(command));
      assert.match(connection, /--context /, nameOf(command));
      assert.doesNotMatch(
        connection,
        /^ {2}-(?!-(?:masters|servers|token|context|timeout|ca|cert|key|auth|auth-file) )/m,
      );
    }
  });

  it('describes the command, its arguments and its flags', () => {
    const lacking = commands.flatMap((command) => [
      ...(/^[A-Z].*[^.]$/.test(command.description()) ? [] : [nameOf(command)]),
      ...[...command.registeredArguments, ...command.options]
        .filter(({ description }) => description === '')
        .map((part) => `${nameOf(command)} ${part.name()}`),
    ]);
    assert.deepEqual(lacking, []);
  });
});

describe('the help of the program', () => {
  it('describes Tepui as the README and the packages do', () => {
    for (const file of ['README.md', 'package.json', 'deploy/packages/build.sh'])
      for (const sentence of program.description().toLowerCase().replace('tepui is a ', '').split('. '))
        assert.ok(readFileSync(file, 'utf8').toLowerCase().includes(sentence), `${file}: ${sentence}`);
  });

  it('offers `backups` for backing up, and not `snapshot`', () => {
    const sections = program
      .helpInformation()
      .split('\n\n')
      .filter((one) => /^.*back up/i.test(one))
      .join('\n');
    assert.match(sections, /^ {2}backups /m);
    assert.doesNotMatch(sections, /snapshot/);
  });
});

describe('the descriptions of configuration keys', () => {
  it('use no private words', () => {
    const text = JSON.stringify([masterSchema, agentSchema].map(shapeOf));
    assert.match(text, /data directory/);
    assert.deepEqual(text.match(PRIVATE_WORDS) ?? [], []);
  });
});
