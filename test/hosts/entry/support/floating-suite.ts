import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { raiseBoxCpuWeight } from '../../../../chaos/hosts/box.js';
import { BRIDGE_ADDRESS, createBridge, ip } from '../../../../chaos/hosts/host.js';
import { CatalogueCopy } from '../../../../lib/workloads/dns/catalogue-copy/index.js';
import { DaemonHost } from '../../../../chaos/hosts/server.js';
import { startTepui, until } from '../../../support/network-site.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import type { TepuiProcess } from '../../../support/tepui-process.js';
import { FLOATING, FLOATING_IPV6, holds, ipv6Of, soleHolder } from './addresses.js';

describe('a floating address, while no master answers', () => {
  const directory = tempDirectory();
  const hosts = [1, 2].map((n) => new DaemonHost(`host${n}`, n, directory.path)) as [DaemonHost, DaemonHost];
  const balancers = new Map<DaemonHost, TepuiProcess>();
  const file = (name: string): string => path.join(directory.path, name);
  const otherThan = (host: DaemonHost): DaemonHost => hosts.find((one) => one !== host)!;
  // The bridge answers probes, as a third host would.
  const peers = [...hosts.map(({ address }) => address), BRIDGE_ADDRESS].join();
  const common = [
    'lb',
    '--masters',
    '127.0.0.1:5060',
    '--state-file',
    file('routes'),
    '--stop-delay',
    '0s',
    '--floating-peers',
    peers,
  ];

  function start(host: DaemonHost, ...flags: string[]): void {
    rmSync(file(`${host.name}.status`), { force: true });
    const own = [
      '--listen',
      '0.0.0.0:80',
      '--floating-address',
      FLOATING,
      '--floating-status-file',
      file(`${host.name}.status`),
    ];
    balancers.set(host, startTepui(host, 'lb', [...common, ...own, ...flags]));
  }

  const read = (name: string): string =>
    existsSync(file(name)) ? readFileSync(file(name), 'utf8').trim() : '';
  const reports = (host: DaemonHost, status: RegExp) =>
    until(`${host.name} reports ${status}`, () => {
      assert.ok(!balancers.get(host)!.hasEnded, balancers.get(host)!.stderr);
      return status.test(read(`${host.name}.status`));
    });

  before(async () => {
    raiseBoxCpuWeight();
    createBridge();
    process.env['TMPDIR'] = directory.path;
    const routes = new CatalogueCopy(file('routes'), assert.fail);
    routes.apply({ digest: '', complete: true, services: [], removed: [] });
    await routes.close();
    for (const host of hosts) await host.boot();
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed')
      for (const [{ name }, { stderr }] of balancers) console.error(name, stderr);
  });

  after(async () => {
    await Promise.all(hosts.map((host) => host.powerOff()));
    directory.remove();
  });

  describe('on a shared link', () => {
    const [first, second] = hosts;

    it('stays with its holder when another load balancer starts', async () => {
      start(first);
      await reports(first, /active/);
      start(second);
      await reports(second, /standby/);
      assert.equal(await soleHolder(...hosts), first);
    });

    it("is not taken for the host's own, by the kernel or by `tepui init`", async () => {
      // Add the host's own address again, so that it comes after the floating one. A new DHCP lease does that at a
      // provider that gives each host a /32.
      const route = await first.sh(`
        ip address del ${first.address}/24 dev eth0; ip address add ${first.address}/24 dev eth0
        ip route add 192.0.2.0/24 dev eth0; ip route get 192.0.2.1`);
      assert.match(route, /src 10\.49\.0\.1 /);
      const holder = await soleHolder(...hosts);
      const { stdout, stderr } = await startTepui(holder, 'init', [
        'init',
        '--no-start',
        '--json',
        '--dir',
        holder.dir,
      ]).whenEnded;
      assert.ok(stdout.includes(`"${holder.address}:5060"`), stderr);
      const certificate = await holder.sh(`openssl x509 -noout -text -in ${holder.dir}/master-keys/cert.pem`);
      assert.ok(certificate.includes(holder.address) && !certificate.includes(FLOATING));
    });

    it("does not clash with another cluster's address that has the same VRRP number", async () => {
      const holder = await soleHolder(...hosts);
      const other = otherThan(holder);
      startTepui(other, 'foreign', [...common, '--listen', '0.0.0.0:81', '--floating-address', '10.49.1.99']);
      await until('the other cluster has its address', () => holds(other, '10.49.1.99'));
      assert.equal(await soleHolder(...hosts), holder);
      await other.stop('foreign', 'SIGTERM');
      assert.equal(await holds(other, '10.49.1.99'), false);
    });

    it('moves when HAProxy hangs', async () => {
      const holder = await soleHolder(...hosts);
      await holder.sh('kill -STOP $(pidof haproxy)');
      await reports(holder, /failed: HAProxy does not answer/);
      assert.equal(await soleHolder(...hosts), otherThan(holder));
      await holder.sh('kill -CONT $(pidof haproxy)');
      await reports(holder, /standby/);
    });

    it('moves when `tepui lb` alone is killed', async () => {
      const holder = await soleHolder(...hosts);
      await holder.stop('lb', 'SIGKILL');
      await reports(otherThan(holder), /active/);
      assert.equal(await soleHolder(...hosts), otherThan(holder));
      start(holder);
      await reports(holder, /standby/);
    });

    it('leaves a host whose processes are all killed at once', async () => {
      const holder = await soleHolder(...hosts);
      await holder.sh('all=$(pidof keepalived haproxy bash); kill -STOP $all');
      await holder.stop('lb', 'SIGKILL');
      await holder.sh('kill -KILL $(pidof keepalived haproxy bash | xargs -n1 | sort -rn)');
      assert.equal(await soleHolder(...hosts), otherThan(holder));
      start(holder);
      await reports(holder, /standby/);
    });

    it('moves when its host dies', async () => {
      const holder = await soleHolder(...hosts);
      holder.unplug();
      await holder.powerOff();
      await soleHolder(otherThan(holder));
      await otherThan(holder).stop('lb', 'SIGTERM');
      assert.equal(await holds(otherThan(holder)), false);
      await holder.boot();
    });

    it('is refused, and left alone, if the host has it already', async () => {
      await first.sh(`ip address add ${FLOATING}/32 dev eth0`);
      start(first);
      await reports(first, /failed: eth0 has it already/);
      await first.stop('lb', 'SIGTERM');
      await first.sh(`ip address delete ${FLOATING}/32 dev eth0`);
    });
  });

  describe('on IPv6', () => {
    const [first, second] = hosts;
    const both = `${FLOATING_IPV6},${FLOATING}`;
    const startWith = (host: DaemonHost, addresses: string, ...flags: string[]): void =>
      start(host, '--ipv6', '--floating-address', addresses, ...flags);
    const holders = () => Promise.all(hosts.map((host) => holds(host, FLOATING_IPV6)));
    const assertServed = async () =>
      assert.ok(
        (
          await fetch(`http://[${FLOATING_IPV6}]/.well-known/tepui/ready`, {
            headers: { connection: 'close' },
          })
        ).ok,
      );

    before(async () => {
      ip('address add fd49::254/64 dev hub nodad');
      for (const host of hosts) await host.sh(`ip address add ${ipv6Of(host)}/64 dev eth0 nodad`);
    });

    for (const [how, addresses] of Object.entries({ alone: 'FD49:0::100', 'with an IPv4 address': both }))
      it(`moves ${how}, and is announced to the neighbours`, async () => {
        startWith(first, addresses);
        await reports(first, /active/);
        startWith(second, addresses);
        await reports(second, /standby/);
        assert.deepEqual(await holders(), [true, false]);
        await assertServed();
        assert.match(await first.sh('ip route get fd49::101'), /src fd49::1 /);
        await first.stop('lb', 'SIGTERM');
        await reports(second, /active/);
        assert.deepEqual(await holders(), [false, true]);
        assert.equal(await holds(second), addresses === both);
        const [mac] = /(?<=ether )\S+/.exec(await second.sh('ip link show eth0'))!;
        await until('the client knows the new holder', () =>
          execFileSync('ip', ['neighbour', 'show', FLOATING_IPV6]).includes(mac),
        );
        await assertServed();
        await second.stop('lb', 'SIGTERM');
      });

    it("stays out of a master's certificate, and leaves a host whose processes are all killed", async () => {
      startWith(first, both);
      await reports(first, /active/);
      await startTepui(first, 'init', ['init', '--no-start', '--dir', file('ipv6')]).whenEnded;
      const certificate = await first.sh(
        `openssl x509 -noout -text -in ${file('ipv6')}/master-keys/cert.pem`,
      );
      assert.deepEqual(certificate.match(/FD49:[\d:]+/g), ['FD49:0:0:0:0:0:0:1']);
      await first.sh('kill -STOP $(pidof keepalived haproxy bash)');
      await first.stop('lb', 'SIGKILL');
      await first.sh('kill -KILL $(pidof keepalived haproxy bash | xargs -n1 | sort -rn)');
      await until('it has expired', async () => !(await holds(first, FLOATING_IPV6)));
    });

    it("runs a provider's command for each address", async () => {
      startWith(first, both, '--move-command', `echo $FLOATING_ADDRESS >> ${file('both')}`);
      await reports(first, /active/);
      assert.deepEqual(read('both').split('\n').slice(0, 2), [FLOATING, FLOATING_IPV6]);
      ip(`route add ${FLOATING_IPV6} via ${ipv6Of(first)}`);
      await assertServed();
      await first.stop('lb', 'SIGTERM');
      assert.deepEqual(await holders(), [false, false]);
    });

    it('is refused by a host that has it already, or that has no IPv6', async () => {
      startWith(first, ipv6Of(first));
      await reports(first, /failed: eth0 has it already/);
      await first.sh('echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6');
      await reports(first, /failed: eth0 has no IPv6/);
      await first.stop('lb', 'SIGTERM');
    });
  });

  describe('of a provider, on hosts that share no link', () => {
    const moves = (): string[] => read('moves').split('\n');
    const routedTo = (): DaemonHost | undefined =>
      hosts.find(({ address }) => moves().at(-1) === `${FLOATING} ${address}`);
    const cutOff = (host: DaemonHost) =>
      host.sh(
        `nft 'table ip cut { chain in { type filter hook input priority 0; iif eth0 drop; }; chain out { type filter hook output priority 0; oif eth0 drop; }; }'`,
      );

    before(async () => {
      writeFileSync('/proc/sys/net/ipv4/ip_forward', '1');
      for (const device of ['all', 'hub'])
        writeFileSync(`/proc/sys/net/ipv4/conf/${device}/send_redirects`, '0');
      process.env['PROVIDER_TOKEN'] = 'hunter2';
      const command = `. ${directory.path}/$(hostname).fault; echo $FLOATING_ADDRESS $TEPUI_HOST_IP >> ${file('moves')}`;
      for (const host of hosts) {
        await host.sh(`ip route add ${otherThan(host).address} via ${BRIDGE_ADDRESS}`);
        writeFileSync(file(`${host.name}.fault`), '');
        start(host, '--move-command', command, '--move-timeout', '5s');
        await reports(host, host === hosts[0] ? /active/ : /standby/);
      }
    });

    it('is accepted by every host, and asked for by one', async () => {
      assert.deepEqual(await Promise.all(hosts.map((host) => holds(host))), [true, true]);
      assert.equal(routedTo(), hosts[0]);
    });

    it('leaves a host that is cut off, although that host still reaches the provider', async () => {
      const [first, second] = hosts;
      await cutOff(first);
      await reports(first, /failed: this host reaches neither/);
      const count = moves().length;
      await reports(second, /active/);
      await first.sh('nft delete table ip cut');
      await reports(first, /standby/);
      assert.ok(!moves().slice(count).includes(`${FLOATING} ${first.address}`));
      assert.equal(routedTo(), second);
    });

    it('reports a command that hangs or fails, without its token, and passes to another host', async () => {
      const [first, second] = hosts;
      writeFileSync(file('host2.fault'), 'sleep 600');
      await reports(second, /failed: the move command did not finish in 5 s/);
      writeFileSync(file('host2.fault'), 'echo "bad token $PROVIDER_TOKEN" >&2; exit 22');
      await reports(second, /failed: the move command exited with 22: bad token \[token\]$/);
      await reports(first, /active/);
      assert.equal(routedTo(), first);
      assert.equal(await second.sh('pidof sleep || true'), '');
    });
  });
});
