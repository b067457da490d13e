import assert from 'node:assert/strict';
import type { StateMachine } from '../../../../../lib/consensus/state/index.js';
import { sharedUserFindings } from '../../../../../lib/platform/observe/doctor/users.js';
import { planApply, type ApplyContext } from '../../../../../lib/platform/orchestrator/api/apply.js';
import { restartWrites } from '../../../../../lib/platform/orchestrator/api/changes.js';
import { findInHostNetwork, findSharedUsers } from '../../../../../lib/platform/orchestrator/index.js';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/services/records.js';
import { FULL_ACCESS, UNRESTRICTED } from '../../../../../lib/protocol/auth/index.js';
import { parseSpec } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

describe('the Unix users of services', () => {
  let cluster: ModelCluster;

  beforeEach(() => (cluster = new ModelCluster(1, 1)));

  function apply(input: object, manager = '', more: Partial<ApplyContext> = {}): void {
    const specs = [{ spec: parseSpec({ command: 'serve', ...input }) }];
    cluster.call((situation) =>
      planApply({ ...situation, ...more }, { specs, remove: [], prune: false, manager }).flatMap(
        ({ writes }) => writes,
      ),
    );
  }

  /** Gives the service the record that release 0.5.0 would have stored for this author. */
  function storeAsReleased(name: string, principal?: string): void {
    const grant = principal === undefined ? UNRESTRICTED : { root: false, privileged: false, principal };
    cluster.call(({ world }) => {
      const records = new ServiceRecords(world, name);
      return [{ key: records.key, value: { ...records.desired()!, grant, installation: undefined } }];
    });
  }

  async function findings(): Promise<string[]> {
    const withoutTasks = { tasks: { get: () => null } } as unknown as StateMachine;
    const found = await findSharedUsers(cluster.truth, withoutTasks, FULL_ACCESS, true);
    return sharedUserFindings(found).map(({ summary }) => summary);
  }

  it("of a package are the installation's, also after a restart", async () => {
    apply({ name: 'db/server' }, 'package:db');
    await cluster.healthy('db/server');
    cluster.call((situation) => restartWrites(situation, { name: 'db/server' }));
    await cluster.until(() => cluster.tasks.size === 2);
    assert.deepEqual(
      [...cluster.tasks.values()].map(({ info }) => info.grant?.uidOwner),
      ['package:db', 'package:db'],
    );
  });

  it("in a container are named by the doctor while a team's stored spec has the host's network", () => {
    apply({ name: 'of-team', image: 'nginx' });
    apply({ name: 'bridged', image: 'nginx', network: 'bridge' });
    apply({ name: 'of-admin', image: 'nginx' });
    for (const name of ['of-team', 'bridged']) storeAsReleased(name, 'ann');
    assert.deepEqual(findInHostNetwork(cluster.truth, FULL_ACCESS), [{ kind: 'service', name: 'of-team' }]);
  });

  it("of an admin's spec that names nobody are the admins' own from its next apply on, unless a master is old", async () => {
    const spec = { name: 'web', user: 'nobody' };
    const enforced = { access: { ...FULL_ACCESS, uidOwnerIn: () => 'principal:admin' } };
    const ownersAfterRestart = async (): Promise<(string | undefined)[]> => {
      const known = new Set(cluster.tasks.keys());
      const launched = () => [...cluster.tasks].flatMap(([id, { info }]) => (known.has(id) ? [] : info));
      cluster.call((situation) => restartWrites(situation, { name: 'web' }));
      await cluster.until(() => launched().length > 0);
      const owners = launched().map(({ grant }) => grant?.uidOwner);
      await cluster.healthy('web');
      return owners;
    };
    apply(spec, '', { ...enforced, mastersBelow: (level: number) => (level > 17 ? ['m2'] : null) });
    await cluster.healthy('web');
    assert.deepEqual(await ownersAfterRestart(), [undefined]);
    assert.deepEqual(await findings(), ['The service web runs as the shared user nobody']);
    apply(spec, '', enforced);
    assert.deepEqual(await ownersAfterRestart(), ['cluster:admins']);
    assert.deepEqual(await findings(), []);
  });

  it("are named by the doctor while they are shared or a host's account that no policy had to list", async () => {
    apply({ name: 'db/server' }, 'package:db');
    for (const [name, user] of [
      ['of-admin', 'nobody'],
      ['of-team', 'nobody'],
      ['as-tepui', 'tepui'],
      ['fine', 'www'],
    ])
      apply({ name, user });
    storeAsReleased('db/server');
    for (const name of ['of-team', 'as-tepui']) storeAsReleased(name, 'olga');
    assert.deepEqual(await findings(), [
      "The service as-tepui runs as the host's account tepui",
      "The service db/server runs as the agent's user",
      'The service of-admin runs as the shared user nobody',
      'The service of-team runs as the shared user nobody',
    ]);
    apply({ name: 'db/server' }, 'package:db');
    assert.equal((await findings()).length, 3);
  });
});
