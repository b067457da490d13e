import assert from 'node:assert/strict';
import { routeChanges } from '../../../../lib/agent/network/changes.js';
import type { NetworkNamespace, RouterNamespace } from '../../../../lib/agent/network/host.js';
import { layoutOf, routeMetric, type NetworkLayout } from '../../../../lib/agent/network/layout.js';
import { addressObstacle, overlapObstacle } from '../../../../lib/agent/network/obstacles.js';
import { chooseNetwork } from '../../../../lib/programs/dev/network.js';
import { networkSchema } from '../../../../lib/programs/node/config/network.js';
import type { api } from '../../../../lib/protocol/wire/index.js';

const SETTINGS = {
  range: '10.8.0.0/16',
  subnet_prefix: 24,
  virtual_range: '10.9.0.0/16',
  mode: 'vxlan',
  port: 5089,
};
const OWN = { name: 'tepui-0000001', clusterId: 'c1', address: '192.0.2.1' };
const HOST: NetworkNamespace = {
  links: [{ ifname: 'eth0', mtu: 9000, flags: ['UP'], addr_info: [{ local: OWN.address }] }],
  routes: [
    { dst: 'default', gateway: '192.0.2.254', dev: 'eth0' },
    { dst: '192.0.2.0/24', dev: 'eth0' },
  ],
};

function member(n: number, address = `192.0.2.${n}`): api.NetworkMember {
  return { agent_id: `a${n}`, subnet: `10.8.${n}.0/24`, address };
}

function layoutWith(peers: api.NetworkMember[], mode = 'vxlan'): NetworkLayout {
  const own = member(1);
  return layoutOf(
    { ...OWN, settings: { ...SETTINGS, mode }, own, members: [own, ...peers], mtu: undefined },
    HOST,
  );
}

function changesBetween(
  { hostRoutes, routerRoutes, tunnelled }: NetworkLayout,
  after: NetworkLayout,
): string[] {
  const router: RouterNamespace = {
    links: [],
    routes: [...routerRoutes, { dst: '10.8.1.3', dev: 'veth1' }],
    neighbours: tunnelled.map(({ gateway, mac }) => ({ dst: gateway, lladdr: mac })),
    forwarding: tunnelled.map(({ mac, address }) => ({ mac, dst: address })),
  };
  return Object.values(
    routeChanges(after, { ...HOST, routes: [...HOST.routes, ...hostRoutes] }, router),
  ).flat();
}

describe("an agent's part of the cluster network", () => {
  it('changes only what concerns a peer that moved or left', () => {
    const before = layoutWith([member(2), member(3)]);
    assert.deepEqual(changesBetween(before, before), []);
    assert.deepEqual(changesBetween(before, layoutWith([member(2), member(3, '192.0.2.33')])), [
      'fdb replace 02:54:0a:08:03:00 dev tunnel dst 192.0.2.33 vni 32817',
    ]);
    assert.deepEqual(changesBetween(before, layoutWith([member(3)])), [
      'fdb del 02:54:0a:08:02:00 dev tunnel',
      'neigh del 10.8.2.1 dev tunnel',
      'route del 10.8.2.0/24',
    ]);
  });

  it('tunnels neither to an agent of its own host nor to a loopback address', () => {
    const { tunnelled } = layoutWith([member(2, OWN.address), member(3, '127.0.0.1'), member(4)]);
    assert.deepEqual(
      tunnelled.map(({ agentId }) => agentId),
      ['a4'],
    );
  });

  it('has plain routes only to peers on its link, and lowers the MTU for headers only in a tunnel', () => {
    const plain = layoutWith([member(2), member(3, '198.51.100.3')], 'routes');
    assert.deepEqual(
      plain.hostRoutes.flatMap(({ dev, dst }) => (dev === 'eth0' ? dst : [])),
      ['10.8.2.0/24'],
    );
    assert.deepEqual([plain.mtu, layoutWith([]).mtu], [9000, 8950]);
  });

  it("may share a range with its cluster's agents and with default routes, but with nothing else", () => {
    const sibling = 'tepui-0000002';
    const overlap = (dst: string, cluster: string, metric = 0): string | undefined =>
      overlapObstacle(SETTINGS, OWN, {
        links: [{ ifname: sibling, ifalias: `${cluster} 10.8.2.0/24`, mtu: 1, flags: [], addr_info: [] }],
        routes: [{ dst, dev: 'dev0', metric }],
      });
    assert.equal(overlap('0.0.0.0/1', 'c1'), undefined);
    assert.equal(overlap('10.8.0.0/16', 'c1', routeMetric(sibling)), undefined);
    assert.match(overlap('10.8.0.0/16', 'c2', routeMetric(sibling))!, /change `network.range`/);
    assert.match(overlap('10.9.3.4', 'c1')!, /10.9.3.4 on dev0; change `network.virtualRange`/);
  });

  it('needs an address of its own host', () => {
    const plan = { digest: '', wanted: true, members: [], agent_id: 'a1', address: '' };
    assert.equal(addressObstacle(OWN.address, plan, HOST), undefined);
    for (const address of ['203.0.113.1', 'host1', '2001:db8::1'])
      assert.match(
        addressObstacle(address, plan, HOST)!,
        /not an IPv4 address of its host; set `network.address`/,
      );
  });
});

describe("the cluster network's settings", () => {
  it('are refused with the key at fault', () => {
    const faults = (section: object): string =>
      (networkSchema.safeParse(section).error?.issues ?? []).map(({ path }) => path.join()).join();
    assert.equal(faults({}), '');
    for (const range of ['10.208.0.1/16', '10.208.0.0', '127.0.0.0/16', '10.0.0.0/7', 'fd00::/64'])
      assert.equal(faults({ range }), 'range', range);
    assert.equal(faults({ virtualRange: '10.208.4.0/24' }), 'virtualRange');
    assert.equal(faults({ range: '10.1.1.0/24' }), 'subnetPrefix');
  });

  it("that init and dev choose avoid the host's networks, and differ by port offset", () => {
    assert.equal(chooseNetwork(0, ['10.209.3.4/24']).range, '10.210.0.0/16');
    assert.equal(chooseNetwork(0, ['10.1.2.3/8']).range, '172.30.0.0/16');
    assert.notEqual(chooseNetwork(1000, []).range, chooseNetwork(0, []).range);
    assert.ok(networkSchema.safeParse(chooseNetwork(60_000, [])).success);
  });
});
