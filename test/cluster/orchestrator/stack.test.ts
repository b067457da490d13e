// Tags: slow
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Operator, type ServiceInput, type StoredVolume } from '../../../lib/client/index.js';
import { systemPorts } from '../../../lib/client/internal/index.js';
import { main } from '../../../lib/interfaces/cli/index.js';
import { Harness, type Finished } from '../../unit/interfaces/cli/harness.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { tempDirectory } from '../../support/temp-directory.js';

const QUICK = 'mem: 16\nupdate: { stableFor: 0.1 }';

describe('a stack of services and jobs on a cluster', () => {
  let cluster: DevCluster;
  let operator: Operator;
  let dir: ReturnType<typeof tempDirectory>;
  let files: string[];

  function write(name: string, text: string): string {
    const file = path.join(dir.path, name);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, text);
    return file;
  }
  /** With an answer, it is on a terminal. */
  async function run(argv: readonly string[], answer?: string): Promise<Finished> {
    const harness = new Harness();
    Object.assign(harness.env, { TEPUI_MASTERS: cluster.grpcAddresses.join(), TEPUI_TIMEOUT: '60' });
    const ask = (question: string) => (
      harness.io.err(question),
      answer === undefined ? null : Promise.resolve(answer)
    );
    const exitCode = await main(argv, { ...harness.io, ports: systemPorts, ask });
    return { exitCode, out: harness.out, err: harness.err };
  }
  const tepui = (...argv: string[]): Promise<Finished> => run(argv);
  async function succeeds(...argv: string[]): Promise<string> {
    const { exitCode, out, err } = await tepui(...argv);
    assert.equal(exitCode, 0, out + err);
    return out;
  }
  async function states(): Promise<string[]> {
    const all = [...(await operator.services.list()).items, ...(await operator.jobs.list()).items];
    return all.map(({ name, state }) => `${name} ${state}`);
  }
  const ends = (): string[] => readFileSync(path.join(dir.path, 'ends'), 'utf8').trim().split('\n');

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1 });
    operator = new Operator({ addresses: cluster.grpcAddresses, timeoutMs: 60_000 });
    dir = tempDirectory();
    const logsEnd = (name: string): string =>
      `command: trap 'echo ${name} >> ${dir.path}/ends; exit' TERM; sleep 600 & wait\n${QUICK}`;
    write(
      'shop/db.yaml',
      `name: $(var.group)/db\n${logsEnd('db').replace('sleep', 'touch data/row; sleep')}\nvolumes: [{ path: data, size: 1 }]`,
    );
    write('shop/web.env', 'GREETING="hello there"');
    write(
      'shop/web.yaml',
      `name: $(var.group)/web
${logsEnd('web')}
instances: $(var.count:-1)
dependsOn: [$(var.group)/db]
drainDelay: 0.5
envFile: web.env
workingDir: app/bin
ready: { command: 'test "$PWD" -ef "$MESOS_SANDBOX/app/bin"', interval: 0.1 }`,
    );
    write('shop/nightly.yaml', "kind: job\nname: $(var.group)/nightly\ncommand: 'true'\nschedule: 0 3 1 1 *");
    files = ['-f', path.join(dir.path, 'shop'), '--var-file', write('shop.env', 'group=shop')];
  });

  after(async () => {
    operator.close();
    await cluster.stop();
    dir.remove();
  });

  it('differs from its files until they are applied', async () => {
    const before = await tepui('diff', ...files);
    assert.deepEqual([before.exitCode, await states()], [1, []]);
    assert.match(before.out, /^\+ service shop\/db: create$/m);
    await succeeds('apply', ...files);
    assert.equal(await succeeds('diff', ...files), '');
    const scaled = await tepui('diff', ...files, '--var', 'count=2');
    assert.deepEqual(
      [scaled.exitCode, scaled.out],
      [1, '~ service shop/web: scale\n    ~ instances: 1 → 2\n'],
    );
    assert.equal((await tepui('diff', ...files, '--var', 'cuont=2', '--strict')).exitCode, 2);
  });

  it('runs exec in the working directory, with the variables of envFile', async () => {
    const [taskId] = (await operator.services.get('shop/web')).instances[0]!.taskIds;
    assert.match(
      await succeeds('exec', taskId!, '--', 'sh', '-c', 'echo $PWD $GREETING'),
      /\/app\/bin hello there\n$/,
    );
  });

  it('is not changed by a command with one wrong name', async () => {
    const before = [await states(), (await operator.services.get('shop/web')).version];
    for (const argv of [
      ...['stop', 'restart', 'remove'].map((verb) => ['services', verb, 'shop/web', 'shop/wbe']),
      ...['pause', 'remove'].map((verb) => ['jobs', verb, 'shop/nightly', 'shop/wbe']),
      ['delete', 'shop/web', 'shop/wbe'],
    ]) {
      const { exitCode, err } = await tepui(...argv);
      assert.equal(exitCode, 3, argv.join(' '));
      assert.match(err, /there is no .*"shop\/wbe"/);
    }
    assert.match((await tepui('delete', 'shop')).err, /for the group, write shop\//);
    assert.match((await tepui('delete', 'shop/db')).err, /it needs shop\/db, which would be deleted/);
    assert.equal((await tepui('delete', '/')).exitCode, 3);
    assert.match((await run(['delete', 'shop/'], 'no')).err, /job shop\/nightly[^]*was not confirmed/);
    await succeeds('delete', 'shop/', '--dry-run');
    assert.deepEqual([await states(), (await operator.services.get('shop/web')).version], before);
  });

  it('stops dependents first, stays stopped through an apply, and starts again', async () => {
    assert.match(
      await succeeds('services', 'stop', 'shop/'),
      /shop\/web: stopped; `tepui services start shop\/web` starts 1 instance/,
    );
    assert.deepEqual(ends(), ['web', 'db']);
    assert.match(await succeeds('apply', ...files, '--var', 'count=2'), /shop\/web \(stopped\): scale/);
    assert.doesNotMatch((await tepui('doctor', '--ignore', 'no-backup')).out, /shop\//);
    assert.match(
      await succeeds('services', 'start', 'shop/web', 'shop/db'),
      /shop\/web: .*2 of 2 instances ready/,
    );
  });

  it('is deleted by its files, dependents first, and keeps its volumes unless asked', async () => {
    rmSync(path.join(dir.path, 'ends'));
    assert.match(await succeeds('delete', ...files), /The volumes of shop\/db stay/);
    assert.deepEqual([await states(), ends()], [[], ['web', 'web', 'db']]);
    const kept = async () => (await operator.volumeData.list({})).filter(({ released }) => !released).length;
    assert.equal(await kept(), 1);
    const [{ id }] = (await operator.volumeData.list({})) as [StoredVolume];
    assert.ok(
      (await succeeds('delete', ...files, '--volumes', '--dry-run')).includes(`- the data of volume ${id}`),
    );
    assert.match((await tepui('delete', ...files, '--volumes')).err, /Nothing was changed. Add --yes/);
    assert.equal(await kept(), 1);
    assert.match(
      await succeeds('delete', ...files, '--volumes', '--yes'),
      /service shop\/db: does not exist/,
    );
    assert.equal(await kept(), 0);
  });

  it('is not said to be removed by files that name nothing', async () => {
    const { out, err } = await tepui('delete', ...files);
    assert.doesNotMatch(out, /removed/);
    assert.match(err, /^warning: nothing was deleted/);
    assert.match((await tepui('delete', path.join(dir.path, 'shop/web.yaml'))).err, /write -f before it/);
  });

  it("shows a failed job's stderr where the run is awaited, and after the job is deleted", async () => {
    const file = write('once.yaml', 'kind: job\nname: o/once\nretries: 0\ncommand: echo fatal >&2; exit 4');
    for (const argv of [
      ['apply', '-f', file],
      ['jobs', 'run', 'o/once', '--wait'],
    ]) {
      const { exitCode, err } = await tepui(...argv);
      assert.deepEqual([exitCode, /^fatal$/m.test(err)], [1, true], err);
    }
    assert.match((await tepui('logs', 'once')).err, /no service, job or task .* did you mean o\/once\?/);
    await succeeds('delete', 'o/once');
    assert.equal((await tepui('logs', 'o/once')).err, 'fatal\n');
  });

  it('says in the logs why a program could not start', async () => {
    const file = write('typo.yaml', 'kind: job\nname: typo\nretries: 0\ncommand: [pyhton3, x.py]');
    assert.equal((await tepui('apply', '-f', file)).exitCode, 1);
    const [task] = (await operator.jobs.getRun('typo', 1)).tasks;
    for (const name of ['typo', task!.taskId])
      assert.match((await tepui('logs', name)).err, /pyhton3 ENOENT/);
    await succeeds('delete', 'typo');
  });

  const idle = (name: string, more: Partial<ServiceInput> = {}): ServiceInput => ({
    name,
    command: 'true',
    instances: 0,
    ...more,
  });

  it('is pruned by an empty directory, and not by an empty file', async () => {
    await operator.services.apply([idle('last')], { manager: 'git' });
    const prune = ['--prune', '--manager', 'git'];
    assert.equal((await tepui('apply', '-f', write('empty.yaml', ''), ...prune)).exitCode, 2);
    const empty = path.dirname(write('empty/.gitkeep', ''));
    assert.equal((await tepui('apply', '-f', empty)).exitCode, 2);
    assert.match(await succeeds('apply', '-f', empty, ...prune), /- service last: delete/);
    assert.deepEqual(await states(), []);
  });

  it('starts without failing for the earlier failure of a service that was not stopped', async () => {
    await operator.services.apply([idle('s/db')]);
    await succeeds('services', 'stop', 's/db');
    const file = write('s.yaml', `name: s/web\ncommand: sleep 600\ndependsOn: [s/db]\n${QUICK}`);
    assert.equal((await tepui('apply', '-f', file)).exitCode, 1);
    const { exitCode, err } = await tepui('services', 'start', 's/');
    assert.deepEqual([exitCode, /version 1 of s\/web has failed/.test(err)], [0, true], err);
    await succeeds('delete', 's/', '--yes');
  });

  it('never gets a dependency and its removal both, when they are sent at once', async () => {
    const { services } = operator;
    for (let round = 0; round < 10; round++) {
      const target = `target-${round}`;
      await services.apply([idle(target)]);
      const results = await Promise.allSettled([
        services.apply([idle(`user-${round}`, { dependsOn: [target] })]),
        services.apply([], { remove: [{ kind: 'service', name: target }] }),
      ]);
      assert.deepEqual(results.map(({ status }) => status).sort(), ['fulfilled', 'rejected']);
    }
  });

  it('takes many new dependents of one service at once', async () => {
    await operator.services.apply([idle('many/base')]);
    const specs = Array.from({ length: 30 }, (_, i) => idle(`many/s${i}`, { dependsOn: ['many/base'] }));
    await Promise.all(specs.map((spec) => operator.services.apply([spec])));
    assert.equal((await succeeds('services', 'remove', 'many/')).match(/: removed$/gm)?.length, 31);
  });
});
