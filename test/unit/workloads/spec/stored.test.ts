import { PREVIOUS_RELEASE } from '../../../../lib/base/primitives/index.js';
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { UNRESTRICTED } from '../../../../lib/protocol/auth/index.js';
import { withoutAutoReplacement } from '../../../../lib/platform/orchestrator/api/digest.js';
import { decodeRecord, encodeRecord } from '../../../../lib/platform/orchestrator/engine/records.js';
import {
  canonicalJson,
  decodeSpec,
  encodeSpec,
  instanceHash,
  newKeysInUse,
  parseSpec,
  withLaterDefaults,
  withoutLaterDefaults,
  type Spec,
} from '../../../../lib/workloads/spec/index.js';
import { loadText } from '../../../../lib/workloads/spec-files/read/index.js';
import { jobSchema } from '../../../../lib/workloads/spec/job.js';
import { serviceSchema } from '../../../../lib/workloads/spec/service.js';
import { LATER_KEYS, type LaterKey } from '../../../../lib/workloads/spec/compat/later-keys.js';
import { COMMAND_LEVEL } from '../../../../lib/consensus/state/index.js';
import { ROOT } from '../../../compat/upgrade/release.js';
import { SAMPLES } from './samples.js';
import { schemaKeys } from './schema-keys.js';

const HOW = 'see "Add a key" in lib/workloads/spec/DESIGN.md';

/** The lines of a golden file by their first word. */
function golden(name: string): Map<string, string> {
  const lines = fs
    .readFileSync(path.join(ROOT, 'test/unit/workloads/spec/golden', name), 'utf8')
    .trimEnd()
    .split('\n');
  return new Map(lines.map((line) => [line.split(' ', 1)[0]!, line.slice(line.indexOf(' ') + 1)]));
}

describe('the schema of specs', () => {
  const released = golden('keys.txt');
  const present = [...schemaKeys(serviceSchema, 'service'), ...schemaKeys(jobSchema, 'job')];
  const registered = new Map(LATER_KEYS.map((one) => [[one.kind, ...one.path].join('.'), one]));

  it('has no key since 5dbb4db2 that is not registered with its default', () => {
    const added = present.filter(({ key }) => !released.has(key));
    const actual = Object.fromEntries(added.map((one) => [one.key, one.default]));
    const expected = Object.fromEntries([...registered].map(([key, one]) => [key, one.default]));
    assert.deepEqual(actual, expected, `the schema differs from LATER_KEYS; ${HOW}`);
  });

  it('has every key with the default, the words and the level that are pinned', () => {
    const actual = present.map(({ key, terms }) => {
      const level = registered.get(key)?.level;
      return [key, level === undefined ? terms : `${terms}, level ${level}`];
    });
    // A key that the previous release knows needs no level.
    const pinned = [...golden('later-keys.txt')].map(
      ([key, terms]) =>
        [
          key,
          terms.replace(/, level (\d+)$/, (text, level) =>
            Number(level) > PREVIOUS_RELEASE.commandLevel ? text : '',
          ),
        ] as const,
    );
    const expected = Object.fromEntries([...released, ...pinned]);
    assert.deepEqual(Object.fromEntries(actual), expected, `the schema differs from the golden keys; ${HOW}`);
  });

  it('gives no later key a level that this release lacks', () => {
    assert.deepEqual(
      LATER_KEYS.filter(({ level = 0 }) => level > COMMAND_LEVEL),
      [],
    );
  });
});

