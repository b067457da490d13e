import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { diagnosticsService, type api } from '../../../../lib/protocol/wire/index.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { NetworkSite, startTepui, until } from '../../../support/network-site.js';
import { TRACES } from '../../root/network/traces.js';

const CURL = 'curl -fsS --noproxy "*" --connect-timeout 2';
const TUNNEL_PORT = 5089;

describe('the cluster network on three hosts', () => {
  const site = new NetworkSite();
  const [one, two, three] = site.hosts;
  const www = path.join(site.dir, 'www');
  const serve = `exec busybox httpd -f -p $PORT_HTTP -h ${www}`;
  const web = {
    name: 'web',
    network: 'cluster',
    command: serve,
    ports: [
      { name: 'http', containerPort: 80, lb: {} },
      { name: 'public', containerPort: 80, hostPort: 31_080 },
    ],
    health: { type: 'tcp', port: 'http', interval: 2 },
  };
  let failed = false;

  async function addressOn(host: DaemonHost): Promise<string> {
    return until(`web is ready on ${host.name}`, async () => {
      const { instances } = await site.operator.services.get('web');
      return instances.find((each) => each.host === host.name && each.ready)?.address;
    });
  }

  /** Runs a script in the network namespace of the host's only instance. */
  function inside(host: DaemonHost, script: string): Promise<string> {
    return host.sh(`nsenter --net=$(grep -o '[^ ]*/containers/[^ ]*/net ' /proc/self/mounts) ${script}`);
  }

  /** Returns the source address that the instance on `to` sees in a request from the instance on `from`. */
  async function seenBy(to: DaemonHost, from: DaemonHost): Promise<string> {
    return inside(from, `${CURL} http://${await addressOn(to)}/cgi-bin/who`);
  }

  async function allReachEachOther(): Promise<void> {
    for (const from of site.hosts) {
      const own = await addressOn(from);
      for (const to of site.hosts.filter((host) => host !== from))
        await until(`${from.name} reaches ${to.name}`, async () => (await seenBy(to, from)).includes(own));
    }
  }

  async function findings(): Promise<api.DoctorFinding[]> {
    const reply = await site.operator.invoke(diagnosticsService.methods.doctor, {});
    return reply.findings.filter(({ code }) => code.startsWith('network-'));
  }

  function finding(code: string, text: RegExp): Promise<api.DoctorFinding> {
    return until(`the doctor finds ${code}`, async () =>
      (await findings()).find((each) => each.code === code && text.test(each.evidence.join())),
    );
  }

  before(async () => {
    fs.mkdirSync(path.join(www, 'cgi-bin'), { recursive: true });
    fs.writeFileSync(path.join(www, 'cgi-bin/who'), '#!/bin/sh\necho; echo $REMOTE_ADDR\n', { mode: 0o755 });
    failed = true;
    await site.setUp();
    failed = false;
  });

  afterEach(function () {
    failed ||= this.currentTest?.state === 'failed';
  });

  after(() => site.close(failed));

  it('leaves the hosts alone until a service uses it', async () => {
    for (const host of site.hosts) assert.equal(await host.sh(TRACES), '');
  });

  it('keeps instances off an agent whose host overlaps the range, says why, and takes it in once that is fixed', async () => {
    await three.sh('ip route add 10.208.7.0/24 dev eth0');
    // Drop forwarded packets by default, as on a host with Docker.
    await two.sh('iptables -P FORWARD DROP');
    await site.apply({ ...web, instances: 2, constraints: ['hostname UNIQUE'] });
    await finding(
      'network-not-joined',
      /10\.208\.0\.0\/16 overlaps its host's network 10\.208\.7\.0\/24 on eth0/,
    );
    const { instances } = await site.operator.services.get('web');
    assert.deepEqual(instances.map(({ host }) => host).sort(), ['host1', 'host2']);
    assert.equal(await three.sh(TRACES), '');
    await three.sh('ip route del 10.208.7.0/24');
    await site.apply({ ...web, instances: 3, constraints: ['hostname UNIQUE'] });
  });

  it('connects instances on all hosts, which see the addresses of their clients', allReachEachOther);

  it('carries 100 MB between hosts intact', async () => {
    const data = randomBytes(100 << 20);
    fs.writeFileSync(path.join(www, 'big'), data);
    const sum = await inside(one, `${CURL} http://${await addressOn(two)}/big | sha256sum`);
    assert.equal(sum.split(' ')[0], createHash('sha256').update(data).digest('hex'));
    fs.rmSync(path.join(www, 'big'));
  });

  it("masquerades traffic to other networks as the host's, also where forwarding drops by default", async () => {
    await site.control.sh(`busybox httpd -p 8000 -h ${www} </dev/null >/dev/null 2>&1`);
    const seen = await inside(two, `${CURL} http://${site.control.address}:8000/cgi-bin/who`);
    assert.ok(seen.includes(two.address), seen);
  });

  it('lets other hosts reach a port with a hostPort, and nothing else', async () => {
    const { control } = site;
    assert.ok(
      (await control.sh(`${CURL} http://${two.address}:31080/cgi-bin/who`)).includes(control.address),
    );
    await inside(two, `${CURL} http://${two.address}:31080/cgi-bin/who`);
    assert.equal(await one.sh('iptables-save | grep -c "DNAT --to"'), '1');
    await control.sh(`ip route add 10.208.0.0/16 via ${one.address}`);
    await assert.rejects(control.sh(`${CURL} http://${await addressOn(one)}/cgi-bin/who`), /curl: \(28\)/);
  });

  it("accepts tunnel traffic only from agents' addresses, and from no instance", async () => {
    const counter = `chain late { type filter hook input priority 10; udp dport ${TUNNEL_PORT} udp length 11 counter; }`;
    await one.sh(`echo 'table ip count { ${counter}\n}' | nft -f -`);
    const send = `bash -c 'echo hi > /dev/udp/${one.address}/${TUNNEL_PORT}'`;
    await site.control.sh(send);
    await inside(one, send);
    await inside(two, send);
    await three.sh(send);
    assert.match(await one.sh('nft list table ip count; nft delete table ip count'), /packets 1 /);
  });

  it('is reached by tepui lb and port-forward without a host port', async () => {
    await site.addContext(three);
    startTepui(three, 'lb', ['lb', '--listen', '127.0.0.1:8080']);
    startTepui(site.control, 'forward', ['port-forward', 'web', '9000:http']);
    const seen = (host: DaemonHost, port: number) => host.sh(`${CURL} http://127.0.0.1:${port}/cgi-bin/who`);
    const balanced = await until('the balancer answers', () => seen(three, 8080));
    assert.match(balanced, /10\.208\.\d+\.2\b/);
    assert.match(
      await until('the forwarded port answers', () => seen(site.control, 9000)),
      /10\.208\.\d+\.2\b/,
    );
    await three.stop('lb', 'SIGTERM');
    await site.control.stop('forward', 'SIGTERM');
  });

  it('has the doctor find a blocked tunnel port and a link with a smaller MTU', async () => {
    await until('the doctor finds nothing', async () => (await findings()).length === 0);
    await three.sh(`iptables -I INPUT -p udp --dport ${TUNNEL_PORT} -j DROP`);
    assert.match((await finding('network-blocked', /no answer from host3/)).remedy, /Open UDP port 5089/);
    await three.sh('iptables -R INPUT 1 -p udp -m length --length 1401:65535 -j DROP');
    await finding('network-mtu', /small packets reach host3 .* 1450 bytes do not/);
    await three.sh('iptables -D INPUT 1');
  });

  it("has the doctor find a firewall that blocks the instances' name server", async () => {
    await three.sh(
      "echo 'table inet own { chain incoming { type filter hook input priority 0; udp dport 5055 drop; }; }' | nft -f -",
    );
    await finding('network-blocked', /do not reach port 5055/);
    await three.sh('nft delete table inet own');
  });

  it("restores its rules after a firewall's reload", async () => {
    // Sort the tables, since nft lists them in the order of their creation, and the resolver restores its table first.
    const rules = 'nft list tables | grep tepui | sort; iptables -S | grep tepui | sort';
    const before = await three.sh(rules);
    await three.sh('nft flush ruleset');
    await until('the rules are back', async () => (await three.sh(rules)) === before);
    await until('the published port is back', () =>
      site.control.sh(`${CURL} http://${three.address}:31080/cgi-bin/who`),
    );
  });

  it('needs no master for traffic, or to rebuild a host after a reboot', async () => {
    const [target, subnetRoute] = [await addressOn(one), await three.sh('ip route | grep /24.*tepui')];
    await site.control.stop('master', 'SIGKILL');
    await one.stop('agent', 'SIGKILL');
    await inside(two, `${CURL} http://${target}/cgi-bin/who`);
    site.startDaemon(one, 'agent');
    await three.powerOff();
    await site.bootHost(three);
    site.startDaemon(three, 'agent');
    await until('the rebooted host reaches the instance', () =>
      three.sh(`${CURL} http://${target}/cgi-bin/who`),
    );
    assert.equal(await three.sh('ip route | grep /24.*tepui'), subnetRoute);
    site.startMasters();
    await allReachEachOther();
    assert.equal(await addressOn(one), target);
  });

  it('follows an agent to a new address, with its instances', async () => {
    const before = await addressOn(two);
    await two.sh(`ip address del ${two.address}/24 dev eth0; ip address add 10.49.0.22/24 dev eth0`);
    await allReachEachOther();
    assert.equal(await addressOn(two), before);
    assert.doesNotMatch(await one.sh('nft list ruleset'), /10\.49\.0\.2\b/);
  });

  it('leaves nothing of a removed agent on its host or on its peers', async () => {
    const { items } = await site.operator.agents();
    await site.cli(`agents remove ${items.find(({ name }) => name === three.name)!.id} --yes`);
    await until('the host is clean', async () => (await three.sh(TRACES)) === '');
    const peers = 'nft list ruleset; nsenter --net=$(ls /run/tepui/network/*/router) bridge fdb';
    await until('the peers forget it', async () => !(await one.sh(peers)).includes(three.address));
  });

  it('leaves nothing once its last service is removed', async () => {
    await site.cli('services remove web');
    for (const host of site.hosts)
      await until(`${host.name} is clean`, async () => (await host.sh(TRACES)) === '');
  });

  it('connects hosts by plain routes, once the settings say so', async () => {
    await site.control.stop('master', 'SIGKILL');
    const config = path.join(site.control.dir, 'master.yaml');
    fs.writeFileSync(config, fs.readFileSync(config, 'utf8').replace('network:\n', '$&  mode: routes\n'));
    site.startMasters();
    await until('the master leads', () => site.operator.agents());
    await site.apply({ ...web, instances: 2, constraints: ['hostname UNIQUE', 'hostname UNLIKE host3'] });
    const own = await addressOn(one);
    await until('the instances reach each other', async () => (await seenBy(two, one)).includes(own));
    assert.match(await one.sh('ip route'), /10\.208\.\d+\.0\/24 via 10\.49\.0\.22? dev eth0/);
    assert.match(await inside(one, 'ip link show eth0'), /mtu 1500/);
    await site.cli('services remove web');
    await until('the host is clean', async () => (await one.sh(TRACES)) === '');
  });
});
