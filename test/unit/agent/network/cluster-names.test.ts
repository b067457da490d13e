import assert from 'node:assert/strict';
import packets from 'dns-packet';
import { ResolverNames } from '../../../../lib/agent/network/dns/resolver/names.js';
import { ownHostname } from '../../../../lib/agent/network/containers/name-files.js';
import type { Container } from '../../../../lib/agent/tasks/isolation/types.js';
import { localTask } from '../../../../lib/agent/network/names/local-task.js';
import { ShortNames } from '../../../../lib/agent/network/names/short-names.js';
import { NamesTable } from '../../../../lib/agent/network/names/table.js';
import { clusterServices, type LocalTask } from '../../../../lib/agent/network/names/view.js';
import { ORCHESTRATOR_ID } from '../../../../lib/base/primitives/index.js';
import { Responder } from '../../../../lib/workloads/dns/responder.js';
import { readTaskLaunch, type api, type mesos } from '../../../../lib/protocol/wire/index.js';
import { RANGES, inNetwork, manyServices, member, routerWith } from '../../../support/cluster-catalogue.js';
import { quiet } from '../../../support/quiet.js';

const WEB = { role: 'shop', name: 'shop/web' };
const STRANGER = { role: 'blog', name: 'blog/web' };

function resolver(services: readonly api.DiscoveredService[], tasks: readonly LocalTask[] = []) {
  const names = new ShortNames(clusterServices(services, tasks, RANGES));
  return (host: string, client = WEB) =>
    names
      .lookup(host, client)
      ?.map((one) => one.host)
      .join() ?? 'upstream';
}

