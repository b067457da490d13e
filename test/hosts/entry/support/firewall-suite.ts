import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import { BRIDGE_ADDRESS } from '../../../../chaos/hosts/host.js';
import type { HostExposure } from '../../../../lib/programs/setup/firewall/exposure.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { NetworkSite, until } from '../../../support/network-site.js';
import { FLOATING, ipv6Of, soleHolder } from './addresses.js';

const PORTS = {
  grpc: 5060,
  ui: 5050,
  task: 31_001,
  forwarded: 8080,
  balanced: 5432,
  public: 8081,
  http: 80,
  ssh: 31_022,
  foreign: 31_500,
  docker: 9090,
};
const OWN = ['grpc', 'ui', 'task', 'forwarded', 'balanced', 'public', 'http'];
const DOCKER_RULE = `iptables -t nat -A PREROUTING -p tcp --dport ${PORTS.docker} -j DNAT --to 172.17.0.2:80`;
const DIG = 'dig +tries=1 +time=3 -p 5053 @10.49.0.1 leader.tepui';

/** Each host has its own /etc and /usr, with ufw and firewalld. */
class FirewallSite extends NetworkSite {
  override async bootHost(host: DaemonHost): Promise<void> {
    await super.bootHost(host);
    const root = process.env['FIREWALLS']!;
    await host.sh(`
      for d in etc usr; do
        mkdir /run/$d /run/$d.work
        mount -t overlay overlay -o lowerdir=${root}/$d:/$d,upperdir=/run/$d,workdir=/run/$d.work /$d
      done
      cp -r ${root}/lib/ufw /usr/lib/
      cp /usr/share/ufw/iptables/*.rules /usr/share/ufw/ufw.conf /etc/ufw/
      sed -i s/^LOGLEVEL=.*/LOGLEVEL=off/ /etc/ufw/ufw.conf`);
  }
}

