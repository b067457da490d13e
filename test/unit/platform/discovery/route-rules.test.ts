import assert from 'node:assert/strict';
import { planBalancer, type Backend } from '../../../../lib/platform/discovery/balancer/plan.js';
import { handlingLines } from '../../../../lib/platform/discovery/balancer/rules/lines.js';
import { NEVER_READY, routed, withTeams, type Teams } from '../orchestrator/claims/teams.js';

const SITE = { hosts: ['a.test'] };
const INTRANET = { allow: ['10.0.0.0/8'] };
const GUARDED = { ...SITE, routes: [{ path: '/admin', ...INTRANET }] };
const web = (lb: object, more?: object) => routed('red', 'web', lb, more);

/** Each route with its state and its number of servers. */
function served(cluster: Teams): string[] {
  const { frontends, backends } = planBalancer(cluster.catalogue(), { sharedPort: 80 });
  return frontends
    .flatMap(({ rules }) => rules)
    .map(({ host, path, backend }) => {
      const { policy = {}, servers } = backends.find(({ name }) => name === backend)!;
      const state = policy.allow ? 'guarded' : policy.strip_prefix ? 'stripped' : 'open';
      return `${host}${path} ${policy.closed ? 'closed' : `${state} ${servers.length}`}`;
    });
}

describe('the rules of routes in a cluster', () => {
  const PROTECTED = ['a.test/admin guarded 1', 'a.test open 1'];

  it(
    'change without a restart, and an undo of that change removes them',
    withTeams(async (cluster) => {
      await cluster.deploy('red', web(SITE));
      const ids = () => cluster.catalogue()[0]!.instances.map(({ id }) => id);
      const before = ids();
      await cluster.deploy('red', web(GUARDED));
      assert.deepEqual([served(cluster), ids()], [PROTECTED, before]);
      await cluster.undo('red', 'web', 1);
      assert.deepEqual(served(cluster), ['a.test open 1']);
    }),
  );

  it(
    'hold at once for old instances, close their wider route, and outlast a rollback',
    withTeams(async (cluster) => {
      await cluster.deploy('red', web({}));
      await cluster.apply('red', web(GUARDED, { ...NEVER_READY, update: { deadline: 20 } }));
      assert.deepEqual(served(cluster), [...PROTECTED, ' closed']);
      await cluster.time.sleep(90_000);
      assert.equal(cluster.records('web').desired()!.cause, 'rollback');
      assert.deepEqual(served(cluster), PROTECTED);
    }),
  );

  it(
    'outlast an undo to earlier instances, whose port has another name',
    withTeams(async (cluster) => {
      await cluster.deploy('red', web({}, { ports: [{ name: 'www', lb: SITE }] }));
      await cluster.deploy('red', web(GUARDED));
      await cluster.undo('red', 'web');
      await cluster.time.sleep(90_000);
      assert.deepEqual([cluster.catalogue()[0]!.ports[0]!.name, served(cluster)], ['www', PROTECTED]);
    }),
  );

  it(
    'keep a guard, and the paths, that old instances need',
    withTeams(async (cluster) => {
      await cluster.deploy('red', web({ ...GUARDED, path: '/app' }));
      await cluster.apply('red', web({ ...SITE, routes: [{ path: '/app', stripPath: true }] }, NEVER_READY));
      assert.deepEqual(served(cluster), ['a.test/admin guarded 1', 'a.test/app open 1', 'a.test open 0']);
    }),
  );

  it(
    'claim redirected names and further hosts, and ask for their certificates',
    withTeams(async (cluster) => {
      await cluster.apply(
        'red',
        web({ ...SITE, acme: true, redirectFrom: ['www.a.test'], routes: [{ hosts: ['b.test'] }] }),
      );
      assert.deepEqual(cluster.plan().challenges!.hosts, ['a.test', 'b.test', 'www.a.test']);
      for (const lb of [
        { hosts: ['www.a.test'] },
        { hosts: ['b.test'] },
        { hosts: ['c.test'], redirectFrom: ['a.test'] },
      ])
        await assert.rejects(cluster.apply('blue', routed('blue', 'other', lb)), {
          code: 'PERMISSION_DENIED',
        });
    }),
  );

  it(
    'need the right to use a secret, and warn of a missing one',
    withTeams(async (cluster) => {
      for (const lb of [{ basicAuth: 'blue/staff' }, { routes: [{ path: '/a', basicAuth: 'blue/staff' }] }])
        await assert.rejects(cluster.apply('red', web(lb)), /secret\.use/);
      assert.match(await cluster.apply('red', web({ basicAuth: 'red/staff' })), /the route answers 503/);
    }),
  );

  it(
    'open a TCP port only on its address',
    withTeams(async (cluster) => {
      await cluster.deploy('red', web({ mode: 'tcp', port: 9000, address: '127.0.0.1' }));
      assert.equal(cluster.plan().frontends.find(({ port }) => port === 9000)!.address, '127.0.0.1');
    }),
  );
});

describe('a CORS preflight', () => {
  it('needs no password on a route that sets the CORS header, in either case', () => {
    const isAnswered = (name: string): boolean => {
      const policy = { passwords: { file: 'staff', salt: 'salt' }, headers: { [name]: '*' } };
      return handlingLines({ mode: 'http', policy } as Backend)[0]!.includes('status 204 if METH_OPTIONS');
    };
    const names = ['Access-Control-Allow-Origin', 'access-control-allow-origin', 'X-Frame-Options'];
    assert.deepEqual(names.map(isAnswered), [true, true, false]);
  });
});