describe('names in the cluster network', () => {
  it('mean the own group first, and need the group from elsewhere', () => {
    const open = inNetwork('db', 1, [], { roles: ['blog'] });
    const resolve = resolver([open, inNetwork('shop/db', 2), inNetwork('shop/cache', 3)]);
    assert.equal(resolve('db'), '10.209.0.2');
    assert.equal(resolve('db', { role: 'shop', name: 'job:shop/Migrate' }), '10.209.0.2');
    assert.equal(resolve('db', STRANGER), '10.209.0.1');
    assert.equal(resolve('db.shop', STRANGER), '10.209.0.2');
    assert.equal(resolve('cache', STRANGER), 'upstream');
    assert.equal(resolve('example.shop'), 'upstream');
  });

  it('with earlyTraffic, mean the instance itself, and lead others to unready instances while none is ready', () => {
    const [starting, ready] = [member('a', '10.208.2.5', { ready: false }), member('b', '10.208.2.6')];
    const client = { ...WEB, address: starting.address };
    const seen = (instances: api.DiscoveredServiceInstance[], early: boolean) => {
      const catalogue = [inNetwork('shop/web', 1, instances, { early_traffic: early })];
      const backends = clusterServices(catalogue, [], RANGES)[0]!.instances.filter((one) => one.ready);
      return [resolver(catalogue)('web', client), ...backends.map(({ id }) => id)];
    };
    assert.deepEqual(seen([starting], false), ['10.209.0.1']);
    assert.deepEqual(seen([starting], true), [starting.address, 'a']);
    assert.deepEqual(seen([starting, ready], true), [starting.address, 'b']);
  });

  it("include the names of other groups that share one of the client's networks, after its own group's", () => {
    const joined = (network: string) => ({ only_clients: true, networks: [network] });
    const catalogue = [
      inNetwork('shop/web', 1, [], joined('edge')),
      inNetwork('blog/web', 2, [], joined('edge')),
      inNetwork('blog/api', 3, [], { ...joined('edge'), aliases: ['posts'] }),
      inNetwork('blog/db', 4, [], joined('back')),
    ];
    const resolve = resolver(catalogue);
    assert.deepEqual(
      ['web', 'api', 'posts', 'db'].map((host) => resolve(host)),
      ['10.209.0.1', '10.209.0.3', '10.209.0.3', 'upstream'],
    );
  });

  it("include Compose's names of containers and networks, for peers only, and after all others", () => {
    const joined = { only_clients: true, networks: ['shop_default', 'io'], clients: ['job:shop/seed'] };
    const nodes = [
      member('a', '10.208.2.5', { hostname: 'aaa', name_index: 1 }),
      member('b', '10.208.2.6', { hostname: 'bbb', name_index: 0 }),
      member('c', '10.208.2.7', { hostname: 'bbb', name_index: 0, ready: false }),
    ];
    const catalogue = [inNetwork('shop/web', 1, [], joined), inNetwork('shop/node', 2, nodes, joined)];
    const resolve = resolver(catalogue);
    assert.deepEqual(
      ['aaa', 'shop-node-1', 'shop-node-2.shop_default', 'node.shop_default', 'node.other', 'node.io'].map(
        (host) => resolve(host),
      ),
      ['10.208.2.5', '10.208.2.6', '10.208.2.5', '10.209.0.2', 'upstream', 'upstream'],
    );
    assert.equal(resolve('aaa', { role: 'shop', name: 'job:shop/seed' }), '10.208.2.5');
    assert.equal(resolve('aaa', { role: 'shop', name: 'shop/apart' }), 'upstream');
    assert.equal(resolve('aaa', { ...WEB, role: 'blog' }), 'upstream');
    assert.equal(resolver([...catalogue, inNetwork('aaa', 3)])('aaa'), '10.209.0.3');
  });

  it('are never only digits for a container that is named after its id', () => {
    assert.deepEqual(
      ['123456789012f', '12345678901ff'].map((id) => ownHostname({ id })),
      ['a23456789012', '12345678901f'],
    );
  });

  it('never give localhost to a service', () => {
    assert.equal(resolver([inNetwork('localhost', 1)])('localhost'), '127.0.0.1');
  });

  it('include aliases, which take no name from a service', () => {
    const resolve = resolver([
      inNetwork('shop/db', 1, [], { aliases: ['db_1', 'cache'] }),
      inNetwork('shop/cache', 2),
    ]);
    assert.deepEqual(
      [resolve('db_1'), resolve('db_1.shop', STRANGER), resolve('cache')],
      ['10.209.0.1', '10.209.0.1', '10.209.0.2'],
    );
  });

  it("let no other role take a public name, or a name of the client's own role", () => {
    const foreign = [inNetwork('com/github', 1), inNetwork('shop/de/heise', 2), inNetwork('shop/pg', 3)];
    const resolve = resolver([
      ...foreign.map((one) => ({ ...one, role: 'blog' })),
      inNetwork('shop/db', 4, [], { aliases: ['pg'] }),
    ]);
    assert.deepEqual(
      [resolve('github.com'), resolve('heise.de'), resolve('pg'), resolve('github.com', STRANGER)],
      ['upstream', 'upstream', '10.209.0.4', '10.209.0.1'],
    );
  });

  it('hide an outside host with one label only from the roles that the service admits', () => {
    const resolve = resolver([
      inNetwork('nas', 1),
      inNetwork('blog/ldap', 2),
      inNetwork('mail', 3, [], { any_role: true }),
    ]);
    assert.deepEqual(
      [resolve('nas'), ...['nas', 'ldap', 'mail'].map((host) => resolve(host, STRANGER))],
      ['10.209.0.1', 'upstream', 'upstream', '10.209.0.3'],
    );
  });

  it('lead to a stateful instance before it is ready, and to its own address before the masters know that', () => {
    const instances = [
      member('a', '10.208.2.3', { ordinal: 0, ready: false }),
      member('b', '', { ordinal: 1, ready: false }),
    ];
    const db = { ...inNetwork('shop/db', 1, instances), vacancies: [{ ordinal: 2, address: '', ports: {} }] };
    const resolve = resolver([db], [{ id: 'b', address: '10.208.1.3', role: 'shop', name: 'shop/db' }]);
    assert.deepEqual(
      ['db-0', '0.db', 'db-0.shop', 'db-1', 'db-2', 'db-3'].map((host) => resolve(host)),
      ['10.208.2.3', '10.208.2.3', '10.208.2.3', '10.208.1.3', '', 'upstream'],
    );
  });

  it('answer AAAA at once and empty, without asking upstream', async () => {
    const responder = new Responder({
      domains: ['tepui'],
      ttlSeconds: 1,
      lookup: () => null,
      lookupShort: (name) => (name === 'db' ? [{ host: '10.209.0.1' }] : null),
      resolve: async () => [],
      onError: () => {},
      forward: () => Promise.reject(new Error('no resolver')),
    });
    const ask = async (type: 'A' | 'AAAA', name: string) => {
      const query = packets.encode({ type: 'query', id: 1, questions: [{ type, name }] });
      const reply = (await responder.answer(query, 'udp', '10.208.1.3'))!;
      return [reply[3]! & 15, packets.decode(reply).answers!.length];
    };
    assert.deepEqual(await ask('A', 'DB'), [0, 1]);
    assert.deepEqual(await ask('AAAA', 'db'), [0, 0]);
    assert.deepEqual(await ask('A', 'other'), [2, 0]);
  });
});

