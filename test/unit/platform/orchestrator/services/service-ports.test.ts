import { updateRecords } from '../../../../../lib/consensus/replica/index.js';
import { NAMESPACE, encodeRecord } from '../../../../../lib/platform/orchestrator/engine/records.js';
import assert from 'node:assert/strict';
import { FULL_ACCESS } from '../../../../../lib/protocol/auth/index.js';
import type { Logger } from '../../../../../lib/base/primitives/index.js';
import type { Caller } from '../../../../../lib/protocol/net/index.js';
import {
  ServiceRecords,
  numberStoredApps,
  orchestratorHandlers,
} from '../../../../../lib/platform/orchestrator/index.js';
import { encodeSpec, parseSpec, type Spec } from '../../../../../lib/workloads/spec/index.js';
import { fromApp, servicePortsOf } from '../../../../../lib/workloads/spec/marathon/index.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';
import { Events } from '../../../../sim/services/events.js';
import { Masters } from '../../../../sim/services/masters.js';
import { Time } from '../../../../sim/services/time.js';

const CALLER: Caller = { peer: '', certificate: null, access: FULL_ACCESS, metadata: () => null };

const app = (id: string, more: object = {}): Spec => fromApp({ id, cmd: 'serve', ...more }).spec!;
const ports = (list: Record<string, number>): object => ({
  portDefinitions: Object.entries(list).map(([name, port]) => ({ name, port })),
});

class Cluster {
  readonly masters: Masters;
  readonly time: Time;

  constructor(time: Time) {
    this.time = time;
    this.masters = new Masters(time, new Events((error) => time.fail(error)), 1);
  }

  get leader() {
    return this.masters.leader!;
  }

  apply(...all: Spec[]): Promise<string[]> {
    return this.applyAt(this.leader.api, ...all);
  }

  /** Gives the action for each spec. */
  async applyAt(at: ReturnType<typeof orchestratorHandlers>, ...all: Spec[]): Promise<string[]> {
    const specs = all.map((one) => ({ json: encodeSpec(one), keep_manager: false }));
    const flags = { prune: false, dry_run: false, strict: false, abandon_volumes: false };
    const { changes } = (await at.apply(
      { specs, remove: [], manager: '', ...flags },
      CALLER,
    )) as api.ApplyReply;
    return changes.map(({ action }) => action);
  }

  stored(name: string) {
    return new ServiceRecords(this.leader.view.world(), name).desired()!;
  }

  portsOf(name: string): number[] {
    const { spec, servicePorts } = this.stored(name);
    return servicePortsOf(spec, servicePorts);
  }
}

function check(title: string, test: (cluster: Cluster) => Promise<void>): void {
  it(title, async () => {
    const time = new Time(1, {});
    await time.run(async () => {
      const cluster = new Cluster(time);
      cluster.masters.elect();
      await time.sleep(1000);
      await test(cluster);
    });
    assert.ifError(time.violation);
  });
}

