// Tags: slow, ci
import assert from 'node:assert/strict';
import { ORCHESTRATOR_ID } from '../../../lib/base/primitives/index.js';
import type { Operator, ServiceInput } from '../../../lib/client/index.js';
import { authService } from '../../../lib/protocol/wire/index.js';
import { TEPUI } from '../../support/tepui-process.js';
import { SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';

const { whoAmI, createToken, deletePolicy } = authService.methods;
const LACKS_RIGHTS = { code: 'PERMISSION_DENIED', message: /the task's token \(`api`\) allows tree\.write/ };
const API = { principal: 'ann', policies: ['znodes'] };
const service = (name: string, more: Partial<ServiceInput> = {}): ServiceInput => ({
  name,
  command: 'exec sleep 1000',
  cpus: 0.1,
  drainDelay: 0,
  api: API,
  ...more,
});

describe('the key api of services and jobs', function () {
  this.timeout(120_000);
  let cluster: SecuredCluster;
  let annToken: string;
  /** Has the policies `deploy` and `znodes`. */
  let ann: Operator;
  /** The same principal, with only `deploy`. */
  let weakToken: string;
  let weak: Operator;

  function runningTask(name: string, operator = cluster.admin): Promise<string> {
    return cluster.waitFor(`an instance of ${name}`, async () => {
      const { instances, version } = await operator.services.get(name);
      return instances.find((one) => one.state === 'running' && one.version === version)?.taskIds[0];
    });
  }

  async function inside(token: string | null, task: string, script: string): Promise<string> {
    const { code, stdout, stderr } = await cluster.cli(token, 'exec', task, '--', 'sh', '-c', script);
    assert.equal(code, 0, stdout + stderr);
    return stdout.trim();
  }

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    await cluster.startAgent();
    const actions = ['service.*', 'job.*', 'task.*', 'sandbox.read', 'framework.read', 'agent.read'];
    await cluster.put(
      { name: 'deploy', rules: [{ actions }] },
      { name: 'znodes', rules: [{ actions: ['tree.read', 'tree.write'], paths: ['/ann'] }] },
      { name: 'of-bank', team: 'bank', rules: [{ actions: ['agent.read'] }] },
      { name: 'of-cat', principals: ['cat'], rules: [{ actions: ['audit.read'] }] },
      { name: 'acts-as', rules: [{ actions: ['principal.impersonate'] }] },
    );
    annToken = await cluster.token('ann', ['deploy', 'znodes']);
    weakToken = await cluster.token('ann', ['deploy']);
    [ann, weak] = [cluster.operator(annToken), cluster.operator(weakToken)];
  });

  after(() => cluster.stop());

  it('lets `tepui` in a task call the masters from any directory, with just the named policies', async () => {
    const command = `cd /; "${process.execPath}" "${TEPUI}" whoami --json`;
    await ann.services.apply([{ kind: 'job', name: 'who', command, api: API }]);
    const task = await cluster.waitFor('the end of the job', async () => {
      const { items } = await cluster.admin.tasks({ completed: true });
      return items.find(({ name, state }) => name === 'who' && /FINISHED|FAILED/.test(state));
    });
    const files = cluster.admin.taskFiles(ORCHESTRATOR_ID, task.id);
    const read = async (name: string) => Buffer.from((await files.read(name)).data).toString();
    assert.equal(task.state, 'TASK_FINISHED', await read('stderr'));
    const { principal, kind, policies } = JSON.parse(await read('stdout')) as Record<string, unknown>;
    assert.deepEqual({ principal, kind, policies }, { principal: 'ann', kind: 'task', policies: ['znodes'] });
  });

  it('gives a token that is stored nowhere, outlasts a restart of the master, and ends with its task', async () => {
    await ann.services.apply([service('web')]);
    const task = await runningTask('web');
    const token = await inside(annToken, task, 'echo $TEPUI_TOKEN');
    const own = cluster.operator(token);
    await assert.rejects(own.invoke(createToken, { principal: 'ann' }), { code: 'PERMISSION_DENIED' });
    const secret = token.slice(-64);
    for (const id of ['m1', 'a1']) assert.deepEqual(cluster.filesContaining(secret, id), []);
    const state = await cluster.request('/state', { token: cluster.bootstrap.token });
    assert.ok(state.text.includes(task) && !state.text.includes(secret));
    await cluster.startMasters();
    assert.equal((await own.invoke(whoAmI, {})).principal, 'ann');
    await assert.rejects(cluster.operator(token.replace(secret, '0'.repeat(64))).invoke(whoAmI, {}), {
      code: 'UNAUTHENTICATED',
    });
    const stream = await cluster.open('/api/v1', { token, body: { type: 'SUBSCRIBE' } });
    assert.equal(stream.statusCode, 200);
    const closed = new Promise((resolve) =>
      stream
        .on('error', () => {})
        .on('close', resolve)
        .resume(),
    );
    await ann.services.kill('web', task);
    await closed;
    await assert.rejects(own.invoke(whoAmI, {}), { code: 'UNAUTHENTICATED' });
  });

  it('refuses a principal, a policy or a team beyond the rights of the author', async () => {
    const apply = (author: Operator, api: ServiceInput['api']) =>
      author.services.apply([service('other', { api })], { dryRun: true });
    await assert.rejects(apply(weak, API), LACKS_RIGHTS);
    await assert.rejects(apply(ann, { principal: 'bob' }), /principal\.impersonate/);
    await assert.rejects(apply(ann, { ...API, policies: ['admin'] }), { code: 'PERMISSION_DENIED' });
    await assert.rejects(apply(ann, { ...API, policies: ['of-bank'] }), /belongs to team:bank/);
    await assert.rejects(apply(cluster.admin, { ...API, policies: ['later'] }), /no policy "later"/);
    await assert.rejects(apply(cluster.admin, { principal: 'system:master' }), /api\.principal/);
    const actor = cluster.operator(await cluster.token('dan', ['deploy', 'acts-as']));
    await assert.rejects(apply(actor, { principal: 'cat' }), /allows audit\.read/);
    await apply(actor, { principal: 'bob' });
    await apply(cluster.admin, { principal: 'cat', policies: ['of-bank'] });
  });

  it('needs those rights for an edit, a rollback, a command, a copy and a run', async () => {
    const task = await runningTask('web');
    await assert.rejects(weak.services.apply([service('web', { api: undefined })]), LACKS_RIGHTS);
    const other = cluster.operator(await cluster.token('eli', ['deploy']));
    await assert.rejects(other.services.apply([service('web', { api: undefined })]), /stored spec.*ask ann/);
    for (const args of [
      ['exec', task, '--', 'true'],
      ['run', '--like', 'web', '--', 'true'],
    ])
      assert.match((await cluster.cli(weakToken, ...args)).stderr, LACKS_RIGHTS.message);
    await assert.rejects(weak.jobs.run('who'), LACKS_RIGHTS);
    const dependent = service('after', { api: undefined, dependsOn: ['job:who'] });
    await assert.rejects(weak.services.apply([dependent]), LACKS_RIGHTS);
    await ann.services.apply([service('web', { api: undefined })]);
    await assert.rejects(weak.services.undo('web', 1), LACKS_RIGHTS);
    await ann.services.undo('web', 1);
    await ann.jobs.run('who');
  });

  it('needs them for a change of the files that such a task reads', async () => {
    const sharedVolumes = [{ from: 'code', path: 'code' }];
    const volume = { kind: 'volume', name: 'code', size: 10 } as unknown as ServiceInput;
    const reader = service('reader', {
      sharedVolumes: [{ ...sharedVolumes[0]!, readOnly: true }],
      instances: 0,
    });
    await ann.services.apply([volume, reader]);
    const writer = service('writer', { sharedVolumes, api: undefined, instances: 0 });
    await assert.rejects(weak.services.apply([writer]), LACKS_RIGHTS);
    await ann.services.apply([writer]);
  });

  it('gives a sidecar a token, and guards it as the main container', async () => {
    const sidecars = [{ name: 'helper', command: 'exec sleep 1000', cpus: 0.1 }];
    await ann.services.apply([service('pod', { sidecars })]);
    const helper = (await runningTask('pod')).replace(/[^.]+$/, 'helper');
    const token = await inside(annToken, helper, 'echo $TEPUI_TOKEN');
    assert.equal((await cluster.operator(token).invoke(whoAmI, {})).kind, 'task');
    assert.match((await cluster.cli(weakToken, 'exec', helper, '--', 'true')).stderr, LACKS_RIGHTS.message);
  });

  it('keeps a policy that a spec names from being deleted', async () => {
    await cluster.put({ name: 'brief', rules: [{ actions: ['agent.read'] }] });
    await cluster.admin.services.apply([
      service('idle', { instances: 0, api: { ...API, policies: ['brief'] } }),
    ]);
    await assert.rejects(cluster.admin.invoke(deletePolicy, { name: 'brief' }), /service idle/);
    await cluster.admin.services.remove('idle');
    await cluster.admin.invoke(deletePolicy, { name: 'brief' });
  });

  it('is enforced in the mode `log` too', async () => {
    await cluster.startMasters({ auth: { mode: 'log' } });
    await assert.rejects(weak.services.apply([service('other')]), LACKS_RIGHTS);
    await assert.rejects(cluster.operator(undefined).services.apply([service('other')]), {
      code: 'UNAUTHENTICATED',
    });
  });

  it('gives only the addresses without `auth`, also once `auth` is turned on', async () => {
    await cluster.startMasters({ auth: null });
    const anybody = cluster.operator(undefined);
    await anybody.services.apply([service('open', { api: { principal: 'admin', policies: ['admin'] } })]);
    const first = await runningTask('open', anybody);
    const script = 'echo "$TEPUI_MASTERS [$TEPUI_TOKEN]"';
    assert.equal(await inside(null, first, script), `${cluster.grpc[0]} []`);
    await cluster.startMasters();
    await cluster.admin.services.restart('open');
    const second = await runningTask('open');
    assert.equal(await inside(cluster.bootstrap.token, second, script), `${cluster.grpc[0]} []`);
  });
});
