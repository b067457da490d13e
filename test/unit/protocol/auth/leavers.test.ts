// Tags: slow, ci
import assert from 'node:assert/strict';
import { Scheduler, type ServiceInput } from '../../../../lib/client/index.js';
import { authService, type api } from '../../../../lib/protocol/wire/index.js';
import { SecuredCluster } from './support/secured-cluster.js';
import { TeamFramework } from './support/team.js';

const { whoAmI, revokeToken } = authService.methods;
const REVOKED = { code: 'UNAUTHENTICATED', message: /the tokens of the tasks of \w+ are revoked/ };
const RULES = [{ actions: ['framework', 'service.*', 'job.*', 'agent.read'] }];

describe('revoking the tokens of a principal', function () {
  this.timeout(120_000);
  let cluster: SecuredCluster;
  let served = 0;

  const idOf = (token: string): string => token.split('_')[1]!;
  const identify = (token: string) => cluster.operator(token).invoke(whoAmI, {});
  const states = (leftovers: api.RevokeTokenReply['leftovers']) =>
    leftovers.map(({ name, has_valid_token }) => [name, has_valid_token]);

  /** Applies a spec whose task prints its token, and resolves with a token that is not among `known`. */
  async function tokenOfTask(author: string, spec: object, known: string[] = []): Promise<string> {
    const file = cluster.write(`spec-${++served}.json`, JSON.stringify(spec));
    const { code, stderr } = await cluster.cli(author, 'apply', '-f', file, '--detach');
    assert.equal(code, 0, stderr);
    return cluster.waitFor("the task's token", async () => {
      const { stdout } = await cluster.cli(author, 'logs', (spec as ServiceInput).name);
      return stdout.match(/tepui_\w+_[\w-]+/g)?.find((one) => !known.includes(one));
    });
  }
  const specOf = (principal: string, kind = 'service') => ({
    kind,
    name: `${kind}-of-${principal}`,
    command: 'echo $TEPUI_TOKEN; exec sleep 600',
    cpus: 0.1,
    ...(kind === 'service' && { drainDelay: 0 }),
    api: { principal, policies: ['shop'] },
  });

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    await cluster.startAgent();
    await cluster.put({ name: 'shop', team: 'shop', principals: ['cat'], rules: RULES });
  });
  after(() => cluster.stop());

  it("ends its tasks' tokens for good, and lists what it leaves with commands that remove it", async () => {
    const token = await cluster.token('ann', ['shop']);
    const ofService = await tokenOfTask(token, specOf('ann'));
    const ofJob = await tokenOfTask(token, specOf('ann', 'job'));
    const agent = (await cluster.admin.agents()).items[0]!.id;
    await cluster.operator(token).reservations.reserve(agent, 'shop', 'cpus:1;disk:10');
    await cluster.operator(token).volumes.create(agent, { id: 'data', role: 'shop', sizeMb: 10 });
    const { framework } = new TeamFramework({ ...cluster.connection(token), name: 'offers' });
    await framework.start();
    await framework.close();
    await (
      await Scheduler.start({ ...cluster.connection(token), name: 'queue', onNotice: () => {} })
    ).close();
    assert.equal((await identify(ofService)).principal, 'ann');

    const { stdout } = await cluster.cli(cluster.bootstrap.token, 'tokens', 'remove', '--principal', 'ann');
    assert.match(stdout, /service +service-of-ann +revoked +tepui services remove service-of-ann/);
    assert.match(stdout, /job +job-of-ann +revoked/);
    assert.match(stdout, /scheduler +queue .*\n.*framework +offers .*\n.*volume +data on a1 /);
    await assert.rejects(identify(ofService), REVOKED);
    await assert.rejects(identify(ofJob), REVOKED);

    const again = await cluster.token('ann', ['shop']);
    await assert.rejects(identify(ofService), REVOKED);
    const renewed = await tokenOfTask(again, specOf('ann'), [ofService]);
    assert.equal((await identify(renewed)).principal, 'ann');
    await assert.rejects(identify(ofJob), REVOKED);

    const { leftovers } = await cluster.admin.invoke(revokeToken, { principal: 'ann' });
    for (const { kind, remedy } of leftovers) {
      const words = [
        ...remedy.replaceAll("'", '').split(' ').slice(1),
        ...(['reservation', 'framework'].includes(kind) ? [] : ['--yes']),
      ];
      const { code, stderr } = await cluster.cli(cluster.bootstrap.token, ...words);
      assert.equal(code, 0, `${remedy}: ${stderr}`);
    }
    assert.deepEqual((await cluster.admin.invoke(revokeToken, { principal: 'ann' })).leftovers, []);
  });

  it('has the doctor name its reservations to admins until they are removed', async () => {
    const agent = (await cluster.admin.agents()).items[0]!.id;
    await cluster
      .operator(await cluster.token('solo', ['framework']))
      .reservations.reserve(agent, 'batch', 'cpus:1');
    const reader = await cluster.token('reader', ['read-only']);
    const commands = async (token: string): Promise<string[]> => {
      const { stdout } = await cluster.cli(token, 'doctor', '--json');
      const { findings } = JSON.parse(stdout) as api.DoctorReply;
      return findings.flatMap(({ code, command }) => (code === 'reservation-abandoned' ? command : []));
    };
    const admin = cluster.bootstrap.token;
    assert.deepEqual(await commands(admin), []);
    const { leftovers } = await cluster.admin.invoke(revokeToken, { principal: 'solo' });
    assert.deepEqual([await commands(admin), await commands(reader)], [[leftovers[0]!.remedy], []]);
    await cluster.cli(admin, ...leftovers[0]!.remedy.split(' ').slice(1));
    assert.deepEqual(await commands(admin), []);
  });

  it("keeps its tasks' tokens when one token is replaced, until no other has their policy", async () => {
    const [first, second] = [await cluster.token('bob', ['shop']), await cluster.token('bob', ['shop'])];
    await cluster.token('bob', ['read-only']);
    const ofService = await tokenOfTask(first, specOf('bob'));
    const replaced = await cluster.admin.invoke(revokeToken, { id: idOf(first) });
    assert.deepEqual(states(replaced.leftovers), [['service-of-bob', true]]);
    assert.equal((await identify(ofService)).principal, 'bob');
    const last = await cluster.admin.invoke(revokeToken, { id: idOf(second) });
    assert.deepEqual(states(last.leftovers), [['service-of-bob', false]]);
    await assert.rejects(identify(ofService), REVOKED);
  });

  it("ends its tasks' tokens when a policy of their spec no longer names it", async () => {
    const ofService = await tokenOfTask(await cluster.token('cat', []), specOf('cat'));
    await cluster.put({ name: 'shop', team: 'shop', principals: ['cat', 'dan'], rules: RULES });
    assert.equal((await identify(ofService)).principal, 'cat');
    await cluster.put({ name: 'shop', team: 'shop', principals: ['dan'], rules: RULES });
    await assert.rejects(identify(ofService), REVOKED);
  });
});