describe("the service ports of Marathon's apps", () => {
  check('count from 10000 in each form of port, and skip those that specs name', async (cluster) => {
    const mapped = {
      networks: [{ mode: 'container/bridge' }],
      container: { docker: { image: 'web' }, portMappings: [{ containerPort: 80, servicePort: 0 }] },
    };
    await cluster.apply(
      app('a'),
      app('b', { ports: [0, 10_001, 0] }),
      app('c', mapped),
      app('d', { labels: { HAPROXY_0_PORT: '10005' }, ports: [8080] }),
      parseSpec({ name: 'e', command: 'serve', ports: ['http', { name: 'db', lb: { port: 10_006 } }] }),
      app('f', { portDefinitions: [10_007, 0].map((port) => ({ port, protocol: 'udp' })) }),
    );
    assert.deepEqual(
      ['a', 'b', 'c', 'd', 'e', 'f'].map((name) => cluster.portsOf(name)),
      [[10_000], [10_002, 10_001, 10_003], [10_004], [8080], [0, 10_006], [10_007, 10_008]],
    );
  });

  check('change no spec, also when a file names the port that was assigned', async (cluster) => {
    await cluster.apply(app('a', ports({ http: 0 })));
    assert.deepEqual(await cluster.apply(app('a', ports({ http: 0 }))), ['none']);
    await cluster.apply(app('a', ports({ http: 10_000 })));
    assert.deepEqual([cluster.stored('a').spec.ports[0]!.lb, cluster.portsOf('a')], [undefined, [10_000]]);
    assert.equal(cluster.stored('a').spec.drainDelay, 0);
    assert.deepEqual(await cluster.apply(app('a', ports({ http: 10_000 }))), ['none']);
  });

  check('stay through updates, scaling, a rollback and a failover', async (cluster) => {
    const name = 'a';
    await cluster.apply(app(name, ports({ http: 0, admin: 0 })));
    await cluster.apply(app(name, { cmd: 'other', ...ports({ admin: 0, http: 0 }) }));
    await cluster.leader.api.scaleService({ name, instances: 3 }, CALLER);
    assert.deepEqual(cluster.portsOf(name), [10_001, 10_000]);
    await cluster.apply(app(name, ports({ www: 0 })));
    assert.deepEqual(cluster.portsOf(name), [10_001]);
    cluster.masters.failOver('crash', 100);
    await cluster.time.sleep(2000);
    await cluster.apply(app('b'));
    await cluster.leader.api.undoService({ name, version: 1, abandon_volumes: false }, CALLER);
    assert.deepEqual([cluster.portsOf(name), cluster.portsOf('b')], [[10_000, 10_001], [10_002]]);
  });

  check('keep a number that the app named, once it asks for 0', async (cluster) => {
    await cluster.apply(app('a', { ports: [10_050] }));
    await cluster.apply(app('a', { ports: [0] }));
    assert.deepEqual(cluster.portsOf('a'), [10_050]);
  });

  check('are not given twice by requests that two masters plan at once', async (cluster) => {
    const { replica, view, host } = cluster.leader;
    const other = orchestratorHandlers({ replica, view, clock: host, timers: host });
    const names = Array.from({ length: 250 }, (_, i) => `app${i}`);
    await Promise.all(
      names.map((name, i) => cluster.applyAt(i < 10 ? other : cluster.leader.api, app(name))),
    );
    assert.equal(new Set(names.flatMap((name) => cluster.portsOf(name))).size, names.length);
  });

  check('cannot be named by another service until their app is deleted', async (cluster) => {
    await cluster.apply(app('a'));
    for (const taker of [
      app('b', { ports: [10_000] }),
      app('b', { labels: { HAPROXY_0_PORT: '10000' } }),
      parseSpec({ name: 'b', command: 'serve', ports: [{ name: 'http', lb: { port: 10_000 } }] }),
    ])
      await assert.rejects(cluster.apply(taker), /10000 is the service port of a; choose another/);
    await cluster.leader.api.deleteService({ name: 'a', delete_volumes: false }, CALLER);
    await cluster.time.sleep(10_000);
    await cluster.apply(app('b'));
    assert.deepEqual(cluster.portsOf('b'), [10_000]);
  });

  check('are given to apps that were stored without them, and change nothing else', async (cluster) => {
    const { replica, view, host } = cluster.leader;
    const logger = { warn: (fields: object) => assert.fail(JSON.stringify(fields)) } as unknown as Logger;
    await cluster.apply(app('a'), app('b'));
    await cluster.time.sleep(10_000);
    await updateRecords(replica, () =>
      ['service/a', 'service/b'].map((key) => {
        const { version, value } = view.world().record<object>(key)!;
        const bare = encodeRecord({ ...value, servicePorts: undefined });
        return { namespace: NAMESPACE, key, expectedVersion: version, value: bare };
      }),
    );
    const before = cluster.stored('a');
    assert.deepEqual(cluster.portsOf('a'), [0]);
    const stop = numberStoredApps({ replica, view, clock: host, timers: host }, logger);
    const reload = view.start();
    await cluster.time.sleep(10_000);
    stop();
    reload();
    assert.deepEqual([cluster.portsOf('a'), cluster.portsOf('b')], [[10_000], [10_001]]);
    assert.deepEqual(cluster.stored('a'), { ...before, servicePorts: { default: 10_000 } });
  });
});