describe('a record that 5dbb4db2 wrote', () => {
  const records = golden('records.txt');

  for (const input of SAMPLES) {
    it(`for ${input.name} is read as the same input is today, and keeps its text, hash and bytes`, () => {
      // As the masters read it for a service that they have stored.
      const spec = withoutAutoReplacement(parseSpec(input));
      const [, head, json] = /^(\w+) (.*)$/.exec(records.get(`${spec.kind}/${spec.name}`)!)!;
      const bytes = Buffer.concat([Buffer.from(head!, 'hex'), Buffer.from(json!)]);
      const written = JSON.parse(json!) as { spec: Spec; hash?: string; grant?: unknown };
      const record = decodeRecord(bytes) as typeof written;
      assert.equal(record.grant, UNRESTRICTED);
      assert.equal(canonicalJson(record.spec), canonicalJson(spec));
      assert.equal(encodeSpec(spec), canonicalJson(written.spec));
      assert.deepEqual(decodeSpec(encodeSpec(spec)), record.spec);
      if (spec.kind === 'service') assert.equal(instanceHash(spec), written.hash);
      assert.deepEqual(Buffer.from(encodeRecord(record)), bytes);
    });
  }
});

describe('the removed key oncePerApply', () => {
  const job = parseSpec({ kind: 'job', name: 'migrate', command: 'true' });
  const old = { ...withoutLaterDefaults(job), oncePerApply: true };

  it('is dropped from a stored job, so that an unchanged file changes nothing', () => {
    const { spec } = decodeRecord(encodeRecord({ spec: old, grant: UNRESTRICTED })) as { spec: Spec };
    assert.equal(encodeSpec(spec), encodeSpec(job));
    assert.deepEqual(decodeSpec(JSON.stringify(old)), job);
  });

  it('is dropped from what a CLI of 0.6.0 sends, and from a file', () => {
    assert.deepEqual(parseSpec(JSON.stringify(old)), job);
    const file = 'kind: job\nname: migrate\ncommand: "true"\noncePerApply: true\n';
    assert.deepEqual(loadText('job.yaml', file)[0]!.spec, job);
  });
});

describe('later keys', () => {
  const keys: LaterKey[] = [
    { kind: 'service', path: ['sidecars', '*', 'health', 'flavor'], default: 'plain', level: 20 },
    { kind: 'service', path: ['ports', '*', 'tags'], default: [], level: 21 },
    { kind: 'service', path: ['logs'], default: {}, level: 22 },
    { kind: 'service', path: ['logs', 'keep'], default: 3, level: 22 },
    { kind: 'service', path: ['owner'], level: 23 },
    { kind: 'job', path: ['gang'], default: false, level: 24 },
  ];
  const stored = { kind: 'service', sidecars: [{}, { health: {} }], ports: [{ name: 'a' }] };
  const filled = {
    kind: 'service',
    sidecars: [{}, { health: { flavor: 'plain' } }],
    ports: [{ name: 'a', tags: [] }],
    logs: { keep: 3 },
  };

  it('get their defaults in every section that exists, and lose them again', () => {
    const copies = structuredClone([stored, filled]);
    assert.deepEqual(withLaterDefaults(stored, keys), filled);
    assert.deepEqual(withoutLaterDefaults(filled, keys), stored);
    assert.deepEqual(newKeysInUse(filled, keys), []);
    assert.deepEqual([stored, filled], copies);
  });

  it('are kept with any other value, and then name their place and level', () => {
    const set = { ...stored, sidecars: [{}, { health: { flavor: null } }], logs: { keep: 0 }, owner: '' };
    assert.deepEqual(withoutLaterDefaults(withLaterDefaults(set, keys), keys), set);
    assert.deepEqual(
      newKeysInUse(set, keys).map(({ key, level }) => `${key} ${level}`),
      ['sidecars.1.health.flavor 20', 'logs 22', 'logs.keep 22', 'owner 23'],
    );
  });

  it('are filled into a spec that would be refused today, which keeps the keys of a newer release', () => {
    const odd = { kind: 'service', name: 'NO NAME', update: { maxSurge: 7 }, future: true };
    const update = {
      maxSurge: 7,
      minHealthyCount: 'auto',
      maxSurgeCount: 'auto',
      stopFirst: false,
      watchFor: 60,
      autoResume: false,
    };
    const decoded = decodeSpec(JSON.stringify(odd));
    assert.deepEqual(decoded, { ...decoded, ...odd, update });
    assert.deepEqual(withoutLaterDefaults(decoded), odd);
  });
});