describe('a reverse lookup in the cluster network', () => {
  const responder = new Responder({
    ...new ResolverNames(() => null).optionsFor({
      kind: 'cluster',
      listen: '10.208.1.2:5055',
      domains: ['tepui', 'cluster.example'],
      ttlSeconds: 1,
      forwarders: [],
      ranges: { ...RANGES, range: '10.208.0.0/16' },
    }),
    resolve: async () => [],
    onError: () => {},
  });
  const ask = async (type: 'A' | 'PTR', name: string) => {
    const query = packets.encode({ type: 'query', id: 1, questions: [{ type, name }] });
    const reply = (await responder.answer(query, 'udp', '10.208.1.3'))!;
    return [reply[3]! & 15, ...packets.decode(reply).answers!.map((one) => 'data' in one && one.data)];
  };

  it('gives a name that leads back to the address, without asking upstream', async () => {
    assert.deepEqual(await ask('PTR', '3.7.208.10.in-addr.arpa'), [0, '10-208-7-3.addr.tepui']);
    assert.deepEqual(await ask('A', '10-208-7-3.addr.tepui'), [0, '10.208.7.3']);
    assert.deepEqual(await ask('PTR', '1.0.209.10.IN-ADDR.ARPA'), [0, '10-209-0-1.addr.tepui']);
    assert.deepEqual(await ask('A', '3.7.208.10.in-addr.arpa'), [0]);
  });

  it('leaves other addresses to other resolvers', async () => {
    for (const name of ['1.2.0.192', '300.7.208.10'])
      assert.deepEqual(await ask('PTR', `${name}.in-addr.arpa`), [5]);
  });
});

describe('the identity of a task in the cluster network', () => {
  const identity = (frameworkId: string, ...labels: [string, string][]) => {
    const resources = [{ name: 'cpus', allocation_info: { role: 'shop' } }];
    const task = { resources, labels: { labels: labels.map(([key, value]) => ({ key, value })) } };
    const launch = readTaskLaunch(frameworkId, task as unknown as mesos.TaskInfo);
    const container = { frameworkId, executorId: 'i', task, launch, tasks: () => [] } as unknown as Container;
    const { role, name } = localTask(container, '10.208.1.3');
    return `${role} ${name}`;
  };

  it('cannot be chosen with labels', () => {
    assert.equal(identity(ORCHESTRATOR_ID, ['tepui.job', 'x'], ['tepui.service', 'web']), 'shop web');
    assert.equal(identity(ORCHESTRATOR_ID, ['tepui.job', 'x'], ['tepui.job', 'backup']), 'shop job:backup');
  });

  it("is not what another framework writes into its task's labels and resources", () => {
    assert.equal(identity('spark', ['tepui.service', 'web']), ' ');
  });
});

describe('the rules for 1,000 services', () => {
  it('list an address a few times if all share 32 networks, and do not change when an idle service joins', async () => {
    const { catalogue, tasks } = manyServices(1000);
    const allowFrom = { only_clients: true, networks: Array.from({ length: 32 }, (_, i) => `n${i}`) };
    const joined = catalogue.map(({ name, instances }, i) => inNetwork(name, i + 1, instances, allowFrom));
    const scripts: string[] = [];
    const router = routerWith({ nft: async (script) => void scripts.push(script), run: async () => '' });
    const input = () => ({ services: clusterServices(joined, tasks, RANGES), others: [], tasks });
    const table = new NamesTable(router, input, quiet);
    await table.update();
    const mentions = scripts[0]!.split(catalogue[500]!.instances[0]!.address).length - 1;
    assert.equal(mentions, 4, 'as a backend, as listed, as a server and as a client');
    joined.push(inNetwork('idle', 1001, [], allowFrom));
    await table.update();
    assert.equal(scripts.length, 1);
  });

  it('change by the elements of one instance, and not at all when nothing changed', async () => {
    const { catalogue, tasks } = manyServices(1000);
    const scripts: string[] = [];
    const router = routerWith({ nft: async (script) => void scripts.push(script), run: async () => '' });
    const input = () => ({ services: clusterServices(catalogue, tasks, RANGES), others: [], tasks });
    const table = new NamesTable(router, input, quiet);
    await table.update();
    await table.update();
    assert.equal(scripts.length, 1);
    const [first, ...rest] = catalogue[500]!.instances;
    catalogue[500] = { ...catalogue[500]!, instances: [...rest, member('new', '10.208.200.3')] };
    await table.update();
    const lines = scripts[1]!.trim().split('\n');
    assert.ok(lines.length <= 8, scripts[1]);
    for (const line of lines) {
      assert.match(line, /^(add|delete) element [^,]+$/);
      assert.ok(
        ['10.208.200.3', first!.address, '10.209.1.245 . '].some((one) => line.includes(one)),
        line,
      );
    }
  });
});
