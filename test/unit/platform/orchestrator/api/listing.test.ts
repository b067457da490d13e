import assert from 'node:assert/strict';
import { ServiceWatcher } from '../../../../../lib/interfaces/cli/services/watcher.js';
import { Services, type Invoke, type ServiceChanges } from '../../../../../lib/client/operator/services.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';
import { SETTLE_MS, callerOf, service, withTeams, type Teams } from '../claims/teams.js';

/** The master does not see the fields of `ignored`. */
function servicesOf(cluster: Teams, team: string, ignored: object = {}): Services {
  const invoke: Invoke = async ({ request: codec }, given) => {
    const request = codec.decode(codec.encode({ ...(given as object), ...ignored } as never));
    return (await cluster.leader.api.listServices(
      request as api.ListServicesRequest,
      callerOf(team),
    )) as never;
  };
  return new Services(invoke);
}

function summary({ items, unchanged }: ServiceChanges): object {
  return { read: items.map(({ name }) => name), unchanged };
}

describe('following services', () => {
  it(
    'reads only the named services that have changed, and names none that the caller may not read',
    withTeams(async (cluster) => {
      await cluster.deploy('admin', [
        ...['a', 'b', 'c'].map((name) => service('red', name)),
        service('blue', 'd'),
      ]);
      const services = servicesOf(cluster, 'red');
      const names = ['b', 'a', 'd', 'absent', 'a#status'];
      const after = await services.changes(names);
      assert.deepEqual(summary(after), { read: ['a', 'b'], unchanged: [] });
      await cluster.deploy(
        'red',
        ['b', 'c'].map((name) => service('red', name, { instances: 2 })),
      );
      assert.deepEqual(summary(await services.changes(names, { after })), { read: ['b'], unchanged: ['a'] });
    }),
  );

  it(
    'is not woken by another service',
    withTeams(async (cluster) => {
      await cluster.deploy('red', service('red', 'a'));
      const services = servicesOf(cluster, 'red');
      const next = services.changes(['a'], { after: await services.changes(['a']) });
      await cluster.apply('red', service('red', 'b'));
      await cluster.time.sleep(500);
      await cluster.apply('red', service('red', 'a', { instances: 2 }));
      assert.deepEqual(summary(await next), { read: ['a'], unchanged: [] });
    }),
  );

  it(
    'calls no service unchanged that the earlier answer did not have in the same form',
    withTeams(async (cluster) => {
      await cluster.deploy('admin', [service('red', 'a'), service('blue', 'b'), service('blue', 'c')]);
      const admin = servicesOf(cluster, 'admin');
      const names = ['a', 'b'];
      const after = await admin.changes(names);
      const ofRed = await servicesOf(cluster, 'red').changes(names);
      const answers = {
        same: await admin.changes(names, { after }),
        otherPolicy: await servicesOf(cluster, 'blue').changes(names, { after: ofRed }),
        widerPolicy: await admin.changes(names, { after: ofRed }),
        moreNames: await admin.changes([...names, 'c'], { after }),
        details: await admin.changes(names, { after, details: true }),
        futureIndex: await admin.changes(names, { after: { ...after, index: 99_999_999 } }),
      };
      const shortened = Object.entries(answers).filter(([, { unchanged }]) => unchanged.length > 0);
      assert.deepEqual(
        shortened.map(([name]) => name),
        ['same'],
      );
      assert.deepEqual(summary(answers.otherPolicy), { read: ['b'], unchanged: [] });
    }),
  );

  const masters = { 'this release': {}, 'release 0.2.0': { names: [], change_token: undefined } };
  for (const [release, ignored] of Object.entries(masters))
    it(
      `keeps, updates and forgets services with the fields of ${release}`,
      withTeams(async (cluster) => {
        const names = ['a', 'b', 'c'];
        await cluster.deploy(
          'red',
          names.map((name) => service('red', name)),
        );
        const watcher = new ServiceWatcher(servicesOf(cluster, 'red', ignored), names);
        await watcher.next();
        await cluster.apply('red', service('red', 'b', { instances: 2 }));
        await cluster.remove('red', 'c');
        await cluster.time.sleep(SETTLE_MS);
        const byName = await watcher.next();
        assert.deepEqual(
          names.map((name) => byName.get(name)?.ready),
          [1, 2, undefined],
        );
      }),
    );
});
