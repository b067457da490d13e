import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { EXAMPLES } from '../../../../../lib/interfaces/cli/help/examples.js';
import { GROUPS } from '../../../../../lib/interfaces/cli/help/groups.js';
import { commandPath, examplesFor } from '../../../../../lib/interfaces/cli/help/show-examples.js';
import { COMMAND_SYNONYMS } from '../../../../../lib/interfaces/cli/help/synonyms.js';
import { buildProgram, main } from '../../../../../lib/interfaces/cli/program/index.js';
import { ALL_COMMANDS } from '../../../../../lib/programs/main/command-table.js';
import { Harness } from '../harness.js';
import { parseError } from '../parse-error.js';

function descendants(command: Command): Command[] {
  return command.commands.flatMap((one) => [one, ...descendants(one)]);
}

function visible(parent: Command): Command[] {
  const shown = parent.createHelp().visibleCommands(parent);
  return shown.filter((one) => parent.commands.includes(one)).flatMap((one) => [one, ...visible(one)]);
}

/** Verbs of earlier releases that the manual of 0.5.0 did not show, each with its replacement. */
const REMOVED_VERBS: readonly (readonly [string, string])[] = [
  ['policies delete', 'policies remove'],
  ['tokens revoke', 'tokens remove'],
  ['join-tokens revoke', 'join-tokens remove'],
  ['certificates revoke', 'certificates remove'],
  ['files ls', 'files list'],
  ['files cat', 'files show'],
  ['frameworks teardown', 'frameworks remove'],
  ['keys retire', 'keys remove'],
  ['volumes destroy', 'volumes remove'],
];

function verbNamed(noun: Command | undefined, name: string): Command | undefined {
  return noun?.commands.find((one) => one.name() === name || one.aliases().includes(name));
}

function words(line: string): string[] {
  return [...line.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, word]) => quoted ?? word!);
}

async function run(...argv: string[]): Promise<Harness> {
  const harness = new Harness();
  await main(argv, harness.io, ALL_COMMANDS);
  return harness;
}

async function parseFault(line: string): Promise<string[]> {
  const error = await parseError(words(line).slice(1));
  return error === null ? [] : [`${line}: ${error.message}`];
}

/** The verbs that a noun lacks, and why. */
const LACKING: Readonly<Record<string, readonly [verbs: string, reason: string]>> = {
  acme: ['list show remove', 'a cluster has one account, and routes decide which certificates exist'],
  catalog: ['remove', 'its packages come with Tepui'],
  certificates: ['list show', 'the masters keep no copy of a certificate'],
  chaos: ['show remove', 'its scenarios are files'],
  config: ['list remove', 'a configuration is a file'],
  driver: ['list show remove', 'it builds a file'],
  export: ['list show remove', 'it is a verb'],
  files: ['remove', 'a sandbox is only read'],
  import: ['list show remove', 'it is a verb'],
  join: ['list show remove', 'it is a verb'],
  network: ['list show remove', 'a cluster has one network'],
  reservations: ['show', 'a reservation has no name'],
  roles: ['remove', 'a role exists while something names it'],
  rollout: ['list show remove', 'it acts on a service'],
  routes: ['remove', "a route is part of a service's spec"],
  snapshot: ['list remove', 'a snapshot is a file'],
  tasks: ['remove', 'a task is killed, and its framework decides what follows'],
};

const { command: program } = await buildProgram(new Harness().io, ALL_COMMANDS.rows);
const nouns = program.commands.filter(({ commands }) => commands.length > 0);

