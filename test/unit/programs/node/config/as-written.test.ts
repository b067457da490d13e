import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { z } from 'zod';
import { EXIT, main } from '../../../../../lib/interfaces/cli/index.js';
import { ALL_COMMANDS } from '../../../../../lib/programs/main/command-table.js';
import { localPath } from '../../../../../lib/programs/node/config/fields.js';
import { loadConfig } from '../../../../../lib/programs/node/config/load.js';
import { literalPath } from '../../../../../lib/programs/node/config/paths.js';
import { agentSchema } from '../../../../../lib/programs/node/config/agent-schema.js';
import { masterSchema } from '../../../../../lib/programs/node/config/master-schema.js';
import {
  alternatives,
  childOf,
  definedKeys,
  shapeOf,
  type Shape,
} from '../../../../../lib/base/documents/index.js';
import { Harness, type Finished } from '../../../interfaces/cli/harness.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

const MASTER = 'id: m1\ndataDir: /data\n';
const AGENT = 'id: a1\ndataDir: /data\nmasters: [h1:5060]\n';
const ENV = { HOME: '/home/ada', DISK: '/mnt/ssd', EMPTY: '' };

describe('a configuration file as people write it', () => {
  const directory = tempDirectory();
  const file = path.join(directory.path, 'config.yaml');
  after(() => directory.remove());

  async function config(verb: string, content: string | Buffer, ...flags: string[]): Promise<Finished> {
    writeFileSync(file, content);
    const harness = new Harness();
    Object.assign(harness.env, ENV);
    const exitCode = await main(['config', verb, file, ...flags], harness.io, ALL_COMMANDS);
    return { exitCode, out: harness.out, err: harness.err.replaceAll(file, 'FILE') };
  }

  /** The value that `config show --json` prints under a dotted key. */
  async function shown(content: string | Buffer, key: string): Promise<unknown> {
    const { exitCode, out, err } = await config('show', content, '--json');
    assert.equal(exitCode, EXIT.done, err);
    return key
      .split('.')
      .reduce((value, step) => (value as Record<string, unknown>)[step], JSON.parse(out) as unknown);
  }

  async function refusal(content: string | Buffer, ...flags: string[]): Promise<string> {
    const { exitCode, out, err } = await config('check', content, ...flags);
    assert.deepEqual({ exitCode, out }, { exitCode: EXIT.usage, out: '' });
    return err;
  }

  const ACCEPTED: readonly (readonly [base: string, line: string, key: string, value: unknown])[] = [
    ['id: m1\n', 'dataDir: ~/tepui', 'dataDir', '/home/ada/tepui'],
    ['id: m1\n', 'dataDir: ${HOME}/tepui', 'dataDir', '/home/ada/tepui'],
    ['id: m1\n', 'dataDir: $DISK/tepui', 'dataDir', '/mnt/ssd/tepui'],
    ['id: m1\n', 'dataDir: ${UNSET:-/srv}/tepui', 'dataDir', '/srv/tepui'],
    ['id: m1\n', `dataDir: ${literalPath('/srv/$HOME/~')}`, 'dataDir', '/srv/$HOME/~'],
    [MASTER, 'backup: {dir: ~/backups}', 'backup.dir', '/home/ada/backups'],
    [MASTER, 'zookeeper: {saslUsers: {ada: {file: ~/pw}}}', 'zookeeper.saslUsers.ada.file', '/home/ada/pw'],
    [AGENT, 'tls: {cert: ~/c, key: ~/k, ca: ~/ca}', 'tls.key', '/home/ada/k'],
    [AGENT, 'attributes: {dir: ~/$HOME, mem: 4G}', 'attributes', { dir: '~/$HOME', mem: '4G' }],
    [AGENT, 'attributes: {ssd: true}', 'attributes.ssd', 'true'],
    ['dataDir: /data\n', 'id: 1', 'id', '1'],
    ['dataDir: /data\n', 'id: 007', 'id', '007'],
    [
      'dataDir: /data\nid: 01\n',
      'members: {01: "h:1", 1.10: "h:2"}',
      'members',
      { '01': 'h:1', '1.10': 'h:2' },
    ],
    [AGENT, 'resources: {cpus: "4"}', 'resources.cpus', 4],
    [AGENT, 'resources: {cpus: 500m}', 'resources.cpus', 0.5],
    [AGENT, 'resources: {mem: 4G}', 'resources.mem', 4096],
    [AGENT, 'resources: {mem: 512Mi}', 'resources.mem', 512],
    [AGENT, 'resources: {disk: 1.5 TB}', 'resources.disk', 1_572_864],
    [MASTER, 'memoryBudgetMb: 1g', 'memoryBudgetMb', 1024],
    [MASTER, 'timing: {agentTimeoutMs: 1.1s}', 'timing.agentTimeoutMs', 1100],
    [MASTER, 'timing: {agentTimeoutMs: 20_000}', 'timing.agentTimeoutMs', 20_000],
    [MASTER, 'backup: {dir: /b, everyMinutes: 6h}', 'backup.everyMinutes', 360],
    [MASTER, 'logLevel: INFO', 'logLevel', 'info'],
    [AGENT, 'logLevel: Warning', 'logLevel', 'warn'],
    [MASTER, 'listen: {http: false}', 'listen.http', 'off'],
    [MASTER, 'listen: {zookeeper: OFF}', 'listen.zookeeper', 'off'],
    [MASTER, 'http: false', 'listen.http', 'off'],
    [MASTER, 'insecure: yes', 'insecure', true],
    [MASTER, 'insecure: "False"', 'insecure', false],
    [MASTER, 'tls:\n  # cert: c.pem\n  # key: k.pem', 'tls', undefined],
    [MASTER, 'tls: {}', 'tls', undefined],
    [MASTER, 'timing:\n  # tickMs: 5', 'timing.tickMs', 20],
    [AGENT, 'attributes:\n  # rack: r1', 'attributes', {}],
    ['id: a1\ndataDir: /data\n', 'masters: h1:5060, h2:5060', 'masters', ['h1:5060', 'h2:5060']],
    [MASTER, 'zookeeper: {words: "*"}', 'zookeeper.words', ['*']],
    [MASTER, 'timing: {<<: {tickMs: 10}}', 'timing.tickMs', 10],
    [MASTER, 'timing:\n\u00a0\u00a0tickMs:\u00a010', 'timing.tickMs', 10],
    [`---\n${MASTER}`, '---', 'id', 'm1'],
  ];
  for (const [base, line, key, value] of ACCEPTED) {
    it(`reads ${JSON.stringify(line)} as ${key} = ${JSON.stringify(value)}`, async () => {
      assert.deepEqual(await shown(`${base}${line}\n`, key), value);
    });
  }

  it('accepts a number as an attribute', async () => {
    assert.equal(Number(await shown(`${AGENT}attributes: {rack: 2}`, 'attributes.rack')), 2);
  });

  const REFUSED: readonly (readonly [base: string, line: string, says: string])[] = [
    ['id: m1\n', 'dataDir: ${UNSET}/tepui', 'line 2: dataDir: the variable UNSET is not set'],
    ['id: m1\n', 'dataDir: $EMPTY/tepui', 'line 2: dataDir: the variable EMPTY is not set'],
    ['id: m1\n', 'dataDir: ${HOME/tepui', 'line 2: dataDir: write a variable as $NAME'],
    ['id: m1\n', 'dataDir: ~bob/tepui', 'line 2: dataDir: ~bob is not expanded'],
    ['id: m1\n', 'dataDir: “/data”', 'line 2: dataDir: has typographic quotes'],
    ['id: m1\n', 'dataDir:', 'line 2: dataDir: is required'],
    ['id: m1\n', 'data_dir: /data', 'line 2: unknown key "data_dir": write dataDir'],
    ['id: a1\ndataDir: /data\n', 'masters: ["h1,h2:5060"]', 'line 3: masters.0: contains a comma'],
    ['id: a1\ndataDir: /data\n', 'masters:\n  - h1:1\n  - $HOST:1', 'line 5: masters.1: must be host:port'],
    [MASTER, 'listen:\n  http: "a,b:1"', 'line 4: listen.http: contains a comma'],
    [MASTER, 'listen: {http: true}', 'line 3: listen.http: must be host:port'],
    [MASTER, 'listen.http: off', 'line 3: unknown key "listen.http": write http indented under listen'],
    [MASTER, 'members:\n  m1:', 'line 4: members.m1: has no value'],
    [MASTER, 'members: {a/b: "h:1"}', 'line 3: members.a/b: the name must be letters'],
    [MASTER, 'logLevel: loud', 'line 3: logLevel: must be debug, info, warn or error, not "loud"'],
    [MASTER, 'memoryBudgetMb: 1,024', 'must be a number of megabytes, or a size such as 4G, not "1,024"'],
    [MASTER, 'timing:\n  tickMs: 7.5', 'line 4: timing.tickMs: must be a whole number, not 7.5'],
    [MASTER, 'timing:\n  tickMs: 1', 'line 4: timing.tickMs: must be at least 5, not 1'],
    [MASTER, 'timing:\n\ttickMs: 10', 'line 4: the line is indented with a tab'],
    [MASTER, 'timing: &self {tickMs: *self}', 'line 3: this alias is inside its own anchor'],
    [MASTER, 'zookeeper: {words: *all}', 'line 3: a value that begins with * must be in quotes'],
    [MASTER, 'id: m2', 'line 3: this key appears twice'],
    [MASTER, '---\nid: m2', 'line 3: a second YAML document'],
    [`\`\`\`yaml\n${MASTER}`, '```', 'has Markdown fences'],
    [MASTER, 'listen: {grpc: "0.0.0.0:5060"}', 'FILE: 0.0.0.0:5060 can be reached from outside without TLS'],
    [AGENT, 'tls: {cert: /nowhere/c, key: /nowhere/k, ca: /nowhere/ca}', 'FILE: tls.cert cannot be read'],
  ];
  for (const [base, line, says] of REFUSED) {
    it(`refuses ${JSON.stringify(line)} with "${says}"`, async () => {
      const err = await refusal(`${base}${line}\n`);
      assert.ok(err.startsWith('tepui: FILE') && err.includes(says), err);
    });
  }

  it('keeps to a literal directory that holds data, with a warning, and not to an empty one', async () => {
    for (const name of ['${HOME}', '${UNSET}']) {
      const dataDir = path.join(directory.path, name);
      const content = `id: m1\ndataDir: ${dataDir}`;
      mkdirSync(dataDir);
      assert.ok(!(await config('show', content)).out.includes(name));
      writeFileSync(path.join(dataDir, 'pid'), '1');
      assert.equal(await shown(content, 'dataDir'), dataDir);
      assert.match(
        (await config('check', content)).err,
        /^tepui: warning: FILE: line 2: dataDir: .* exists and holds data/,
      );
    }
  });

  const ZURICH = `${AGENT}attributes:\n  city: Zürich\n`;
  const ENCODED = {
    'UTF-8 with a byte order mark': Buffer.from(`\ufeff${ZURICH}`),
    'UTF-16': Buffer.from(`\ufeff${ZURICH}`, 'utf16le'),
    'big-endian UTF-16': Buffer.from(`\ufeff${ZURICH}`, 'utf16le').swap16(),
    'UTF-16 without a byte order mark': Buffer.from(ZURICH, 'utf16le'),
    'CR line ends': Buffer.from(ZURICH.replaceAll('\n', '\r')),
    'CRLF line ends': Buffer.from(ZURICH.replaceAll('\n', '\r\n')),
  };
  for (const [name, bytes] of Object.entries(ENCODED)) {
    it(`reads ${name}`, async () => {
      assert.equal(await shown(bytes, 'attributes.city'), 'Zürich');
    });
  }

  it('refuses Latin-1 in a value by name and line, and ignores it in a comment', async () => {
    assert.match(await refusal(Buffer.from(ZURICH, 'latin1')), /line 5: the text is not UTF-8 \(Latin-1/);
    assert.equal(await shown(Buffer.from(`# Zürich\n${AGENT}`, 'latin1'), 'id'), 'a1');
  });

  it('stays valid with a YAML tag, and gets a warning that does not show the value', async () => {
    const content = `${AGENT}attributes: {key: !hunter2 x}`;
    assert.equal(await shown(content, 'attributes.key'), 'x');
    const { err } = await config('check', content);
    assert.match(err, /warning: FILE: line 4: a value that begins with ! must be in quotes/);
    assert.doesNotMatch(err, /hunter2/);
  });

  it('may be JSON with comments', async () => {
    const content = '{"id": "a1", "dataDir": "/data", "masters": [\n// "h1:5060",\n"h2:5060",\n]}';
    assert.deepEqual(await shown(content, 'masters'), ['h2:5060']);
  });

  it('refuses UTF-32 and files above 1 MiB', async () => {
    assert.match(await refusal(Buffer.from('i\0\0\0d\0\0\0')), /UTF-32/);
    assert.match(await refusal(`${MASTER}#${'x'.repeat(1 << 20)}`), /larger than 1 MiB/);
  });

  it('has its secrets hidden by show and by errors', async () => {
    const zookeeper = `zookeeper:\n  superDigest: hunter2:${'A'.repeat(27)}=\n  saslUsers: {ada: hunter2}\n`;
    const content = `${MASTER}join: {token: hunter2, masters: "h:1"}\n${zookeeper}`;
    assert.equal(await shown(content, 'join.token'), '<redacted>');
    assert.doesNotMatch((await config('show', content)).out, /hunter2/);
    for (const wrong of ['join: hunter2', 'zookeeper: {superDigest: hunter2}', 'join: {token: "hunter2}']) {
      assert.doesNotMatch(await refusal(MASTER + wrong), /hunter2/);
    }
  });

  it('is shown in a form that reads back the same', async () => {
    for (const content of [MASTER, ZURICH]) {
      const { out } = await config('show', content);
      assert.match(out, /^logLevel: info$/m);
      assert.equal((await config('show', out)).out, out);
    }
  });

  it("is taken for a master's or an agent's by its keys, or by --as", async () => {
    assert.equal((await config('check', MASTER)).out, `${file} is a valid master configuration\n`);
    const { out } = await config('check', AGENT, '--json');
    assert.deepEqual(JSON.parse(out), { file, kind: 'agent', valid: true, warnings: [] });
    assert.match(await refusal(MASTER, '--as', 'agent', '--json'), /^\{"error":.*masters: is required/);
  });

  it('is completed by variables only with --with-env', async () => {
    process.env['TEPUI_ID'] = 'm7';
    try {
      assert.match(await refusal('dataDir: /data'), /id: is required/);
      assert.match((await config('show', 'dataDir: /data', '--with-env')).out, /^id: m7$/m);
    } finally {
      delete process.env['TEPUI_ID'];
    }
  });

  it('is read with the same tolerance under any schema', () => {
    const schema = z.strictObject({
      cache: z.strictObject({ dir: localPath, maxBytes: z.number(), on: z.boolean() }),
    });
    writeFileSync(file, 'cache: {dir: ~/c, maxBytes: 2K, on: No}');
    const loaded = loadConfig(schema, file, {}, { env: ENV, warn: (text) => assert.fail(text) });
    assert.deepEqual(loaded, { cache: { dir: '/home/ada/c', maxBytes: 2048, on: false } });
  });
});

describe('every configuration key', () => {
  function keysOf(shape: Shape | undefined, prefix: string): (readonly [string, Shape | undefined])[] {
    return definedKeys(shape).flatMap((key) => {
      const child = childOf(shape, key);
      return [[prefix + key, child] as const, ...keysOf(child, `${prefix}${key}.`)];
    });
  }
  const keys = [masterSchema, agentSchema].flatMap((schema) => keysOf(shapeOf(schema), ''));
  const lacking = (names: RegExp, has: (shape: Shape) => boolean): string[] =>
    keys.filter(([key, shape]) => names.test(key) && !alternatives(shape).some(has)).map(([key]) => key);

  it('that names a file or directory is expanded as a path', () => {
    assert.deepEqual(
      lacking(/(?:dir|file|ca|cert|key)$/i, ({ format }) => format === 'path'),
      [],
    );
  });

  it('that holds a credential is marked as a secret', () => {
    assert.deepEqual(
      lacking(/(?:token|password|secret|digest)$/i, ({ writeOnly }) => writeOnly === true),
      [],
    );
  });
});
