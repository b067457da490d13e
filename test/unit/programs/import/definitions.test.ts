import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { layOut } from '../../../../lib/programs/import/definitions/spec-files.js';
import {
  encodeSpec,
  parseSchedule,
  parseSpec,
  type JobSpec,
  type Spec,
} from '../../../../lib/workloads/spec/index.js';
import { fromApp, fromPod } from '../../../../lib/workloads/spec/marathon/index.js';
import { loadSpecs } from '../../../../lib/workloads/spec-files/read/index.js';
import { JobRig } from '../../platform/orchestrator/jobs/rig.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { importReport, results, runImport } from './definitions-cli.js';

const app = (id: string, more: object = {}): object => ({ id, cmd: 'serve', ...more });
const POD = {
  id: '/pod',
  containers: [{ name: 'main', resources: { cpus: 0.1, mem: 32 }, exec: { command: { shell: 'serve' } } }],
};

describe('tepui import marathon and chronos, from files', () => {
  let dir: ReturnType<typeof tempDirectory>;
  let out: string;
  beforeEach(() => {
    dir = tempDirectory();
    out = path.join(dir.path, 'out');
    mkdirSync(path.join(dir.path, 'in'));
  });
  afterEach(() => dir.remove());

  function write(content: unknown, name = 'export.json'): string {
    const file = path.join(dir.path, 'in', name);
    writeFileSync(
      file,
      typeof content === 'string' || Buffer.isBuffer(content) ? content : JSON.stringify(content),
    );
    return file;
  }

  const written = (directory = out): Record<string, Spec> =>
    Object.fromEntries(loadSpecs([directory]).map(({ spec }) => [spec.name, spec]));

  it('writes specs that read back as what the API makes of each definition, with their text as it is', async () => {
    const env = { A: '$(var.x)', B: '$$(var.x)', C: 'no', D: ' #x', E: '007' };
    const status = {
      version: '2020-01-01T00:00:00.000Z',
      tasksRunning: 1,
      deployments: [],
      tasks: [{ id: 't' }],
    };
    const apps = [app('/shop/web', { env, ...status }), app('/compose'), app('/docker-compose')];
    write({ apps });
    write([{ id: '/pod', status: 'STABLE', spec: POD, instances: [] }], 'pods.json');
    const report = await importReport('marathon', path.join(dir.path, 'in'), '--out', out);
    assert.deepEqual([report.exitCode, report.summary.total], [0, 4]);
    assert.deepEqual(
      Object.values(written()).map(encodeSpec).sort(),
      [...apps.map((one) => fromApp(one)), fromPod(POD)].map(({ spec }) => encodeSpec(spec!)).sort(),
    );
    assert.equal(statSync(report.items[0]!.file!).mode & 0o077, 0);
    assert.deepEqual(report.commands, [`tepui apply -f ${out} --manager marathon --detach`]);
  });

  it('reads each form in which people save apps', async () => {
    const one = app('/a', { env: { GREETING: 'grüß "}' } });
    const text = JSON.stringify(one, null, 2);
    for (const content of [
      one,
      [one],
      { app: one },
      { id: '/', apps: [one], groups: [], pods: [] },
      `${text}\n${text}\n`,
      `HTTP/1.1 200 OK\r\nServer: x\r\n\r\n${text}`,
      `// a comment\n${text}`,
      `\u{feff}${text.replaceAll('\n', '\r\n')}`,
      Buffer.from(`\u{feff}${text}`, 'utf16le'),
      { apps: [{ ...one, tasks: [{ id: 'x'.repeat(2 ** 21) }] }] },
    ])
      assert.deepEqual(results(await importReport('marathon', write(content))), { '/a': 'ok' });
  });

  it('a bad app or file fails no other, and what depends on it is blocked', async () => {
    const groups = [
      { id: 'db', apps: [app('good'), app('bad', { cpus: 'many' })] },
      { id: 'web', dependencies: ['/db'], apps: [app('front')] },
    ];
    const apps = [
      app('/indirect', { dependencies: ['/web/front'] }),
      app('/fine', { dependencies: ['/db/good'] }),
      app('/dangling', { dependencies: ['/nowhere'] }),
      app('/x', { dependencies: ['/y'] }),
      app('/y', { dependencies: ['/x'] }),
      app('/twice'),
      app('/twice', { cmd: 'other' }),
      app('/key', { labels: { '$(var.x)': '' } }),
      7,
    ];
    const file = write({ id: '/', apps, groups });
    const broken = write('{"id": "/cut", "cmd": "se', 'broken.json');
    const report = await importReport('marathon', path.dirname(file), '--out', out);
    assert.deepEqual(results(report), {
      '/db/good': 'ok',
      '/fine': 'ok',
      '/db/bad': 'refused',
      '/web/front': 'blocked',
      '/indirect': 'blocked',
      '/dangling': 'blocked',
      '/x': 'refused',
      '/y': 'refused',
      '/twice': 'refused',
      '/key': 'refused',
      [`${file}.apps[8]`]: 'refused',
      [broken]: 'refused',
    });
    assert.deepEqual([report.exitCode, Object.keys(written())], [1, ['db/good', 'fine']]);
    assert.deepEqual(written(path.join(out, '.blocked'))['web/front']!.dependsOn, ['db/good', 'db/bad']);
    const { out: text } = await runImport('marathon', file);
    assert.match(text, /^refused {2}\/db\/bad\n +cpus: /m);
    assert.match(text, /^blocked {2}\/web\/front\n +depends on \/db\/bad, which is refused$/m);
    assert.match(text, /^11 read: 2 ok, 0 with a warning, 3 blocked by a dependency, 6 refused\.$/m);
  });

  it('says which groups to give the load balancers, and why, if an app has a service port', async () => {
    const db = app('/db', { ports: [12_002] });
    const web = app('/web', { ports: [12_001], labels: { HAPROXY_GROUP: 'internal,edge' } });
    const commandsFor = async (...apps: object[]) =>
      (await importReport('marathon', write(apps))).balancerCommands;
    assert.deepEqual(await commandsFor(app('/a')), []);
    assert.deepEqual(await commandsFor(db, web), ['tepui lb --group edge', 'tepui lb --group internal']);
    const { out: text } = await runImport('marathon', write(db), '--out', out);
    assert.match(text, /without --group serves only[^]*\n {2}tepui lb --group external\n[^]*tepui apply/);
  });

  it('the files of an app without warnings draw none when they are read', async () => {
    await importReport('marathon', write(app('/a')), '--out', out);
    assert.deepEqual(
      loadSpecs([out]).map(({ warnings }) => warnings),
      [[]],
    );
  });

  it("a job in a zone such as GMT+2 runs at that offset's time", async () => {
    const zones = ['GMT+2', 'GMT-08:00', 'GMT+0100', 'GMT-0'];
    const jobs = zones.map((scheduleTimeZone, i) => ({
      name: `j${i}`,
      command: 'true',
      schedule: 'R/2100-01-01T12:00:00Z/P1D',
      scheduleTimeZone,
    }));
    await importReport('chronos', write(jobs), '--out', out);
    const first = ({ schedule, timeZone }: JobSpec): number =>
      new Date(parseSchedule(schedule!, timeZone, 0)(0)!).getUTCHours();
    assert.deepEqual((Object.values(written()) as JobSpec[]).map(first), [10, 20, 11, 12]);
  });

  it('a job with no repetition left becomes a manual one', async () => {
    const job = {
      name: 'done',
      command: 'true',
      schedule: 'R0//PT1H',
      epsilon: 'PT60S',
      scheduleTimeZone: 'Europe/Paris',
    };
    const { items } = await importReport('chronos', write(job), '--out', out);
    assert.match(
      items[0]!.warnings.join(),
      /^has no repetition left \(R0\). It gets `manual: true`[^,]*, and runs only with `tepui jobs run`$/,
    );
    assert.match(readFileSync(items[0]!.file!, 'utf8'), /^manual: true$/m);
  });

  it('a group with enforceRole gives its role to the apps that name none', async () => {
    await importReport(
      'marathon',
      write({ id: '/shop', enforceRole: true, apps: [app('web')] }),
      '--out',
      out,
    );
    assert.equal(written()['shop/web']!.role, 'shop');
  });

  it('lists the secrets to store, and warns that the data of volumes stays behind', async () => {
    const volumes = [{ containerPath: 'data', mode: 'RW', persistent: { size: 10 } }];
    const secret = { env: { PW: { secret: 's' } }, secrets: { s: { source: '/db/password' } } };
    const file = write([app('/a', secret), app('/db', { ...secret, container: { type: 'MESOS', volumes } })]);
    const report = await importReport('marathon', file);
    assert.deepEqual(report.secrets, [{ name: 'db/password', usedBy: ['/a', '/db'] }]);
    assert.match(report.items[1]!.warnings.join(), /persistent volumes does not move/);
  });

  it('no name leaves the directory, shares a file, or reaches the terminal as a control sequence', async () => {
    const good = ['a/b', 'a_b', 'A_B', 'node_modules/x'];
    const jobs = [...good, '../../up', '.hidden', 'x\u001b[2J'].map((name) => ({
      name,
      command: 'true',
      schedule: 'R//P1D',
    }));
    const { out: text } = await runImport('chronos', write(jobs), '--out', out);
    assert.ok(!text.includes('\u001b'));
    assert.deepEqual(Object.keys(written()).sort(), good.toSorted());
    assert.equal(new Set(readdirSync(out).map((name) => name.toLowerCase())).size, good.length);
    assert.deepEqual(readdirSync(dir.path).sort(), ['in', 'out']);
  });

  it('overwrites nothing, and writes nothing if it can read nothing', async () => {
    for (const [content, message] of [
      ['', /is empty/],
      ['<html>', /is HTML/],
      [Buffer.from('{"id": "/grüß"}', 'latin1'), /is not UTF-8/],
    ] as const) {
      const { exitCode, err } = await runImport('marathon', write(content), '--out', out);
      assert.deepEqual([exitCode, message.test(err), existsSync(out)], [2, true, false], err);
    }
    const { items } = await importReport('marathon', write(app('/a')), '--out', out);
    const again = await runImport('marathon', write(app('/a', { cmd: 'other' })), '--out', out);
    assert.deepEqual([again.exitCode, /overwrites nothing/.test(again.err)], [2, true]);
    assert.match(readFileSync(items[0]!.file!, 'utf8'), /serve/);
  });

  it('a large export is split into parts within the limits of an apply, none of which needs a later one', async () => {
    const env = Object.fromEntries(['A', 'B'].map((name) => [name, 'x'.repeat(60_000)]));
    const apps = Array.from({ length: 10 }, (_, i) =>
      app(`/a${i}`, { env, dependencies: i < 9 ? [`/a${i + 1}`] : [] }),
    );
    const { commands } = await importReport('marathon', write({ apps }), '--out', out);
    assert.deepEqual(
      commands.map((line) => line.split(' ')[3]),
      ['part-1', 'part-2'].map((one) => path.join(out, one)),
    );
    assert.deepEqual(Object.keys(written(path.join(out, 'part-2'))), ['a0', 'a1']);
    const spec = parseSpec({ name: 'a', command: 'serve' });
    const small = { id: '', kind: 'app', source: '', result: 'ok', causes: [], warnings: [] } as const;
    const plan = Array.from({ length: 1001 }, (_, i) => ({ ...small, spec: { ...spec, name: `a${i}` } }));
    assert.equal(layOut(out, plan).parts.length, 3);
  });

  it('imported jobs run neither before they are resumed nor for past times', async () => {
    const status = { successCount: 3, lastSuccess: '2020-01-01T00:00:00.000Z', async: false, executor: '' };
    const file = write([
      { name: 'hourly', command: 'true', schedule: 'R/2020-01-01T00:00:00.000Z/PT1H', ...status },
      { name: 'off', command: 'true', parents: ['hourly'], disabled: true },
      { name: 'once', command: 'true' },
    ]);
    const report = await importReport('chronos', file, '--out', out);
    assert.deepEqual(results(report), { hourly: 'ok', off: 'warning', once: 'warning' });
    assert.match(report.warnings.join(), /none runs twice/);
    const rig = new JobRig();
    for (const spec of Object.values(written())) rig.apply(spec);
    rig.pass(5400);
    await importReport('chronos', file, '--out', `${out}2`, '--no-pause');
    for (const spec of Object.values(written(`${out}2`))) rig.apply(spec);
    rig.pass(1800);
    rig.finish();
    assert.deepEqual(
      ['hourly', 'off', 'once'].map((name) => rig.summary(name)),
      [['succeeded@7200'], [], []],
    );
  });
});
