import assert from 'node:assert/strict';
import {
  fromChronos,
  isChronosJob,
  toChronos,
  translateChronos,
} from '../../../../../lib/workloads/spec/chronos/convert.js';
import { mergeChronosUpdate } from '../../../../../lib/workloads/spec/chronos/update.js';
import { covers } from '../../../../../lib/workloads/spec/chronos/kept-fields.js';
import { isOneOff, parseSpec, type JobSpec } from '../../../../../lib/workloads/spec/index.js';
import { JobRig } from './rig.js';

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

describe("an update in Chronos's JSON", () => {
  const own = (more: object): JobSpec =>
    parseSpec({ kind: 'job', name: 'own', command: 'true', count: 3, role: 'a', ...more }) as JobSpec;
  const updated = (stored: JobSpec, more: object): JobSpec =>
    parseSpec(mergeChronosUpdate(stored, fromChronos({ ...toChronos(stored), ...more }))) as JobSpec;

  it('changes nothing if it sends back what was listed', () => {
    const keys = { secrets: { A: 'b' }, missed: 'all', retryDelay: 3, priority: 60, env: { B: 'c' } };
    for (const trigger of [{ schedule: '0 3 * * *' }, { parents: ['other'] }, { manual: true }]) {
      const stored = own({ ...keys, ...trigger });
      assert.deepEqual(updated(stored, {}), stored);
    }
  });

  it('gives a job of Chronos the spec that a new job would get', () => {
    for (const [before, after] of [
      [SMALL, FULL],
      [FULL, SMALL],
    ])
      assert.deepEqual(parseSpec(mergeChronosUpdate(specOf(before), fromChronos(after))), specOf(after));
  });

  it('keeps the role unless it names one', () => {
    const roles = [undefined, 'b'].map((role) => updated(own({ manual: true }), { role }).role);
    assert.deepEqual(roles, ['a', 'b']);
  });

  it('can give a manual job a schedule or parents, or run it', () => {
    const stored = own({ manual: true });
    const { schedule } = SMALL;
    assertHas(updated(stored, { schedule }), { schedule, manual: false, count: 3 });
    assertHas(updated(stored, { schedule: undefined, parents: ['p'] }), { parents: ['p'], manual: false });
    assert.ok(isOneOff(updated(stored, { schedule: undefined })));
  });

  it('does not run a one-off job again that it sends back without repetitions', () => {
    assertHas(updated(own({}), { command: 'false' }), { schedule: 'R0//P1D', command: 'false', count: 3 });
  });

  it('is refused for a job whose listing Chronos could not read', () => {
    const stored = own({ manual: true, constraints: ['hostname UNIQUE'] });
    assert.throws(() => mergeChronosUpdate(stored, fromChronos({ ...SMALL, name: 'own' })), /tepui apply/);
  });
});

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

  it('each field reads back as it was written, and posting that changes nothing', () => {
    const network = { name: 'net', protocol: 'IPv4', labels: [{ key: 'k', value: 'v' }] };
    const portMappings = [{ hostPort: 8080, containerPort: 80, protocol: 'tcp' }];
    for (const written of [
      { epsilon: 'PT15M', scheduleTimeZone: 'PST', schedule: 'R/2030-01-01T02:00:00+01:00/P1D' },
      { schedule: 'R1/2030-01-01T02:00:00.000Z/PT0S', scheduleTimeZone: 'AET' },
      { schedule: undefined, parents: ['a'], epsilon: 'PT15M' },
      { async: true, softError: true, dataProcessingJobType: true, executorFlags: '-v', taskInfoData: 'x' },
      { maintainer: { team: 'data' }, constructor: 1 },
      { shell: false, command: '/bin/echo', arguments: ['echo', 'hello'] },
      { arguments: ['ignored'], uris: ['/srv/a'], fetch: [] },
      { command: 'https://example.com/run.sh', uris: [] },
      { container: { type: 'MESOS', image: 'debian', network: 'HOST', note: 'x' } },
      { container: { image: 'debian', network: 'USER', networkInfos: [{ ...network, portMappings }] } },
    ]) {
      const spec = specOf({ ...SMALL, ...written });
      const listed = JSON.parse(JSON.stringify(toChronos(spec))) as object;
      assert.ok(covers(listed, written), JSON.stringify([written, listed]));
      assert.deepEqual(specOf(listed), spec);
    }
  });

  it('a job that a release stored gains no annotation by being read and posted', () => {
    const stored = { ...specOf(FULL), annotations: { 'chronos/owner': '' } };
    assert.deepEqual(specOf(toChronos(stored)), stored);
  });

  it('what was written is not listed once the spec says otherwise', () => {
    const spec = specOf({ ...SMALL, epsilon: 'PT15M', maintainer: 'ops' });
    const listed = toChronos({ ...spec, startDeadline: 5 });
    assert.deepEqual(listed, { ...listed, epsilon: 'PT5S', maintainer: 'ops' });
    for (const kept of ['{"command":"other","role":"b"}', '{"runAsUser":"root"}', '[', 'null'])
      assert.deepEqual(
        toChronos({ ...spec, annotations: { 'chronos/written': kept } }),
        toChronos({ ...spec, annotations: {} }),
      );
  });

  it('unknown keys and fields without an effect get a warning', () => {
    const job = { ...SMALL, async: true, retrys: 1, container: { image: 'debian', note: 'x' } };
    const { warnings } = translateChronos(job);
    assert.deepEqual(warnings.map(({ path }) => path.join('.')).sort(), [
      'async',
      'container.note',
      'retrys',
    ]);
    assert.ok(warnings.some(({ text }) => text.endsWith('did you mean retries?')));
    assert.deepEqual(translateChronos(FULL).warnings, []);
  });

  it('a job without a schedule runs once, at once, and again with another command', () => {
    const rig = new JobRig();
    rig.apply(specOf({ name: 'now', command: 'true' }));
    rig.finish();
    rig.pass(2 * 86_400);
    assert.deepEqual(rig.summary('now'), ['succeeded@0']);
    rig.apply(specOf({ name: 'now', command: 'true again' }));
    rig.finish();
    assert.equal(rig.summary('now').length, 2);
  });

  it('with softError, a run that has failed for good starts its children, and still counts as a failure', () => {
    for (const softError of [true, false]) {
      const rig = new JobRig();
      rig.apply(
        specOf({
          name: 'top',
          command: 'x',
          schedule: 'R/2027-01-01T00:10:00Z/PT10M',
          retries: 1,
          softError,
        }),
      );
      rig.apply({ name: 'child', parents: ['top'] });
      const children: number[] = [];
      for (const [seconds, code] of [
        [600, 1],
        [60, 1],
        [540, 0],
        [600, 1],
        [60, 1],
      ] as const) {
        rig.pass(seconds);
        rig.finish(code, 'top');
        rig.finish(0, 'child');
        children.push(rig.runs('child').length);
      }
      assert.deepEqual(children, softError ? [0, 1, 2, 2, 3] : [0, 0, 1, 1, 1]);
      const { successes, failures } = rig.status('top');
      assert.deepEqual([successes, failures], [1, 2]);
    }
  });

  it("a container's parameters become keys of the spec, and read back", () => {
    const parameters = Object.entries({
      'cap-add': 'NET_BIND_SERVICE',
      ulimit: 'nofile=1024:2048',
      'shm-size': '65536k',
      env: 'A=1',
      volume: '/srv:/data:ro',
      user: '1000',
      'log-driver': 'syslog',
    }).map(([key, value]) => ({ key, value }));
    const job = { ...SMALL, runAsUser: 'root', container: { image: 'debian', parameters } };
    const spec = specOf(job);
    assertHas(spec, {
      capAdd: ['NET_BIND_SERVICE'],
      ulimits: { nofile: { soft: 1024, hard: 2048 } },
      shmSize: 64,
      env: { A: '1' },
      mounts: [{ source: '/srv', path: '/data', readOnly: true, noCopy: false }],
      imageUser: '1000',
    });
    assert.ok(covers(toChronos(spec), job), JSON.stringify(toChronos(spec)));
    assert.deepEqual(specOf(toChronos(spec)), spec);
    assert.match(translateChronos(job).warnings[0]!.text, /"log-driver" has no effect/);
    const container = { image: 'debian', parameters: [{ key: 'entrypoint', value: '/start' }] };
    assert.deepEqual(specOf({ ...SMALL, command: '', arguments: ['-v'], container }).command, [
      '/start',
      '-v',
    ]);
    assert.throws(() => specOf({ ...SMALL, container }), /"entrypoint" does not go with a shell/);
  });

  it('a command that is a URL is fetched and run', () => {
    const { command, uris } = specOf({ ...SMALL, command: 'https://example.com/bin/run.sh' });
    assert.deepEqual(
      [command, uris[0]!.uri, uris[0]!.executable],
      ['./run.sh', 'https://example.com/bin/run.sh', true],
    );
  });

  it('unsupported and bad fields are refused by name', () => {
    for (const [change, message] of [
      [{ executor: 'x' }, /executor: is not supported/],
      [{ schedule: null, shedule: 'x' }, /schedule: is missing.*"shedule"/],
      [{ schedule: '' }, /is empty. Give a schedule or parents/],
      [{ notes: JSON.parse(`${'['.repeat(40)}${']'.repeat(40)}`) as unknown }, /nested more than 32/],
      [{ container: { image: 'x', parameters: [{ key: 'pid', value: 'host' }] } }, /parameters\.0: "pid"/],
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
