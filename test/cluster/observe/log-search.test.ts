// Tags: slow
import assert from 'node:assert/strict';
import type { ServiceInput } from '../../../lib/client/index.js';
import { relayService, routesService } from '../../../lib/protocol/wire/index.js';
import { TIMEOUT_MS, SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';
import { eventually } from '../../support/eventually.js';
import {
  SMALL_SERVICE,
  cliEnv,
  numbers,
  printedLines,
  runCli,
  runCliOnTerminal,
  searchAll,
  teamToken,
} from '../../support/log-search.js';
import { TepuiProcess, type Ending } from '../../support/tepui-process.js';

describe('searching logs without history', function () {
  this.timeout(600_000);
  let cluster: SecuredCluster;
  let [red, blue] = ['', ''];
  const logs = (token: string, ...args: string[]): Promise<Ending> => runCli(cluster, token, 'logs', ...args);

  async function deploy(name: string, role: string, command: string, text: string): Promise<void> {
    await cluster.admin.services.apply([
      { ...SMALL_SERVICE, name, role, command: `${command}; exec sleep 600` },
    ]);
    await cluster.waitFor(
      text,
      async () => (await searchAll(cluster.admin, { name, text })).texts.length > 0,
    );
  }

  async function runJob(name: string, count: number): Promise<void> {
    const job = {
      kind: 'job',
      name,
      role: 'red',
      cpus: 0.01,
      mem: 16,
      count,
      parallelism: 50,
      command: 'echo done; echo other',
    };
    await cluster.admin.services.apply([job as ServiceInput]);
    await cluster.admin.jobs.wait(name, 0);
  }

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    await cluster.startAgent({}, { logs: { maxFileMb: 1, maxFiles: 2 }, sandboxes: { maxCount: 2000 } });
    [red, blue] = [await teamToken(cluster, 'red'), await teamToken(cluster, 'blue')];
  });
  after(() => cluster.stop());

  it('finds the tasks that the masters have forgotten, for their team only', async () => {
    await runJob('nightly', 6);
    await runJob('many', 1000);
    assert.ok((await cluster.admin.tasks({ completed: true })).items.every(({ name }) => name === 'many'));
    assert.equal((await searchAll(cluster.admin, { name: 'many', limit: 700 })).texts.length, 2000);
    const { code, stdout, stderr } = await logs(red, 'nightly', '--since', '1h', '--grep', 'one');
    assert.deepEqual([code, stderr, printedLines(stdout)], [0, '', Array(6).fill('done')]);
    assert.deepEqual(
      printedLines((await logs(red, 'nightly', '--since', '1h', '-n', '1')).stdout),
      Array(6).fill('other'),
    );
    assert.deepEqual(printedLines((await logs(red, 'nightly', '--grep', 'one', '-n', '2')).stdout), [
      'done',
      'done',
    ]);
    assert.equal((await logs(red, 'nightly', '--until', '1h')).stdout, '');
    assert.match(
      (await logs(blue, 'nightly', '--since', '1h')).stderr,
      /no service, job or task has the name/,
    );
    assert.deepEqual(await searchAll(cluster.operator(blue), {}), { texts: [], gaps: [] });
  });

  it('gives each team its own lines of a name that has passed from one to the other', async () => {
    await deploy('web', 'red', 'echo of red', 'of red');
    await cluster.admin.services.remove('web');
    await cluster.waitFor('the removal', async () => !(await cluster.admin.logs.exists('web')));
    await deploy('web', 'blue', 'echo of blue', 'of blue');
    assert.deepEqual(await logs(blue, 'web', '--since', '1h'), { code: 0, stdout: 'of blue\n', stderr: '' });
    assert.deepEqual(await logs(red, 'web', '--grep', 'of'), { code: 0, stdout: 'of red\n', stderr: '' });
  });

  it('follows on from the middle of a line, without a repeat or a gap', async () => {
    const gate = `${cluster.dir}/gate`;
    await deploy(
      'talk',
      'red',
      `seq -f n%g 50; printf n5; until [ -e ${gate} ]; do sleep 0.1; done; echo 1; echo other; echo n52`,
      'n50',
    );
    const follower = new TepuiProcess(['logs', 'talk', '--grep', 'n5', '-n', '1', '-f'], {
      env: cliEnv(cluster, red),
    });
    await follower.line(/n50/);
    cluster.write('gate', '');
    await follower.line(/n52/);
    assert.equal((await follower.end('SIGINT')).stdout, 'n50\nn51\nn52\n');
  });

  it('joins lines across a rotation, and says that rotation has deleted some', async () => {
    await deploy('flood', 'red', `seq -f '%g ${'x'.repeat(300)}' 9000`, '9000');
    const { stdout, stderr } = await logs(red, 'flood', '--since', '1h');
    const found = printedLines(stdout)
      .slice(1)
      .map((line) => line.slice(0, -301));
    assert.deepEqual(found, numbers(Number(found[0]), 9000));
    assert.ok(found.length > 4000);
    assert.match(stderr, /^tepui: rotation may have deleted the stdout of flood\.\w+ before \S+\n$/);
    assert.match(
      (await logs(red, 'flood', '--grep', 'absent', '--json')).stdout,
      /^\{"text":"","missing":\{"cause":"rotation"/,
    );
    assert.deepEqual((await searchAll(cluster.operator(blue), { text: 'x' })).gaps, []);
  });

  it('keeps gaps out of the JSON of a command without --until and --grep', async () => {
    const { stdout, stderr } = await logs(red, 'flood', '--since', '1h', '--json');
    assert.match(stderr, /rotation may have deleted/);
    assert.equal(stdout.includes('"missing"'), false);
  });

  it('says on a terminal that earlier tasks have output', async () => {
    const hint = async (): Promise<string> => (await runCliOnTerminal(cluster, red, 'logs', 'twice')).stderr;
    await deploy('twice', 'red', 'echo first', 'first');
    assert.equal(await hint(), '');
    await deploy('twice', 'red', 'echo second', 'second');
    await cluster.waitFor('the hint', async () => (await hint()).includes('`tepui logs twice --since 1d`'));
    assert.deepEqual(await logs(red, 'twice'), { code: 0, stdout: 'second\n', stderr: '' });
    assert.deepEqual(printedLines((await logs(red, 'twice', '--since', '1d')).stdout), ['first', 'second']);
  });

  it('has events for maintenance and for a new size of a volume', async () => {
    const spec = {
      ...SMALL_SERVICE,
      name: 'site',
      instances: 0,
      command: 'true',
      ports: [{ name: 'http', lb: {} }],
    };
    for (const size of [10, 20])
      await cluster.admin.services.apply([{ ...spec, volumes: [{ path: 'data', size }] }]);
    for (const on of [true, false])
      await cluster.admin.invoke(routesService.methods.setMaintenance, { service: 'site', on });
    const { stdout } = await runCli(cluster, cluster.bootstrap.token, 'timeline', 'site');
    assert.deepEqual(stdout.match(/volume size: .*|maintenance-\w+/g), [
      'volume size: 20 MB',
      'maintenance-on',
      'maintenance-off',
    ]);
  });

  it("refuses a client that sends an agent the masters' search call", async () => {
    await assert.rejects(
      cluster.admin.invoke(relayService.methods.callAgent, { agent_id: 'any', search: { step: 'TARGETS' } }),
      /only masters send `search`/,
    );
  });

  it('refuses bad input with one error', async () => {
    const system = await logs(cluster.bootstrap.token, '--system');
    assert.match(system.stderr, /tepui install history/);
    assert.deepEqual([system.code, /upgrade/.test(system.stderr)], [2, false]);
    for (const [args, error] of [
      [['web', '--until', '1m', '-f'], /cannot be combined/],
      [['web', '--grep', 'a\nb'], /line break/],
      [['web', '--grep', 'a'.repeat(1001)], /limit is 1000/],
      [['web', '--access', '--since', '1h'], /has no route/],
      [['--system'], /support\.read/],
      [['none/', '--grep', 'a'], /no service or job is in the group/],
      [[], /missing required argument/],
    ] as const) {
      const { code, stdout, stderr } = await logs(blue, ...args);
      assert.match(stderr, error);
      assert.deepEqual([code !== 0, stdout], [true, '']);
    }
  });

  it('says that sandboxes were deleted, and that an agent is down', async () => {
    await cluster.startAgent({}, { sandboxes: { maxCount: 1000 } });
    await eventually(
      async () =>
        /may no longer have tasks that ended before/.test(
          (await logs(red, 'nightly', '--since', '1h')).stderr,
        ),
      TIMEOUT_MS,
    );
    await cluster.end('a1');
    const [gap] = (await searchAll(cluster.operator(red), { name: 'talk' })).gaps;
    assert.match(gap!.message, /some agents.*any output there is missing/);
    const { code, stderr } = await logs(red, 'nightly', '--grep', 'absent');
    assert.deepEqual([code, /the result is incomplete/.test(stderr)], [1, true], stderr);
  });
});
