// Tags: slow, ci
import assert from 'node:assert/strict';
import { Framework, Scheduler } from '../../../../lib/client/index.js';
import { SecuredCluster } from './support/secured-cluster.js';

const OF_A_TEAM = { code: 'PERMISSION_DENIED', message: /leaves out the role "shop[^"]*".*task\.launch/ };

describe("the policy framework, in a team's role", function () {
  this.timeout(120_000);
  let cluster: SecuredCluster;
  let fred: string;
  const opened: { close(): Promise<unknown> }[] = [];

  async function subscribe(token: string, roles: string[], more = {}): Promise<Framework> {
    const handlers = { offers: () => {}, update: () => {} };
    const framework = new Framework({ ...cluster.connection(token), name: 'f', roles, handlers, ...more });
    opened.push(framework);
    await framework.start();
    return framework;
  }

  async function schedule(token: string, name: string, roles: string[]): Promise<Scheduler> {
    const scheduler = await Scheduler.start({
      ...cluster.connection(token),
      name,
      roles,
      onNotice: () => {},
    });
    opened.push(scheduler);
    return scheduler;
  }

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    await cluster.startAgent();
    await cluster.put(
      {
        name: 'shop',
        rules: [
          { actions: ['service.*', 'task.launch'], roles: ['shop', 'shop/*', '-shop/open', '$default'] },
        ],
      },
      { name: 'wide', rules: [{ actions: ['task.launch'], roles: ['*', '-secret'] }] },
      { name: 'watch', rules: [{ actions: ['task.read'], roles: ['watched'] }] },
    );
    fred = await cluster.token('fred', ['framework']);
  });

  afterEach(() => Promise.all(opened.splice(0).map((one) => one.close())));
  after(() => cluster.stop());

  it('starts no framework or scheduler there, and reserves nothing', async () => {
    await assert.rejects(subscribe(fred, ['free', 'shop']), OF_A_TEAM);
    await assert.rejects(schedule(fred, 'new', ['shop/night']), OF_A_TEAM);
    const [agent] = (await cluster.admin.agents()).items;
    await assert.rejects(cluster.operator(fred).reservations.reserve(agent!.id, 'shop', 'mem:64'), OF_A_TEAM);
  });

  it('moves no scheduler there', async () => {
    await (await schedule(fred, 'moving', ['free'])).close();
    await assert.rejects(schedule(fred, 'moving', ['shop']), OF_A_TEAM);
  });

  it('keeps the default role, and each role in which no policy lets anyone launch by name', async () => {
    const framework = await subscribe(fred, ['*', 'shop/open', 'shopping', 'secret', 'watched']);
    assert.ok(framework.id);
  });

  it("is allowed together with the team's policy, and an operator needs none", async () => {
    for (const policies of [['framework', 'shop'], ['operator']])
      assert.ok((await subscribe(await cluster.token(policies.at(-1)!, policies), ['shop'])).id);
  });

  it('goes on in a role that a team gets later', async () => {
    const scheduler = await schedule(fred, 'early', ['bank']);
    await scheduler.close();
    const first = await subscribe(fred, ['farm'], { failoverTimeoutMs: 600_000 });
    await cluster.put({ name: 'late', rules: [{ actions: ['framework'], roles: ['bank', 'farm'] }] });
    assert.equal(
      (await subscribe(fred, ['farm'], { id: first.id, failoverTimeoutMs: 600_000 })).id,
      first.id,
    );
    const again = await schedule(fred, 'early', ['bank']);
    const { value } = await again.run({ command: 'echo 7 > $TEPUI_RESULT', cpus: 0.1, memMb: 32 });
    assert.equal(value!.json(), 7);
    await assert.rejects(subscribe(await cluster.token('finn', ['framework']), ['farm']), {
      code: 'PERMISSION_DENIED',
    });
  });
});
