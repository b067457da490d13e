import assert from 'node:assert/strict';
import { planApply } from '../../../../../lib/platform/orchestrator/api/apply.js';
import { faultsOf } from '../../../../../lib/platform/orchestrator/api/faults.js';
import { parseSpec } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';
import { routed, service, withTeams } from '../claims/teams.js';

/** How often a dry run reads the key, on average for each spec. */
function readsPerSpec(inputs: readonly object[], key: string): number {
  let reads = 0;
  const specs = inputs.map((input) => {
    const spec = parseSpec({ command: 'run', ...input });
    const value: unknown = Reflect.get(spec, key);
    const get = (): unknown => {
      reads++;
      return value;
    };
    return { spec: Object.defineProperty(spec, key, { get }) };
  });
  new ModelCluster(1, 1).call((situation) => {
    assert.equal(planApply(situation, { specs, remove: [], prune: false, manager: '' }).length, specs.length);
    return [];
  });
  return reads / specs.length;
}

describe('the work of an apply for each spec', () => {
  it('is the same for 10 and for 1,000 kinds of resource that the stored spec has too', () => {
    const [few, many] = [10, 1000].map((count) => {
      const resources = Object.fromEntries(Array.from({ length: count }, (_, i) => [`r${i}`, 1]));
      const spec = parseSpec({ name: 'web', command: 'run', resources });
      let reads = 0;
      const stored = {
        ...spec,
        get resources() {
          reads++;
          return resources;
        },
      };
      assert.deepEqual(faultsOf(spec, stored, new ModelCluster(1, 1).truth.agents()), []);
      return reads;
    });
    assert.equal(many, few);
  });

  it('is the same for 100 and for 1,000 services with 16 lookups', () => {
    const names = Array.from({ length: 1000 }, (_, i) => `s${i}`);
    const services = names.map((name, i) => {
      const targets = names.slice(Math.max(0, i - 16), i);
      return { name, ports: ['http'], lookups: Object.fromEntries(targets.map((one) => [one, one])) };
    });
    const [few, many] = [readsPerSpec(services.slice(0, 100), 'lookups'), readsPerSpec(services, 'lookups')];
    assert.ok(many < few * 1.1, `${few} and ${many} reads`);
  });
});

describe('the update of one service', () => {
  it(
    'does not list the services and jobs',
    withTeams(async (cluster) => {
      const web = (command: string): object =>
        routed(
          'red',
          'web',
          { hosts: [`${command}.test`], port: 10_001 },
          {
            command,
            instances: 0,
            dependsOn: ['db'],
            sharedVolumes: [{ from: 'files', path: 'files' }],
          },
        );
      await cluster.deploy('admin', [
        web('one'),
        service('red', 'db'),
        { kind: 'volume', name: 'files', role: 'red', size: 10 },
      ]);
      const world = cluster.leader.view.world();
      world.owners = () => assert.fail('it lists them');
      await cluster.apply('admin', web('two'), { abandon_volumes: false });
      assert.equal(cluster.records('web').desired()!.version, 2);
    }),
  );
});
