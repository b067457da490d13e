// Tags: slow, ci
import assert from 'node:assert/strict';
import { Scheduler, type SchedulerOptions } from '../../../../lib/client/index.js';
import { authService, schedulersService } from '../../../../lib/protocol/wire/index.js';
import { SecuredCluster } from './support/secured-cluster.js';

const SIZE = { cpus: 0.1, memMb: 32 };
const { listSchedulers, listScheduledTasks, updateScheduler, removeScheduler } = schedulersService.methods;

describe('the schedulers of teams', function () {
  this.timeout(120_000);
  let cluster: SecuredCluster;
  const tokens: Record<string, string> = {};
  const opened: Scheduler[] = [];

  async function open(
    how: 'start' | 'connect',
    who: string,
    name: string,
    more: Partial<SchedulerOptions> & { principal?: string } = {},
  ) {
    const options = {
      ...cluster.connection(tokens[who]),
      name,
      roles: ['shop'],
      onNotice: () => {},
      ...more,
    };
    opened.push(await Scheduler[how](options));
    return opened.at(-1)!;
  }
  const listed = async (who: string, name: string) =>
    (await cluster.operator(tokens[who]).invoke(listSchedulers, { name })).items;

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    await cluster.startAgent();
    const rules = (role: string) => [{ actions: ['framework'], roles: [role] }];
    await cluster.put(
      { name: 'shop', team: 'shop', rules: rules('shop') },
      { name: 'shop-role', rules: rules('shop') },
      { name: 'bank', team: 'bank', rules: rules('bank') },
    );
    const policies = {
      alice: 'shop',
      bob: 'shop',
      carol: 'shop-role',
      mallory: 'bank',
      solo: 'framework',
      reader: 'read-only',
    };
    for (const [who, policy] of Object.entries(policies)) tokens[who] = await cluster.token(who, [policy]);
  });

  afterEach(() => Promise.all(opened.splice(0).map((one) => one.close())));
  after(() => cluster.stop());

  it('lets a teammate list, submit, cancel, take over and remove', async () => {
    const alice = await open('start', 'alice', 'shared');
    await alice.run({ id: 'first', command: 'echo 7 > $TEPUI_RESULT', ...SIZE });
    await alice.tree.put(`${alice.dataPath}/note`, 'hello');
    await alice.submit({ id: 'never', command: 'true', cpus: 99, memMb: 32 });
    const bob = await open('connect', 'bob', 'shared');
    assert.equal((await bob.result('first')).value!.json(), 7);
    await bob.run({ id: 'second', command: 'true', ...SIZE });
    await bob.cancel('never');
    assert.deepEqual(
      (await listed('bob', 'shared')).map(({ team, principal }) => [team, principal]),
      [['shop', 'alice']],
    );
    await alice.close();
    const replica = await open('start', 'bob', 'shared');
    assert.equal((await replica.tree.get(`${replica.dataPath}/note`)).text(), 'hello');
    await replica.remove();
    assert.equal((await bob.whenEnded())?.code, 'FRAMEWORK_REMOVED');
  });

  it('shows nothing to a stranger, who gets the same answers as for a name that is not in use', async () => {
    await (await open('start', 'alice', 'real')).run({ id: 't', command: 'true', ...SIZE });
    const [{ id }] = (await listed('alice', 'real')) as unknown as [{ id: string }];
    for (const who of ['mallory', 'solo']) {
      const stranger = cluster.operator(tokens[who]);
      const answers = (name: string, given: string): Promise<string[]> => {
        const schedulers = [{ name, principal: 'alice' }, { id: given }];
        const calls = [
          ...schedulers.map((scheduler) => stranger.invoke(listScheduledTasks, { scheduler })),
          ...schedulers.map((scheduler) =>
            stranger.invoke(updateScheduler, { scheduler, steps: [{ forget: 't' }], settings: {} }),
          ),
          stranger.invoke(removeScheduler, { name, principal: 'alice' }),
        ];
        return Promise.all(
          calls.map((call) =>
            call.then(
              () => 'served',
              (error: Error) => error.message.replace(name, '').replace(given, ''),
            ),
          ),
        );
      };
      const real = await answers('real', id);
      assert.deepEqual(real, await answers('fake', 'f'.repeat(36)));
      assert.deepEqual([real.includes('served'), await listed(who, 'real')], [false, []]);
    }
  });

  it("needs the principal for a scheduler that is not the caller's team's, so that a name cannot be planted", async () => {
    await open('start', 'alice', 'planted');
    await assert.rejects(open('connect', 'carol', 'planted'), {
      code: 'UNKNOWN_SCHEDULER',
      message: /that of "alice", name the principal/,
    });
    const carol = await open('connect', 'carol', 'planted', { principal: 'alice' });
    assert.equal((await carol.run({ command: 'true', ...SIZE })).state, 'TASK_FINISHED');
  });

  it('shows a reader the tasks, but no variable, command, value or error, and lets it change nothing', async () => {
    const alice = await open('start', 'alice', 'private');
    await alice.run({ id: 'ok', command: 'echo $A > $TEPUI_RESULT # secret', env: { A: 'secret' }, ...SIZE });
    await assert.rejects(
      alice.run({ id: 'bad', command: 'echo secret >&2; exit 1', ...SIZE }),
      /ends with:\nsecret/,
    );
    const reader = cluster.operator(tokens['reader']);
    const scheduler = { name: 'private', principal: 'alice' };
    const { items } = await reader.invoke(listScheduledTasks, { scheduler });
    const { answers } = await reader.invoke(updateScheduler, {
      scheduler,
      steps: [{ watch: 'ok' }, { watch: 'bad' }, { forget: 'ok' }],
    });
    assert.deepEqual(
      items.map(({ phase }) => phase),
      ['FAILED', 'SUCCEEDED'],
    );
    assert.deepEqual([answers[0]!.task!.value, answers[2]!.refusal!.code], [undefined, 'PERMISSION_DENIED']);
    assert.equal(answers[0]!.task!.error!.code, 'PERMISSION_DENIED');
    const { state, value, unreadable } = await reader.scheduledTasks.get(scheduler, 'ok');
    assert.deepEqual([state, value, unreadable!.code], ['succeeded', null, 'PERMISSION_DENIED']);
    assert.doesNotMatch(JSON.stringify([items, answers]), /secret/);
    await assert.rejects(reader.invoke(removeScheduler, scheduler), { code: 'PERMISSION_DENIED' });
  });

  it('leaves no scheduler behind if start is refused, and stores no task that its submitter may not launch', async () => {
    await assert.rejects(open('start', 'alice', 'refused', { roles: ['bank'] }), {
      code: 'PERMISSION_DENIED',
    });
    assert.deepEqual((await cluster.admin.invoke(listSchedulers, { name: 'refused' })).items, []);
    await assert.rejects(
      open('start', 'alice', 'refused', { roles: ['*'] }),
      /name one with the option roles/,
    );
    const alice = await open('start', 'alice', 'refused');
    for (const more of [{ user: 'root' }, { secrets: { A: 'bank/db' } }])
      await assert.rejects(alice.run({ id: 't', command: 'true', ...SIZE, ...more }), {
        code: 'PERMISSION_DENIED',
      });
    await assert.rejects(alice.result('t'), { code: 'UNKNOWN_TASK' });
  });

  it('launches no waiting task of a revoked token, unless the program has come back with a new one', async () => {
    const created = await cluster.admin.invoke(authService.methods.createToken, {
      principal: 'bob',
      policies: ['shop'],
    });
    tokens['old'] = created.token;
    const alice = await open('start', 'alice', 'revoked', { maxRunning: 1 });
    await alice.submit({ id: 'first', command: 'sleep 600', ...SIZE });
    const old = await open('connect', 'old', 'revoked');
    for (const id of ['dropped', 'kept']) await old.submit({ id, command: 'true', ...SIZE });
    await (await open('connect', 'bob', 'revoked')).submit({ id: 'kept', command: 'true', ...SIZE });
    await cluster.admin.invoke(authService.methods.revokeToken, { id: created.info!.id });
    await alice.cancel('first');
    await assert.rejects(alice.result('dropped'), {
      code: 'TASK_FAILED',
      message: /was not launched: token \w+ is revoked/,
    });
    assert.equal((await alice.result('kept')).state, 'TASK_FINISHED');
  });
});
