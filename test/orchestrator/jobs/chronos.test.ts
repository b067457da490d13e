import assert from 'node:assert/strict';
import { fromChronos, isChronosJob, toChronos } from '../../../lib/spec/chronos/convert.js';
import { parseSpec, type JobSpec } from '../../../lib/spec/index.js';

const SMALL = { name: 'Nightly_report', command: 'make report', schedule: 'R/2030-01-01T02:00:00Z/P1D' };

const FULL = {
  ...SMALL,
  scheduleTimeZone: 'Europe/Berlin',
  epsilon: 'PT30M',
  command: '/bin/report',
  shell: 'false',
  arguments: ['--days', 7],
  owner: 'data@example.com',
  cpus: '0.5',
  mem: '512',
  retries: 1,
  maxCompletionTime: 600,
  concurrent: true,
  highPriority: true,
  runAsUser: 'reports',
  description: null,
  executor: '',
  async: false,
  successCount: 12,
  fetch: [{ uri: 'https://example.com/a.tgz', extract: false, output_file: 'a' }],
  environmentVariables: [{ name: 'LEVEL', value: 3 }],
  constraints: [['rack', 'EQUALS', 'r1']],
  container: {
    type: 'docker',
    image: 'debian',
    network: 'BRIDGE',
    parameters: [],
    volumes: [{ hostPath: '/srv', containerPath: '/data', mode: 'RO' }],
  },
};

function specOf(json: unknown): JobSpec {
  return parseSpec(fromChronos(json)) as JobSpec;
}

function assertHas(spec: JobSpec, expected: Partial<JobSpec>): void {
  assert.deepEqual(spec, { ...spec, ...expected });
}

describe("Chronos's JSON", () => {
  it("a small job gets Chronos's defaults", () => {
    assertHas(specOf(SMALL), { retries: 2, retryDelay: 60, cpus: 0.1, mem: 128, disk: 256, overlap: 'skip' });
  });

  it("each field is converted, and the job's time zone overrides the start's offset", () => {
    assertHas(specOf(FULL), {
      schedule: 'R/2030-01-01T02:00:00/P1D',
      timeZone: 'Europe/Berlin',
      missed: 'skip',
      startDeadline: 1800,
      command: ['/bin/report', '--days', '7'],
      cpus: 0.5,
      mem: 512,
      timeLimit: 600,
      overlap: 'allow',
      priority: 75,
      user: 'reports',
      uris: [
        { uri: 'https://example.com/a.tgz', path: 'a', extract: false, executable: false, cache: false },
      ],
      env: { LEVEL: '3' },
      constraints: [{ field: 'rack', operator: 'IS', value: 'r1' }],
      image: 'debian',
      network: 'bridge',
      mounts: [{ source: '/srv', path: '/data', readOnly: true, noCopy: false }],
    });
  });

  it('a job that is read and posted again is unchanged', () => {
    const child = { name: 'child', command: 'true', parents: ['a', 'b'], uris: ['/srv/a'] };
    for (const json of [SMALL, FULL, child, { ...SMALL, scheduleTimeZone: 'UTC' }]) {
      const spec = specOf(json);
      assert.deepEqual(specOf(JSON.parse(JSON.stringify(toChronos(spec)))), spec);
    }
  });

  it('a job has the role that it names, and is listed with it unless that is the default', () => {
    const specs = ['a', '*', '', null].map((role) => specOf({ ...SMALL, role }));
    assert.deepEqual(
      specs.map(({ role }) => role),
      ['a', '*', '*', '*'],
    );
    assert.deepEqual(
      specs.map((spec) => 'role' in toChronos(spec)),
      [true, false, false, false],
    );
    assert.deepEqual(specOf(toChronos(specs[0]!)), specs[0]);
  });

  it("the program's name is not passed twice", () => {
    const job = { ...SMALL, shell: false, command: '/bin/echo', arguments: ['echo', 'hello'] };
    assert.deepEqual(specOf(job).command, ['/bin/echo', 'hello']);
  });

  it('unsupported and bad fields are refused by name', () => {
    for (const [change, message] of [
      [{ async: true }, /async: is not supported/],
      [{ executor: 'x', softError: true }, /executor: is not supported.*softError: is not supported/],
      [{ container: { image: 'x', parameters: [{ key: 'a' }] } }, /container\.parameters: is not supported/],
      [{ shedule: 'x' }, /unknown key "shedule"/],
      [{ cpus: 'many' }, /cpus: /],
      [{ constraints: [['rack', 'UNIQUE', '']] }, /constraints\.0\.1: /],
      [{ parents: ['a'] }, /either a schedule or parents/],
      [{ schedule: 'R/tomorrow/P1D' }, /schedule: .*not a date/],
      [{ scheduleTimeZone: 'Moon' }, /scheduleTimeZone: /],
      [{ epsilon: '15m' }, /epsilon: /],
      [{ command: '' }, /command: is required/],
    ] as const)
      assert.throws(() => fromChronos({ ...SMALL, ...change }), message);
  });

  it("is told apart from Tepui's format and Marathon's", () => {
    assert.deepEqual([SMALL, { ...SMALL, kind: 'job' }, { id: '/web' }].map(isChronosJob), [
      true,
      false,
      false,
    ]);
  });
});
