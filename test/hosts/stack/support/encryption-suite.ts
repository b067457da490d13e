// The tests build on each other. They use wireguard-go where the kernel has no WireGuard.
import assert from 'node:assert/strict';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { until } from '../../../support/network-site.js';
import { EncryptionSite, MARKER } from './encryption-site.js';

const FLOATING = '10.49.0.100';
const TRACES = `(ip -o link; ip rule; ip route show table all; nft list tables; iptables-save; ls /run/tepui; cat /proc/[0-9]*/comm) |
  grep -E 'tepui-wg|509[0-2]|wireguard' || :`;

describe('encryption between hosts', () => {
  const site = new EncryptionSite();
  const [one, two] = site.hosts;
  const published = [31_001, 31_002, 31_003].map((port) => `${two.address}:${port}`);
  const paths: [target: string, inside?: string][] = [
    ['web:22', 'client'],
    ...published.flatMap((target): [string, string?][] => [[target], [target, 'client']]),
  ];
  let hasFailed = true;

  const untilFetched = (host: DaemonHost, target: string, inside?: string): Promise<boolean> =>
    until(`${inside ?? host.name} reaches ${target}`, () => site.fetches(host, target, inside));

  async function useAllPaths(): Promise<void> {
    for (const path of paths) await untilFetched(one, ...path);
  }

  /** Sends the marker by UDP. A datagram needs no handshake, so it would leak even if the other host refused it. */
  const sendDatagram = (to: DaemonHost): Promise<string> =>
    one.sh(`bash --norc -c 'echo ${MARKER} > /dev/udp/${to.address}/31009' || :`);

  async function assertCutOff(): Promise<void> {
    const tryAll = async (): Promise<void> => {
      await sendDatagram(two);
      assert.ok(!(await Promise.all(paths.map((path) => site.fetches(one, ...path)))).includes(true));
    };
    assert.equal(await site.leaks(tryAll), false);
  }

  async function withoutAgent(host: DaemonHost, action: () => Promise<void>): Promise<void> {
    await host.stop('agent', 'SIGTERM');
    await action();
    site.startDaemon(host, 'agent');
  }

  before(async () => {
    await site.setUp({ colocated: true, agents: 2, agent: ['network.wireguardGo=true'] });
    await site.addContext(site.control);
    await site.apply(
      site.server('client', one, 'cluster', 31_001),
      site.server('web', two, 'cluster', 31_001),
      site.server('bridged', two, 'bridge', 31_002),
      site.server('direct', two, 'host', 31_003),
    );
  });

  afterEach(function () {
    hasFailed = this.currentTest?.state === 'failed';
  });

  after(() => site.close(hasFailed));

  it('is off after a plain init, where a capture shows the traffic of every path', async () => {
    assert.match(await site.cli('network encryption'), /is not encrypted/);
    for (const path of paths) assert.ok(await site.leaks(() => untilFetched(one, ...path)), path.join());
    assert.ok(await site.leaks(() => sendDatagram(two)));
  });

  it('is refused while a host could not follow', async () => {
    await two.sh('mount --bind /dev/null /usr/bin/wg');
    assert.match(
      await site.output('network encryption on'),
      /host2: install wireguard-tools.*Nothing was changed/,
    );
    await two.sh('umount /usr/bin/wg');
    assert.equal(await one.sh(TRACES), '');
  });

  it('hides every path once it is on, and restarts no task', async () => {
    assert.match(
      await site.cli('network encryption on'),
      /22, 5056, 5060, 5070 bypass.*host2 +10.49.0.2 +encrypted/s,
    );
    for (const host of [one, two]) await host.sh('ip neigh flush dev eth0');
    assert.equal(await site.leaks(useAllPaths), false);
    assert.equal(await site.leaks(() => sendDatagram(two)), false);
    for (const name of ['client', 'web', 'bridged', 'direct']) assert.equal(site.pids(name).length, 1);
    const report = await site.output('doctor --json');
    assert.match(report, /"findings"/);
    assert.doesNotMatch(report, /network-(encryption|mtu)/);
  });

  it("leaves outside clients and a host's floating address working", async () => {
    for (const target of published) await untilFetched(site.control, target);
    await two.sh(`ip address add ${FLOATING}/32 dev eth0`);
    for (const target of published) await untilFetched(one, target.replace(two.address, FLOATING));
  });

  it("carries the cluster network through a firewall that opens only WireGuard's port", async () => {
    await two.sh('iptables -A INPUT -p udp --dport 5090 -j ACCEPT; iptables -A INPUT -p udp -j DROP');
    await untilFetched(one, 'web:22', 'client');
  });

  it("goes on without the agent's process, and drops traffic when the device or the routing is gone", async () => {
    await withoutAgent(one, async () => {
      await one.sh('nft list table ip tepui-wg > /run/rules; nft delete table ip tepui-wg');
      assert.equal(await site.leaks(useAllPaths), false);
      const daemon = /pid=(\d+)/.exec(await one.sh('ss -Hlunp sport = :5090'))?.[1];
      await one.sh(daemon === undefined ? 'ip link delete tepui-wg' : `kill -9 ${daemon}`);
      await until('the device is gone', async () => !(await one.sh('ip -o link')).includes('tepui-wg'));
      await assertCutOff();
      await one.sh('nft -f /run/rules; ip route flush table 5090');
      await assertCutOff();
      // Now the first host sends plain text, VXLAN included. The second must not take it.
      await one.sh('nft delete table ip tepui-wg');
      await two.sh(`echo 2 > /proc/sys/net/ipv4/conf/all/rp_filter
        nft 'add table ip seen; add chain ip seen arrivals { type filter hook prerouting priority 0; }'
        nft 'add rule ip seen arrivals ip saddr ${one.address} th sport != { 5060, 5090 } counter'`);
      await Promise.all([sendDatagram(two), ...paths.map((path) => site.fetches(one, ...path))]);
      assert.match(await two.sh('nft list table ip seen'), /packets 0 /);
      // The agent still reaches its master, which is on the first host.
      await site.cli('exec direct -- true');
    });
    await site.untilState(one, 'encrypted');
    assert.equal(await site.leaks(useAllPaths), false);
  });

  it('leaves nothing behind when it is turned off', async () => {
    await two.sh('iptables -D INPUT -p udp -j DROP; iptables -D INPUT -p udp --dport 5090 -j ACCEPT');
    for (const host of [one, two]) await site.untilState(host, 'encrypted');
    await site.cli('network encryption off');
    for (const host of [one, two]) await until('nothing is left', async () => (await host.sh(TRACES)) === '');
    assert.ok(await site.leaks(useAllPaths));
    assert.equal(site.pids('web').length, 1);
  });

  it('gives a host without WireGuard no task and no traffic, and says why', async () => {
    await two.sh('mount --bind /dev/null /usr/bin/wg; iptables -A INPUT -p udp --dport 5090 -j DROP');
    assert.match(await site.cli('network encryption on --force'), /host2 .* failed/);
    assert.match(await site.output('doctor'), /host2.* cannot encrypt.*install wireguard-tools/s);
    assert.match(await site.cli('agents'), /host2.*unhealthy/);
    await assertCutOff();
  });

  it('has the doctor explain a blocked port', async () => {
    await two.sh('umount /usr/bin/wg');
    await site.untilState(two, 'blocked');
    assert.match(await site.output('doctor'), /no handshake with 10.49.0.2.*Open UDP port 5090/s);
    await two.sh('iptables -D INPUT -p udp --dport 5090 -j DROP');
    await untilFetched(two, `${one.address}:31001`);
  });

  it('comes back after a reboot without the masters', async () => {
    await site.killMasters();
    await two.powerOff();
    await site.bootHost(two);
    site.startDaemon(two, 'agent');
    assert.equal(await site.leaks(() => untilFetched(two, `${one.address}:31001`)), false);
    site.startMasters();
  });

  it('shuts out a removed host that keeps its key and devices', async () => {
    const instance = `${await one.sh(`nsenter --net --target ${site.pids('client')[0]} hostname -I`)}:22`;
    await untilFetched(two, instance);
    await two.stop('agent', 'SIGTERM');
    await site.cli('agents remove host2 --yes');
    await until(
      'its key is gone',
      async () => !(await one.sh('wg show tepui-wg allowed-ips')).includes(two.address),
    );
    assert.equal(await site.fetches(two, instance), false);
  });

  it('is removed with the rest of the network of an agent that has stopped', async () => {
    const module = new URL('../../../../lib/agent/network/remove.js', import.meta.url).href;
    await two.sh(`test $(stat -c %a ${two.dir}/agent/meta/wireguard.key) = 600
      ${process.execPath} -e "import('${module}').then((agent) => agent.removeNetworkOf('${two.dir}/agent'))"
      test ! -e ${two.dir}/agent/meta/wireguard.key`);
    await until('nothing is left', async () => (await two.sh(TRACES)) === '');
  });
});
