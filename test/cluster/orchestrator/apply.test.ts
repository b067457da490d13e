// Tags: slow, ci
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { main } from '../../../lib/interfaces/cli/index.js';
import { Operator } from '../../../lib/client/index.js';
import { systemPorts } from '../../../lib/client/internal/index.js';
import { Harness, type Finished } from '../../unit/interfaces/cli/harness.js';
import { WEB_SERVER } from '../../unit/platform/orchestrator/support/service-client.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { tempDirectory } from '../../support/temp-directory.js';

const TIMEOUT_MS = 60_000;

function web(more: string): string {
  return `name: web
command: ${JSON.stringify(WEB_SERVER)}
mem: 32M
ports: [http]
health: { path: /health, interval: 100ms }
${more}
`;
}

describe('tepui apply, services and rollout on a cluster', () => {
  let cluster: DevCluster;
  let operator: Operator;
  let dir: ReturnType<typeof tempDirectory>;

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1 });
    operator = new Operator({ addresses: cluster.grpcAddresses, timeoutMs: TIMEOUT_MS });
    dir = tempDirectory();
  });

  after(async () => {
    operator.close();
    await cluster.stop();
    dir.remove();
  });

  function start(
    argv: readonly string[],
    terminal = false,
  ): { harness: Harness; finished: Promise<Finished> } {
    const harness = new Harness();
    Object.assign(harness.env, { TEPUI_MASTERS: cluster.grpcAddresses.join(), TEPUI_TIMEOUT: '60' });
    const io = { ...harness.io, ports: systemPorts, terminals: { out: terminal, err: terminal } };
    return {
      harness,
      finished: main(argv, io).then((exitCode) => ({ exitCode, out: harness.out, err: harness.err })),
    };
  }
  const tepui = (...argv: string[]): Promise<Finished> => start(argv).finished;
  async function succeeds(...argv: string[]): Promise<string> {
    const { exitCode, out, err } = await tepui(...argv);
    assert.equal(exitCode, 0, out + err);
    return out;
  }
  function file(name: string, text: string): string {
    mkdirSync(path.dirname(path.join(dir.path, name)), { recursive: true });
    writeFileSync(path.join(dir.path, name), text);
    return path.join(dir.path, name);
  }
  async function bodies(): Promise<string[]> {
    const ready = (await operator.services.get('web')).instances.filter((one) => one.ready);
    return Promise.all(
      ready.map(async ({ ports }) => (await fetch(`http://127.0.0.1:${ports[0]!.port}/`)).text()),
    );
  }
  const names = async (): Promise<string[]> => (await operator.services.list()).items.map(({ name }) => name);

  it('a dry run shows what would be created, and creates nothing', async () => {
    const out = await succeeds('apply', '-f', file('web.yaml', web('env: { BODY: one }')), '--dry-run');
    assert.match(out, /^\+ service web: create\n(?:.*\n)* {4}\+ env\.BODY: \(hidden\)\n/);
    assert.deepEqual(await names(), []);
  });

  it('apply returns once the instances serve, and changes nothing the second time', async () => {
    const name = file('web.yaml', web('env: { BODY: one }'));
    assert.match(await succeeds('apply', '-f', name), /web: version 1 is deployed, 1 of 1 instance ready\n$/);
    assert.deepEqual(await bodies(), ['one']);
    assert.match(
      await succeeds('apply', '-f', name),
      /^ {2}service web: unchanged\nweb: version 1 is deployed/,
    );
  });

  it('a preview shows values only with --show-values or --json', async () => {
    const name = file('web.yaml', web('env: { BODY: hunter2 }'));
    for (const verb of [['diff'], ['apply', '--dry-run']]) {
      const preview = async (...flags: string[]): Promise<string> =>
        (await start([...verb, '-f', name, ...flags]).finished).out;
      assert.match(await preview(), /~ env\.BODY: \(hidden\)\nAdd --show-values/);
      assert.match(await preview('--show-values'), /~ env\.BODY: one → hunter2\n(?!Add)/);
      assert.match(await preview('--json'), /"hunter2"/);
    }
  });

  it('an update shows its diff, and a bar on a terminal', async () => {
    const { out, exitCode } = await start(['apply', '-f', file('web.yaml', web('env: { BODY: two }'))], true)
      .finished;
    assert.equal(exitCode, 0);
    assert.ok(out.includes('~ service web: update to version 2, which replaces its instances'), out);
    assert.ok(out.includes('~ env.BODY: (hidden)'), out);
    assert.ok(out.includes('web  [####################]  version 2 is deployed'), out);
    assert.deepEqual(await bodies(), ['two']);
  });

  it('a version that fails is reported with its rollback, and exits with 1', async () => {
    const broken = 'name: web\ncommand: exit 7\nports: [http]\nhealth: /\nupdate: { maxFailures: 1 }';
    const { out, err, exitCode } = await tepui('apply', '-f', file('web.yaml', broken));
    assert.match(err, /`tepui logs web\.\w+ --stderr`/);
    assert.match(
      out,
      /web: version 3 failed: .*status 7.*; rolled back as version 4, 1 of 1 instance ready\n$/,
    );
    assert.equal(exitCode, 1);
    assert.deepEqual(await bodies(), ['two']);
    assert.equal((await tepui('rollout', 'status', 'web')).exitCode, 1);
  });

  it("a mistyped command shows the program's error as safe text, and is not called ready again and again", async () => {
    const command = String.raw`printf '\033[2Jstarting\n' >&2; pyhton3 app.py`;
    const { out, err, exitCode } = await tepui(
      'apply',
      '-f',
      file('typo.json', JSON.stringify({ name: 'typo', command, update: { stableFor: 300 } })),
    );
    await succeeds('services', 'remove', 'typo');
    assert.equal(exitCode, 1);
    assert.match(err, /stderr of typo:\n {2}starting\n {2}.*pyhton3: .*not found\n/);
    assert.doesNotMatch(out, /instance ready.* failed/);
  });

  it('a canary waits for its promotion, and undo returns to an earlier version', async () => {
    const canary = file('web.yaml', web('env: { BODY: three }\nupdate: { strategy: canary }'));
    assert.match(await succeeds('apply', '-f', canary), /`tepui rollout promote web`/);
    assert.deepEqual((await bodies()).sort(), ['three', 'two']);
    await succeeds('rollout', 'promote', 'web');
    assert.deepEqual(await bodies(), ['three']);
    await succeeds('rollout', 'undo', '/web', '--to', '1');
    assert.deepEqual(await bodies(), ['one']);
    assert.match(await succeeds('services', 'versions', 'web'), /^ +6 .* undo +yes +env, update$/m);
  });

  it('scale and restart wait for their instances', async () => {
    await succeeds('services', 'scale', 'web', '2');
    const before = (await operator.services.get('web')).instances.map(({ id }) => id);
    assert.equal(before.length, 2);
    await succeeds('services', 'restart', 'web');
    const shown = await succeeds('services', 'show', 'web');
    assert.match(shown, /^Service web is healthy: 2 of 2 ready/);
    assert.deepEqual(
      before.filter((id) => shown.includes(id)),
      [],
    );
    assert.match(await succeeds('services'), /^web +healthy +2\/2 /m);
  });

  it('the spec that show prints applies without a change', async () => {
    const printed = file('shown.yaml', await succeeds('services', 'show', 'web', '--spec'));
    assert.match(await succeeds('apply', '-f', printed, '--dry-run'), /service web: unchanged/);
  });

  it('more than any agent has is refused with file and line, and the other specs are not stored', async () => {
    const name = file(
      'big.yaml',
      'name: small\ncommand: sleep 600\n---\nname: big\ncommand: sleep 600\nmem: 900T\n',
    );
    const { err, exitCode } = await tepui('apply', '-f', name);
    assert.ok(
      err.startsWith(`tepui: ${name}: line 6: service big: mem: 943718400 MB is more than any agent has`),
      err,
    );
    assert.equal(exitCode, 2);
    assert.deepEqual(await names(), ['web']);
  });

  it('an instance that fits no agent is explained, and Ctrl-C leaves its deployment running', async () => {
    const { harness, finished } = start([
      'apply',
      '-f',
      file('far.yaml', 'name: far\ncommand: sleep 600\nconstraints: rack IS moon'),
    ]);
    await eventually(() => /far: version 1, .*rack IS moon/.test(harness.out), TIMEOUT_MS);
    harness.interrupt();
    assert.equal((await finished).exitCode, 130);
    assert.match(await succeeds('explain', 'far'), /^service far:\n {2}1 waiting.*rack IS moon/);
    assert.match(await succeeds('services', 'remove', 'far'), /far: removed\n$/);
  });

  it('prune deletes what left the directory, and nothing of another manager', async () => {
    const app = file('git/app.json', '{"id": "/shop/app", "cmd": "sleep 600", "cpus": 0.1}');
    file(
      'git/job.json',
      '{"name": "report", "command": "true", "schedule": "R/2099-01-01T00:00:00Z/P1D", "disk": 1}',
    );
    const apply = (): Promise<string> =>
      succeeds('apply', '-f', path.dirname(app), '--prune', '--manager', 'git');
    await apply();
    assert.deepEqual(await names(), ['shop/app', 'web']);
    rmSync(app);
    assert.match(
      await apply(),
      /job report: unchanged\n {4}schedule: every day .*\n- service shop\/app: delete\n(?:.*\n)*shop\/app: removed\n$/,
    );
    assert.deepEqual(await names(), ['web']);
    assert.match(await succeeds('explain', 'report'), /^job report:\n.*2099/);
  });

  it('replace gives a stateful instance an empty volume, and kill does not', async () => {
    const spec =
      'name: db\ncommand: echo started >> data/log; cat data/log; exec sleep 600\nvolumes: [{ path: data, size: 1 }]';
    await succeeds('apply', '-f', file('db.yaml', spec));
    const starts = (count: number, after = ''): Promise<string> =>
      eventually(async () => {
        const [instance] = (await operator.services.get('db')).instances;
        if (instance?.ready !== true || instance.id === after) return false;
        return (await succeeds('logs', instance.id)) === 'started\n'.repeat(count) && instance.id;
      }, TIMEOUT_MS);
    const first = await starts(1);
    await succeeds('services', 'kill', 'db', '0');
    const second = await starts(2, first);
    await succeeds('services', 'replace', 'db', '0', '--yes');
    await starts(1, second);
    await succeeds('services', 'remove', 'db', '--volumes');
    await eventually(async () => (await operator.volumes.list()).length === 0, TIMEOUT_MS);
  });

  it('apply returns the result of a one-off job, and an unchanged apply repeats it without a run', async () => {
    const others = '---\n{kind: job, name: child, parents: [once], command: sleep 600, mem: 32}';
    const once = (command: string): string =>
      file('once.yaml', `{kind: job, name: once, command: ${command}, mem: 32}\n${others}`);
    for (const _ of ['first', 'unchanged']) {
      const { exitCode, out, err } = await tepui('apply', '-f', once('exit 3'));
      assert.match(out, /job once: run 1 failed: .*status 3\n$/);
      assert.match(err, /`tepui jobs logs once 1 --stderr`/);
      assert.equal(exitCode, 1);
    }
    assert.doesNotMatch(await succeeds('apply', '-f', once('exit 3'), '--detach'), /run 1/);
    assert.match(await succeeds('apply', '-f', once('exit 0')), /job once: run 2 succeeded\n$/);
    assert.match(await succeeds('jobs'), /^once .* ago: .*status 3$/m);
    await operator.jobs.remove('once', 'child');
  });

  it('a migration runs before its version, fails the deployment, and is retried by an unchanged apply', async () => {
    const [log, allowed] = [file('migration.log', ''), path.join(dir.path, 'allowed')];
    const name = file(
      'migration.yaml',
      `{kind: job, name: migrate, command: 'echo migrate >> ${log}; test -e ${allowed}', mem: 32}
---
{name: shop, command: 'echo start >> ${log}; exec sleep 600', mem: 32, update: {stableFor: 0.5}, dependsOn: [job:migrate]}`,
    );
    const { exitCode, out } = await tepui('apply', '-f', name);
    assert.match(out, /shop: version 1 failed: run 1 of job migrate failed: .*status 1/);
    assert.equal(exitCode, 1);
    file('allowed', '');
    assert.match(
      await succeeds('apply', '-f', name),
      /its deployment is tried again\n[^]*version 1 is deployed/,
    );
    assert.equal(readFileSync(log, 'utf8'), 'migrate\nmigrate\nstart\n');
    assert.match(await succeeds('jobs', 'history', 'migrate'), /2 +succeeded +shop version 1 /);
  });

  it('apply ends when a dependency fails, and deploys both after its repair', async () => {
    const both = (d1: string): string =>
      file(
        'both.yaml',
        `{name: d1, command: ${d1}, mem: 32, update: {stableFor: 1, maxFailures: 1}}
---
{name: d2, command: sleep 600, mem: 32, update: {stableFor: 0.1}, dependsOn: [d1]}`,
      );
    const { exitCode, out } = await tepui('apply', '-f', both('exit 1'));
    assert.match(out, /d2: version 1 failed: its dependency d1 failed/);
    assert.equal(exitCode, 1);
    assert.match(await succeeds('apply', '-f', both('sleep 600')), /d2: version 1 is deployed/);
  });

  it('apply waits for an instance without a check to stay up, and returns when a green side awaits promotion', async () => {
    const update = '{stableFor: 2, strategy: blue-green, autoPromote: false}';
    const apply = (seconds: number): Promise<string> =>
      succeeds(
        'apply',
        '-f',
        file('green.yaml', `{name: green, command: sleep ${seconds}, mem: 32, update: ${update}}`),
      );
    const first = await apply(600);
    assert.match(await apply(601), /version 2 has 1 instance ready. Go on with/);
    assert.match(first, /waiting for 1 instance to stay up/);
  });

  it('an apply that another one overtakes exits with 1', async () => {
    const spec = 'name: raced\ncommand: sleep 600\nmem: 32\nupdate: {stableFor: 0.1}\n';
    const { harness, finished } = start([
      'apply',
      '-f',
      file('first.yaml', `${spec}constraints: rack IS moon`),
    ]);
    await eventually(() => /raced: version 1, /.test(harness.out), TIMEOUT_MS);
    await succeeds('apply', '-f', file('second.yaml', spec));
    const { exitCode, out } = await finished;
    assert.match(out, /raced: version 1 was superseded by version 2/);
    assert.equal(exitCode, 1);
  });
});