describe('a cluster that is closed to strangers', () => {
  const site = new FirewallSite();
  const [first, second, intranet] = site.hosts;
  const stranger = site.control;
  const httpd = (port: number | string): string => `httpd -p ${port} -h ${site.dir}`;
  let hasFailed = false;

  /** Generates the script with the rules for a firewall, runs it on the first host, and returns its path. */
  async function setRules(firewall: string, ...flags: string[]): Promise<string> {
    const file = path.join(site.dir, `${firewall}.sh`);
    writeFileSync(
      file,
      await site.tepuiOn(
        first,
        'firewall',
        '--dir',
        first.dir,
        '--rules',
        firewall,
        '--allow',
        BRIDGE_ADDRESS,
        '--public',
        '8081',
        ...flags,
      ),
    );
    await first.sh(`cat ${file} | sh`);
    return file;
  }

  async function openTo(client: DaemonHost, address: string = first.address): Promise<string[]> {
    const tries = Object.entries(PORTS).map(([name, port]) =>
      client.sh(`timeout 8 bash --norc -c ': < /dev/tcp/${address}/${port}'`).then(
        () => [name],
        () => [],
      ),
    );
    return (await Promise.all(tries)).flat();
  }

  const rcode = async (client: DaemonHost) => /status: (\w+)/.exec(await client.sh(`${DIG} || true`))?.[1];
  const service = (name: string, port: number, rest: object) => ({
    name,
    command: `exec busybox ${httpd(port)} -f`,
    constraints: ['hostname IS host1'],
    ...rest,
  });

  /**
   * Asserts that all of the cluster's traffic passes. It first flushes conntrack, so that old connections get no
   * exemption.
   */
  async function assertClusterWorks(): Promise<void> {
    await first.sh('conntrack -F');
    assert.deepEqual((await openTo(second)).slice(0, OWN.length), OWN);
    assert.equal(await second.sh(`curl -fsS --noproxy '*' http://127.0.0.1/`), 'hello');
    await assert.rejects(second.sh(`timeout 8 bash --norc -c ': < /dev/tcp/${first.address}/9'`), /refused/);
    assert.deepEqual([await rcode(second), await rcode(intranet)], ['NOERROR', 'NOERROR']);
    assert.match(
      await site.tepuiOn(first, 'exec', 'web', '--', 'sh', '-ec', `${DIG} +tcp; dig web`),
      /NOERROR.*NOERROR/s,
    );
    assert.equal(await soleHolder(first, second), second);
  }

  before(async () => {
    hasFailed = true;
    writeFileSync(path.join(site.dir, 'index.html'), 'hello');
    await site.setUp({ colocated: true, agents: 1, master: [`dns.allow=[${intranet.address}/32]`] });
    for (const host of [first, stranger]) await host.sh(`ip address add ${ipv6Of(host)}/64 dev eth0 nodad`);
    // A listener named sshd is taken for SSH. The last lines publish a container's port as Docker does.
    await first.sh(`
      cp /usr/bin/python3 /run/sshd
      /run/sshd -c 'import socket, signal; s = socket.create_server(("", ${PORTS.ssh})); signal.pause()' > /dev/null 2>&1 &
      busybox ${httpd(PORTS.foreign)}
      ip netns add docker; ip link add docker0 up type veth peer name eth0 netns docker; ip address add 172.17.0.1/24 dev docker0
      ip netns exec docker sh -ec 'ip address add 172.17.0.2/24 dev eth0; ip link set eth0 up; ip route add default via 172.17.0.1; busybox ${httpd(80)}'
      ${DOCKER_RULE}
      iptables -I FORWARD -o docker0 -j ACCEPT`);
    const ports = [
      { hostPort: PORTS.forwarded },
      { hostPort: PORTS.public },
      { lb: {} },
      { lb: { mode: 'tcp' as const, port: PORTS.balanced } },
    ];
    await site.operator.services.apply([
      service('web', 80, {
        network: 'cluster',
        ports: ports.map((one, i) => ({ name: `p${i}`, containerPort: 80, ...one })),
      }),
      service('plain', PORTS.task, { ports: [{ name: 'http', hostPort: PORTS.task }] }),
    ]);
    await site.tepuiOn(first, 'install', 'lb', '--floating-address', FLOATING);
    await until(
      'a stranger reaches every port',
      async () => {
        assert.deepEqual(await openTo(stranger), Object.keys(PORTS));
        return true;
      },
      2000,
    );
    hasFailed = false;
  });

  afterEach(function () {
    hasFailed ||= this.currentTest?.state === 'failed';
  });

  after(() => site.close(hasFailed));

  it('answers DNS for its hosts and for dns.allow, and refuses others without any firewall', async () => {
    assert.deepEqual(await Promise.all([first, intranet, second, stranger].map(rcode)), [
      'NOERROR',
      'NOERROR',
      'REFUSED',
      'REFUSED',
    ]);
  });

  it('lists what a host exposes', async () => {
    const { items, hosts, vrrp } = JSON.parse(
      await site.tepuiOn(first, 'firewall', '--dir', first.dir, '--json'),
    ) as HostExposure;
    const rows = items.map(
      (one) => `${one.first}/${one.protocol} ${one.use}, ${one.rule}${one.forwarded ? ', forwarded' : ''}`,
    );
    const expected = [
      '80/tcp load balancer: HTTP, anyone',
      '5056/tcp agent: copies of volumes, cluster',
      '5090/udp WireGuard, with encryption on, cluster',
      '5432/tcp load balancer: web, cluster',
      '8080/tcp service web: p0, cluster, forwarded',
      '31001/tcp service plain: http, cluster',
    ];
    assert.deepEqual(
      rows.filter((row) => expected.includes(row)),
      expected,
    );
    assert.deepEqual(
      rows.filter((row) => row.endsWith('untouched')),
      [
        '5051/tcp agent: HTTP, untouched',
        '31022/tcp SSH, untouched',
        '31500/tcp another program: busybox, untouched',
      ],
    );
    assert.deepEqual([hosts, vrrp], [[first.address], { floatingAddresses: [FLOATING] }]);
  });

  it('keeps a stranger out with nftables, and leaves SSH, Docker and other programs open', async () => {
    const script = await setRules('nftables', '--allow', second.address);
    const list = 'nft list table inet tepui-firewall';
    assert.equal(await first.sh(list), await first.sh(`sh ${script}; ${list}`));
    assert.deepEqual(await openTo(stranger), ['public', 'http', 'ssh', 'foreign', 'docker']);
    assert.equal(await rcode(stranger), undefined);
  });

  it('lets a host of --allow join, which then needs no flag', async () => {
    await site.join(second, 'agent');
    await until(
      'its load balancer serves',
      async () => {
        const { instances } = await site.operator.services.get('lb/proxy');
        return (
          instances.filter(({ ready }) => ready).length === 2 &&
          (await second.sh(`curl -s --noproxy '*' 127.0.0.1 || true`)) === 'hello'
        );
      },
      2000,
    );
    await setRules('nftables');
    // Move the floating address to the second host. The first then stays a standby only if VRRP passes its rules.
    await first.sh('kill $(pidof keepalived)');
    await until('the address has moved', async () => (await soleHolder(first, second)) === second);
    await assertClusterWorks();
  });

  it("keeps a stranger out with ufw, replaces its own rules, and keeps the operator's", async () => {
    await first.sh(`nft delete table inet tepui-firewall; ufw allow ${PORTS.ssh}/tcp; ufw allow 80/tcp`);
    await setRules('ufw', '--allow', `${stranger.address}/32,2001:db8::/32`, '--public', '5050');
    await first.sh('ufw --force enable');
    assert.deepEqual(await openTo(stranger), [...OWN, 'ssh', 'docker']);
    const script = await setRules('ufw');
    const rules = await first.sh('ufw status verbose');
    assert.match(rules, /^80\/tcp +ALLOW IN +Anywhere *$/m);
    assert.doesNotMatch(rules, /10\.49\.0\.9|2001:db8|5050.*tepui-public/);
    assert.doesNotMatch(await first.sh(`sh ${script}`), /Rule (added|deleted)/);
    assert.deepEqual(await openTo(stranger), ['public', 'http', 'ssh', 'docker']);
    assert.deepEqual(await openTo(stranger, ipv6Of(first)), ['http']);
    await assertClusterWorks();
    await first.sh('ufw disable');
  });

  it('keeps a stranger out with firewalld', async () => {
    await first.sh(`
      nft delete table inet tepui-firewall
      mkdir /run/dbus; dbus-daemon --session --address=unix:path=/run/dbus/system_bus_socket --fork
      echo CleanupModulesOnExit=no > /etc/firewalld/firewalld.conf
      firewall-offline-cmd --add-port=${PORTS.ssh}/tcp
      firewall-offline-cmd --zone=trusted --add-source=${BRIDGE_ADDRESS}
      firewalld --nofork --nopid --log-target=console > ${site.dir}/firewalld.log 2>&1 &`);
    await until('firewalld runs', () => first.sh('firewall-cmd --state').then(Boolean, () => false), 2000);
    await setRules('firewalld');
    // firewalld flushes iptables, and Docker then restores its rules.
    await first.sh(DOCKER_RULE);
    await until(
      'the agent has trusted its interface again',
      async () => (await first.sh('nft list table inet firewalld')).includes('iifname "tepui-'),
      2000,
    );
    await until(
      'the agent has restored the published ports',
      async () => /^-A CNI-HOSTPORT-DNAT /m.test(await first.sh('iptables -t nat -S')),
      2000,
    );
    assert.deepEqual(await openTo(stranger), ['public', 'http', 'ssh', 'docker']);
    assert.deepEqual(await openTo(stranger, ipv6Of(first)), ['http']);
    await assertClusterWorks();
  });

  it('passes its DNS settings on to a master that joins', async () => {
    const [join] = /(?<=tepui )join .*/.exec(await site.tepuiOn(first, 'join-tokens', 'create', 'master'))!;
    await site.tepuiOn(second, ...join.split(' '), '--no-start', '--dir', second.dir);
    const { dns } = parse(readFileSync(path.join(second.dir, 'master.yaml'), 'utf8')) as { dns: unknown };
    assert.deepEqual(dns, { clients: 'cluster', allow: [`${intranet.address}/32`] });
  });
});