describe('the tree of commands', () => {
  it('has a loader for every row, and a row for every command that a loader adds', async () => {
    const [added, named] = [new Set<string>(), ALL_COMMANDS.rows.map(([name]) => name)];
    for (const [name, , , load] of ALL_COMMANDS.rows) {
      const root = program.createCommand();
      const unused = (): never => assert.fail('an action ran');
      (await load())(root, unused, { io: new Harness().io, finish: unused, treeFor: unused });
      assert.ok(verbNamed(root, name), name);
      for (const one of root.commands) added.add(one.name());
    }
    assert.deepEqual([...added].sort(), named.sort());
  });

  it('is listed by task, the daily commands first, within 80 columns', async () => {
    const { out } = await run('--help');
    assert.match(out, /^Usage[^:]*:[^:]*\nRun services and jobs:\n {2}apply /);
    assert.ok(out.indexOf('  recover ') > out.indexOf('  zk '));
    assert.deepEqual(
      out.split('\n').filter((line) => line.length > 80),
      [],
    );
  });

  it('has an example for every command and verb, in its help', async () => {
    assert.deepEqual(
      visible(program)
        .filter((one) => examplesFor(one).length === 0)
        .map(commandPath),
      [],
    );
    assert.match(
      (await run('services', 'scale', '--help')).out,
      /\nExamples:\n {2}\$ tepui services scale web 5\n$/,
    );
  });

  it('parses every example', async () => {
    const lines = [...EXAMPLES, ...Object.values(GROUPS).map(({ example }) => example)];
    assert.deepEqual((await Promise.all(lines.map(parseFault))).flat(), []);
    assert.equal((await parseFault('tepui services scale web')).length, 1);
  });

  it('gives every noun list, show and remove, unless there is a reason', () => {
    for (const noun of nouns) {
      const lacking = ['list', 'show', 'remove'].filter((verb) => verbNamed(noun, verb) === undefined);
      assert.equal(lacking.join(' '), LACKING[noun.name()]?.[0] ?? '', noun.name());
    }
  });

  it("shows one verb for removing, except where it follows ZooKeeper's shell", () => {
    const others = /^tepui \S+ (?:delete|destroy|revoke|retire|teardown|rm)$/;
    assert.deepEqual(
      visible(program)
        .map(commandPath)
        .filter((path) => others.test(path)),
      ['tepui zk rm'],
    );
    for (const command of descendants(program).filter((one) => one.aliases().length > 0)) {
      for (const help of [command.helpInformation(), command.parent!.helpInformation()])
        assert.ok(!help.includes(`|${command.alias()}`), commandPath(command));
    }
  });

  it('suggests the verb that was mistyped, at every level', async () => {
    for (const path of visible(program).map(commandPath)) {
      const { err } = await run(...words(`${path}x`).slice(1), 'web', '--unknown');
      assert.ok(err.includes(`\`${path}\``), `${path}x: ${err}`);
    }
  });

  it('says where a misplaced flag belongs', async () => {
    assert.match((await run('--context', 'prod', 'services')).err, /Flags come after the command/);
    assert.match((await run('exec', '-it', 'web', 'ls', '-l')).err, /option '-l'\n.* comes after --/);
  });

  for (const [line, meant] of [
    ['services lsit', 'services list'],
    ['services --json shwo web', 'services show'],
    ['services rm web', 'services remove'],
    ['services web', 'services show web'],
    ['scale web 3', 'services scale'],
    ['services logs web', 'logs'],
    ['get services', 'services list'],
    ['version', '--version'],
    ['nodes', 'agents'],
    ['get nodes', 'agents list'],
    ['node ls', 'agents list'],
    ['node drain a1', 'agents drain'],
    ['describe pod web-0', 'tasks show'],
    ['rollback web', 'rollout undo'],
    ['services rollback web', 'rollout undo'],
    ['service rollback web', 'rollout undo'],
    ['rollout restart web', 'services restart'],
    ['agents cordon a1', 'agents deactivate'],
    ['compose down', 'delete'],
    ['compose logs', 'logs'],
    ['stack deploy', 'apply'],
    ['job plan', 'diff'],
    ['create secret', 'secrets set'],
  ] as const) {
    it(`answers "tepui ${line}" with "tepui ${meant}"`, async () => {
      assert.ok((await run(...words(line))).err.includes(`(Did you mean \`tepui ${meant}\``));
    });
  }

  it("suggests only commands and flags that exist for other tools' words", async () => {
    for (const [meant, lines] of Object.entries(COMMAND_SYNONYMS)) {
      const [path, flag] = `tepui ${meant.replace(/^install .*/, 'install')}`.split(' --');
      const command = [program, ...descendants(program)].find((one) => commandPath(one) === path);
      assert.ok(command && (flag === undefined || command.options.some((one) => one.name() === flag)), meant);
      for (const line of lines)
        assert.ok((await run(...words(line))).err.includes(`\`tepui ${meant}\``), line);
    }
  });

  it('has no flag whose value is named after a unit', () => {
    const flags = descendants(program).flatMap((one) =>
      one.options.map(({ flags }) => `${commandPath(one)} ${flags}`),
    );
    assert.deepEqual(
      flags.filter((flag) => /<(?:ms|\w*seconds|minutes|hours|days|\w*bytes|mb)\b/i.test(flag)),
      [],
    );
  });

  for (const [removed, present] of REMOVED_VERBS)
    it(`refuses \`${removed}\`, and names \`${present}\``, async () => {
      const { exitCode, err } = await new Harness().run(...words(removed), 'x');
      assert.equal(exitCode, 2);
      assert.ok(err.includes(`\`tepui ${present}\``), err);
    });

  it('has every released command, with its flags and arguments', () => {
    const lines = readFileSync('test/unit/interfaces/cli/golden/released-commands.txt', 'utf8')
      .trim()
      .split('\n');
    const lost = lines.flatMap((line) => {
      const [removed = '', present = ''] = REMOVED_VERBS.find(([one]) => line.startsWith(`${one} `)) ?? [];
      const parts = line.replace(removed, present).replace(' --retry=', ' --retries=').split(' ');
      const command = parts
        .filter((part) => /^\w/.test(part))
        .reduce<Command | undefined>(verbNamed, program);
      if (command === undefined) return [line];
      const { options, registeredArguments: taken } = command;
      const flags = options.map(
        ({ short, long, required, optional, mandatory }) =>
          `${short === undefined ? '' : `${short}|`}${long}${required ? '=' : optional ? '?' : ''}${mandatory ? '!' : ''}`,
      );
      const given = parts.filter((part) => /^[<[]/.test(part));
      const argumentsFit =
        taken.every(({ required }, i) => !required || given[i]?.startsWith('<')) &&
        (taken.at(-1)?.variadic === true || (given.length <= taken.length && !line.includes('...')));
      return [
        ...(argumentsFit ? [] : ['its arguments']),
        ...parts.filter(
          (part) =>
            part.startsWith('-') &&
            ![part, part.replace('!', '')].some((one) =>
              flags.some((flag) => flag === one || flag.endsWith(`|${one}`)),
            ),
        ),
        ...flags.filter((flag) => flag.endsWith('!') && !parts.includes(flag)),
      ].map((what) => `${commandPath(command)}: ${what}`);
    });
    assert.deepEqual(lost, []);
    assert.ok(lines.length > 100);
  });
});
