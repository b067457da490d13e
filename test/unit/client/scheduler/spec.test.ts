import assert from 'node:assert/strict';
import type { RunSpec } from '../../../../lib/client/index.js';
import { identityKeyOf, wireSpecOf } from '../../../../lib/client/scheduler/spec.js';
import { scheduledTaskCodec, type api } from '../../../../lib/protocol/wire/index.js';

const PLAIN = { id: 'a', command: 'true', cpus: 0.1, memMb: 32 };
const FILE = { sha256: 'a'.repeat(64), size: 1, directory: false, executable: true };
/** The fields that have the same name and value in a spec and in its wire form. */
const SAME = {
  id: 'a',
  name: 'first',
  image: 'redis',
  user: 'nobody',
  cpus: 0.5,
  env: { A: '1' },
  secrets: { B: 'db' },
  scalars: { gpus: 1 },
  ports: [0],
  volumes: ['data'],
  retries: 2,
  priority: -3,
  constraints: [{ field: 'rack', operator: 'IS', value: 'r1' }],
  group: 'workers',
  role: 'batch',
  inputs: { program: FILE },
  outputs: ['model'],
} as const;
const FULL: RunSpec = {
  ...SAME,
  command: ['echo', 'hello'],
  memMb: 64,
  containerPorts: [80],
  timeoutMs: 5000,
  killGraceMs: 0,
  reuse: false,
};

/** Returns a value and all objects and lists inside it, or nothing if the value is no object. */
function objectsOf(value: unknown): object[] {
  return typeof value === 'object' && value !== null
    ? [value, ...Object.values(value).flatMap(objectsOf)]
    : [];
}

describe("the wire form of a task's spec", () => {
  it('is one object if the spec is, so that a long queue needs little memory', () => {
    assert.equal(objectsOf(wireSpecOf(PLAIN)).length, 1);
  });

  it('has each field of the spec', () => {
    const bytes = scheduledTaskCodec.encode(wireSpecOf(FULL) as api.ScheduledTask);
    assert.deepEqual(scheduledTaskCodec.decode(bytes), {
      ...SAME,
      shell: '',
      arguments: ['echo', 'hello'],
      mem_mb: 64,
      container_ports: [80],
      timeout_ms: 5000,
      kill_grace_ms: 0,
      versions: {},
      reuse: false,
    });
  });

  it('shares no object with the spec, which the program may change later', () => {
    const given = new Set(objectsOf(FULL));
    assert.deepEqual(
      objectsOf(wireSpecOf(FULL)).filter((one) => given.has(one)),
      [],
    );
  });

  it('has the same identity with empty lists and maps as without them', () => {
    const empty = { ...PLAIN, env: {}, inputs: {}, ports: [], outputs: [] };
    assert.equal(identityKeyOf(wireSpecOf(empty)), identityKeyOf(wireSpecOf(PLAIN)));
  });

  it('has at most 256 KiB', () => {
    assert.throws(() => wireSpecOf({ ...PLAIN, id: 'big', env: { A: 'x'.repeat(256 << 10) } }), {
      code: 'TOO_LARGE',
      message: /^the task "big" has \d+ bytes .* the limit is 262144\. Upload large data/,
    });
  });
});
