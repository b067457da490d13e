// Tags: slow, ci
import assert from 'node:assert/strict';
import { Scheduler } from '../../../../lib/client/index.js';
import { auditService } from '../../../../lib/protocol/wire/index.js';
import { eventually } from '../../../support/eventually.js';
import { SecuredCluster, TIMEOUT_MS } from './support/secured-cluster.js';

const KEPT = 20;
const TASK = { command: 'true', cpus: 1, memMb: 32 };

describe("the audit log of a team's scheduler", function () {
  this.timeout(120_000);
  let cluster: SecuredCluster;
  let alice: Scheduler;
  let bob: Scheduler;
  let admin: Scheduler;

  async function entries(action: string): Promise<string[]> {
    const reply = await cluster.admin.invoke(auditService.methods.listEntries, { action, limit: 1000 });
    return reply.entries.map(({ principal, target }) => `${principal} ${target}`);
  }
  const recorded = (action: string, text: string): Promise<string[]> =>
    eventually(
      async () => {
        const all = await entries(action);
        return all.some((one) => one.includes(text)) ? all : undefined;
      },
      TIMEOUT_MS,
      text,
    );

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters({ audit: { maxChanges: KEPT } });
    const rules = [{ actions: ['framework', 'role.update'], roles: ['shop'] }];
    await cluster.put({ name: 'shop', team: 'shop', rules });
    const options = (token: string) => ({
      ...cluster.connection(token),
      name: 'work',
      roles: ['shop'],
      onNotice: () => {},
    });
    alice = await Scheduler.start(options(await cluster.token('alice', ['shop'])));
    bob = await Scheduler.connect(options(await cluster.token('bob', ['shop'])));
    admin = await Scheduler.connect({ ...options(cluster.bootstrap.token), principal: 'alice' });
  });

  after(async () => {
    await Promise.all([alice, bob, admin].map((one) => one.close()));
    await cluster.stop();
  });

  it("has what an admin submits, cancels and forgets there, and none of the team's own steps", async () => {
    await alice.submit({ id: 'own', ...TASK });
    await bob.cancel('own');
    await admin.submit({ id: 'extra', ...TASK });
    await admin.cancel('extra');
    await admin.forget('extra');
    assert.deepEqual(
      await recorded('framework.call', 'forget'),
      ['submit', 'cancel', 'forget'].map(
        (step) => `admin id "${step} extra", role "shop", framework "work", owner "alice"`,
      ),
    );
  });

  it("has an admin's writes to the scheduler's znodes, and none of the team's", async () => {
    await alice.tree.put(`${alice.dataPath}/own`, 'x');
    await admin.tree.put(`${alice.dataPath}/planted`, 'x');
    const all = await recorded('tree.write', 'planted');
    assert.deepEqual([...new Set(all)], [`admin path "${alice.dataPath}/planted"`]);
  });

  it('keeps changes through a flood of tasks', async () => {
    for (let i = 0; i <= 2 * KEPT; i++) await admin.submit({ id: `flood-${i}`, ...TASK });
    assert.equal((await recorded('framework.call', `flood-${2 * KEPT}`)).length, KEPT);
    assert.deepEqual(await entries('policy.write'), ['admin id "shop"']);
  });

  it("keeps an admin's changes through a team's flood of changes", async () => {
    const team = cluster.operator(await cluster.token('carol', ['shop']));
    for (let i = 1; i <= 2 * KEPT; i++) await team.weights.set({ shop: i });
    assert.deepEqual(await entries('policy.write'), ['admin id "shop"']);
    assert.equal((await entries('token.write')).length, 3);
    assert.equal((await entries('role.update')).length, KEPT - 4);
  });
});
