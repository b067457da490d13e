import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { readInventory } from '../../../../chaos/remote/inventory.js';
import { readScenario } from '../../../../chaos/scenario.js';
import { readPolicies } from '../../../../lib/interfaces/cli/access/files.js';
import { agentSchema, loadConfig, masterSchema } from '../../../../lib/programs/node/config/index.js';
import { Harness } from '../../../unit/interfaces/cli/harness.js';
import { parseError } from '../../../unit/interfaces/cli/parse-error.js';
import { authority } from '../../../support/certificates.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { PREVIOUS } from '../release.js';
import { EXPECTED } from './manual.js';
import { releasedPages } from './pages.js';

/** A sentence may name a command without the arguments that it needs. */
const INCOMPLETE =
  /\.(?:missingArgument|optionMissingArgument|missingMandatoryOptionValue|help|helpDisplayed|version)$/;
const INCLUDED_FILES = [
  'app/server.py',
  'app.env',
  'backup.sh',
  'staging.env',
  'conf/logging.xml',
  'nginx.conf.liquid',
];

/** The arguments of each `tepui` in a line of shell. */
function invocations(line: string): string[][] {
  const calls = line.matchAll(/(?<=^|[ (]|bin\/)(?<!--stack-name )tepui ((?:'[^']*'|"[^"]*"|[^|<>&)\\])*)/g);
  return [...calls].map(([, rest]) =>
    [...rest!.matchAll(/'([^']*)'|"([^"]*)"|\S+/g)].map(([word, single, double]) => single ?? double ?? word),
  );
}

async function refusals(calls: readonly string[][], excused?: RegExp): Promise<string[]> {
  const found: string[] = [];
  for (const argv of calls) {
    const error = await parseError(argv);
    if (error !== null && excused?.test(error.code) !== true)
      found.push(`${argv.join(' ')}: ${error.message}`);
  }
  return found;
}

describe(`the manual of release ${PREVIOUS}`, () => {
  const pages = releasedPages();
  let directory: ReturnType<typeof tempDirectory>;

  before(() => {
    directory = tempDirectory();
    for (const name of ['app', 'conf']) mkdirSync(path.join(directory.path, name));
    for (const name of INCLUDED_FILES) save(name, '');
  });

  after(() => directory.remove());

  function save(name: string, text: string): string {
    const file = path.join(directory.path, name);
    writeFileSync(file, text);
    return file;
  }

  /** Many blocks show only some keys of a file. */
  function saveWith(text: string, required: Readonly<Record<string, string>>): string {
    const missing = Object.entries(required).filter(([key]) => !new RegExp(`^${key}:`, 'm').test(text));
    return save('block.yaml', text + missing.map(([key, value]) => `${key}: ${value}\n`).join(''));
  }

  async function validate(...flags: string[]): Promise<void> {
    const harness = new Harness();
    assert.equal(await harness.start('apply', '--validate', ...flags), 0, harness.err);
  }

  /** Resolves with the kind of the block. */
  async function check(text: string): Promise<string> {
    const surroundings = { env: {}, warn: (warning: string): void => assert.fail(warning) };
    if (/^scrape_configs:/m.test(text)) return 'Prometheus, not checked';
    if (/^workloads:/m.test(text)) {
      readScenario(save('scenario.yaml', text));
      return 'chaos';
    }
    if (/^hosts:/m.test(text)) {
      save('ca.pem', authority('test').cert.toString());
      save('admin.token', 'token');
      readInventory(save('inventory.yaml', text), { env: {} });
      return 'chaos';
    }
    if (/^services:/m.test(text)) {
      await validate('-f', save('compose.yaml', text), '-p', 'shop');
      return 'Compose';
    }
    const volume = /^volumes:\n +(\w+):/.exec(text)?.[1];
    if (volume !== undefined)
      return check(`${text}services: { db: { image: postgres, volumes: ['${volume}:/data'] } }\n`);
    if (/^ports:.*\nsubsets:/.test(text))
      return check(`name: db\nimage: postgres\nnetwork: cluster\n${text}`);
    if (text.includes('- actions:')) {
      readPolicies(save('policy.yaml', text.startsWith('-') ? `name: team\nrules:\n${text}` : text));
      return 'policy';
    }
    if (text.startsWith('upload:')) return check(`name: app\n${text}`);
    if (/^(?:name|env|constraints):/m.test(text)) {
      const file = saveWith(
        text,
        /^name:/m.test(text) ? {} : { name: 'web', command: './serve', ports: '[http]' },
      );
      await validate('-f', file, '--var', 'stage=staging', '--var', 'tag=1.5');
      return 'spec';
    }
    const filled = text
      .replaceAll(/(?<=[a-z.])N\b/g, '1')
      .replace('HASH', `${'a'.repeat(16)}:sha256:${'a'.repeat(64)}`);
    if (/^(?:containers|healthChecks|masters):/m.test(text)) {
      const file = saveWith(filled, { id: 'a1', dataDir: 'data', masters: '[127.0.0.1:5060]' });
      loadConfig(agentSchema, file, {}, surroundings);
      return 'agent';
    }
    loadConfig(masterSchema, saveWith(filled, { id: 'm1', dataDir: 'data' }), {}, surroundings);
    return 'master';
  }

  it('has only command lines that this CLI parses', async () => {
    const calls = pages.flatMap(({ commands }) => commands.flatMap(({ line }) => invocations(line)));
    assert.deepEqual(await refusals(calls), []);
    assert.equal(calls.length, EXPECTED.calls);
  });

  it('names only commands and flags that this CLI knows', async () => {
    const calls = pages
      .flatMap(({ text }) => [...text.matchAll(/(?<=`)(?:bin\/)?tepui [^`]+/g)])
      .flatMap(([mention]) =>
        invocations(
          mention
            .replace('COMMAND', 'status')
            .replace('tepui --ca', 'tepui status --ca')
            .replace(/\w*VERSION/, PREVIOUS),
        ),
      );
    assert.deepEqual(await refusals(calls, INCOMPLETE), []);
    assert.equal(calls.length, EXPECTED.mentions);
  });

  it('has only specs, policies and configurations that this release accepts', async () => {
    const counts: Record<string, number> = {};
    for (const { name, yamlBlocks } of pages)
      for (const text of yamlBlocks) {
        const kind = await check(text).catch((error: unknown) => `refused in ${name}: ${String(error)}`);
        counts[kind] = (counts[kind] ?? 0) + 1;
      }
    assert.deepEqual(counts, EXPECTED.blocks);
  });
});
