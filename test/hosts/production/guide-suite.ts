import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import path from 'node:path';
import { SUBNET } from '../../../chaos/hosts/host.js';
import type { ClusterStatus } from '../../../lib/client/index.js';
import { debianPackage } from '../deploy/support/packages.js';
import { runTool } from '../../compat/frameworks/install.js';
import { blocksOf, commandsOf, maskVaryingOutput } from '../../support/document.js';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS, type SystemdHost } from '../../../chaos/servers/host.js';
import { FLOATING_ADDRESS, Outside, SHOP } from './outside.js';
import { suiteSite } from './run-suite.js';
import { captureDuring, failuresDuring, fetchPage } from './traffic.js';

const PAGE = 'docs/guides/three-hosts.md';
const PLACEHOLDERS = {
  FINGERPRINT: /sha256:\w+/,
  ADMIN_TOKEN: /(?<=Admin token: +)\S+/,
  JOIN_TOKEN: /tepui_master_\w+/,
};
const VOLUME = 'shop/volumes/data';
const NEXT_COMMIT = '0000beef';
const POLL_MS = 1_000;

function until<T>(condition: () => T | false | Promise<T | false>): Promise<T> {
  return eventually(condition, TIMEOUT_MS, condition.toString(), POLL_MS);
}

/** Whether this process, a stranger, reaches the master's gRPC port. */
function isOpen({ address }: SystemdHost): Promise<boolean> {
  const socket = createConnection({ host: address, port: 5060, signal: AbortSignal.timeout(5_000) });
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

/** Whether a process on the host has the port as an argument. The brackets keep grep from finding itself. */
async function runsServer(host: SystemdHost, port: number): Promise<boolean> {
  const pattern = String(port).replace(/\d$/, '[$&]');
  return (await host.attempt(`grep -qsazx '${pattern}' /proc/[0-9]*/cmdline`)).code === 0;
}

/** The test changes the page's addresses, names its own CA, and allows wireguard-go. */
describe(PAGE, () => {
  const site = suiteSite(4);
  const hosts = site.hosts.slice(0, 3);
  const first = hosts[0]!;
  const client = site.hosts[3]!;
  const outside = new Outside(path.join(site.shared, '../outside'));
  const blocks = blocksOf(PAGE);
  const [compose, copies] = blocks.filter(({ language }) => language === 'yaml');
  const printed = new Map<string, string>();
  const order = `order-${randomUUID()}`;

  const named = (name: string | null): SystemdHost => hosts.find((host) => host.name === name)!;
  const tepui = (command: string) => client.sh(`TEPUI_TIMEOUT=60s tepui ${command}`);
  const status = () => client.json<ClusterStatus>('status --timeout 60');
  const commandsOn = (place: RegExp) =>
    blocks
      .filter(({ language, where }) => language === 'console' && place.test(where))
      .flatMap((block) => commandsOf(block).map((command) => ({ ...command, where: block.where })));
  const remaining = commandsOn(/^(host\d|each)$/);

  function translate(text: string): string {
    const { registry, acmeFlags, repository, webhook } = outside.addresses;
    return text
      .replaceAll('203.0.113', SUBNET)
      .replace('198.51.100.7', client.address)
      .replaceAll('registry.example.com', registry)
      .replace(/s3:https:\S+/, repository)
      .replace(/https:\/\/alerts\S+/, webhook)
      .replace(/^tepui acme configure/, `$& ${acmeFlags}`)
      .replace(/^tepui (init --|join )host/, '$& --wireguard-go')
      .replaceAll(/FINGERPRINT|[A-Z]+_TOKEN/g, (name) => printed.get(name) ?? name);
  }

  async function perform(host: SystemdHost, line: string, output: readonly string[]): Promise<void> {
    const got = await host.sh(`export TEPUI_TIMEOUT=60s; ${translate(line)}`);
    if (line.includes('join-tokens')) printed.delete('JOIN_TOKEN');
    for (const [name, pattern] of Object.entries(PLACEHOLDERS))
      if (!printed.has(name)) printed.set(name, pattern.exec(got)![0]);
    if (output.length > 0)
      assert.equal(maskVaryingOutput(got), maskVaryingOutput(translate(output.join('\n'))));
  }

  /** Passes a load balancer, a web server and the database. Resolves with the certificate's serial number. */
  async function readOrder(address: string = FLOATING_ADDRESS): Promise<string> {
    const { body, serial } = await fetchPage(
      address,
      `/cgi-bin/orders/${order}`,
      readFileSync(outside.pebble.rootFile),
    );
    assert.equal(body, order);
    return serial;
  }

  async function readEverywhere(): Promise<string[]> {
    const serials = [];
    for (let round = 0; round < 6; round++)
      for (const { address } of hosts) serials.push(await readOrder(address));
    return serials;
  }

  /** Runs the page's next commands on the hosts, up to the first that matches. */
  async function followUpTo(last: RegExp): Promise<void> {
    const count = remaining.findIndex(({ line }) => last.test(line)) + 1;
    assert.ok(count > 0, `the page has no further command like ${last}`);
    for (const { where, line, output } of remaining.splice(0, count))
      for (const host of where === 'each' ? hosts : [named(where)]) await perform(host, line, output);
  }

  before(async () => {
    await outside.start(site);
    await outside.pebble.setAddressRecord(SHOP, first.address);
    first.write('/root/compose.yaml', translate(compose!.text));
    await first.sh('cp /srv/s3.env .');
  });

  it('leads one server to an application with HTTPS, backups and notifications in at most seven commands', async () => {
    assert.ok(remaining.findIndex(({ line }) => line.includes('firewall')) <= 7);
    await followUpTo(/notifications add/);
    await first.sh(`tepui exec --timeout 60 shop/db -- sh -c 'echo ${order} > /data/${order}'`);
    await until(() => readOrder(first.address));
    assert.notDeepEqual(outside.notifications, []);
    assert.equal(await isOpen(first), true);
    await followUpTo(/firewall/);
    assert.equal(await isOpen(first), false);
  });

  it('grows to three hosts and spreads the web servers, and fails no request', async () => {
    const failures = await failuresDuring(
      () => readOrder(first.address),
      async () => {
        await followUpTo(/firewall/);
        await until(async () =>
          (await Promise.all(hosts.slice(1).map((host) => runsServer(host, 8080)))).includes(true),
        );
        await until(readEverywhere);
      },
    );
    assert.deepEqual(failures, []);
  });

  it("keeps the application's data as it adds a copy and the floating address", async () => {
    first.write('/root/compose.yaml', translate(compose!.text.replace(/^volumes:[^]*/m, copies!.text)));
    await followUpTo(/upgrade lb/);
    await outside.pebble.setAddressRecord(SHOP, FLOATING_ADDRESS);
    await until(readOrder);
  });

  it("closes the masters to strangers, but not to the admin's computer", async () => {
    assert.deepEqual(await Promise.all(hosts.map(isOpen)), [false, false, false]);
    const [connect, whatIf] = commandsOn(/^client$/);
    await perform(client, connect!.line, connect!.output);
    assert.match((await client.attempt(`${whatIf!.line} --timeout 60`)).stdout, /host1/);
  });

  it("shows nothing of the application's data between the hosts, as it is written, served and backed up", async () => {
    const packets = await captureDuring(async () => {
      await tepui(`exec shop/db -- sh -c 'echo ${order} > /data/${order}'`);
      await readEverywhere();
      assert.match(await tepui('backups run shop'), new RegExp(VOLUME));
    });
    assert.ok(packets.includes(SHOP), 'the capture lacks the TLS handshakes');
    assert.equal(packets.includes(order), false);
  });

  it('renews the certificate although the leader is killed during the order, and fails no request', async () => {
    const [old, issued] = [await readOrder(), outside.pebble.certificateCount];
    const { port } = new URL(outside.pebble.directory);
    const failures = await failuresDuring(readOrder, async () => {
      const rule = `type filter hook input priority 0; tcp dport ${port} counter drop;`;
      runTool('nft', [`table ip hold { chain ca { ${rule} }; }`]);
      await tepui(`acme renew ${SHOP}`);
      await until(() => /packets [1-9]/.test(runTool('nft', ['list table ip hold'])));
      const leader = await until(async () => named((await status()).leader));
      await leader.sh('systemctl kill --signal KILL tepui-master; systemctl stop tepui-master');
      runTool('nft', ['delete table ip hold']);
      await until(async () => (await readOrder()) !== old && !(await readEverywhere()).includes(old));
      await leader.sh('systemctl start tepui-master');
      await tepui('upgrade-check --voters 3 --wait 5m');
    });
    assert.deepEqual(failures, []);
    assert.equal(outside.pebble.certificateCount, issued + 1);
  });

  it('upgrades all hosts to another build, and fails no request', async () => {
    const tree = path.join(site.shared, 'next');
    runTool('dpkg-deb', ['--raw-extract', debianPackage(), tree]);
    writeFileSync(path.join(tree, 'opt/tepui/dist/lib/commit.txt'), `${NEXT_COMMIT}\n`);
    runTool('dpkg-deb', ['-Znone', '--build', tree, `${tree}.deb`]);
    const { line } = commandsOn(/^each$/).find((one) => one.line.includes('upgrade-host'))!;
    const upgrade = (host: SystemdHost) => host.sh(line.replace(/\S+\.deb/, '/srv/next.deb'));
    assert.deepEqual(await failuresDuring(readOrder, () => Promise.all(hosts.map(upgrade))), []);
    assert.deepEqual(
      (await status()).members.map(({ release }) => release.split('+')[1]),
      hosts.map(() => NEXT_COMMIT),
    );
    assert.equal((await tepui('agents')).split(NEXT_COMMIT).length - 1, hosts.length);
  });

  it('reports the death of the host with the floating address and the database, and serves again after a failover', async () => {
    const addresses = await Promise.all(
      hosts.map((host) => host.sh(`ip address show to ${FLOATING_ADDRESS}`)),
    );
    const holders = hosts.filter((_, i) => addresses[i] !== '');
    assert.equal(holders.length, 1);
    const holder = holders[0]!;
    const runsDatabase = () => runsServer(holder, 5432);
    if (!(await runsDatabase())) await tepui(`volumes move ${VOLUME} --to ${holder.name}`);
    await until(runsDatabase);
    await until(async () => /\(\d+ s old\)/.test(await tepui('volumes')));
    outside.notifications.length = 0;
    await holder.pullPlug();
    await until(() => outside.notifications.some((body) => body.includes(holder.name)));
    await perform(client, commandsOn(/^client$/).at(-1)!.line, []);
    await until(readOrder);
    await holder.boot();
    await tepui(`upgrade-check --voters 3 --agent ${holder.name} --wait 5m`);
    await until(readEverywhere);
    assert.equal(await isOpen(holder), false);
  });

  it('shows the same data between the hosts once encryption is off', async () => {
    await tepui('network encryption off');
    await until(async () => (await captureDuring(readEverywhere)).includes(order));
  });
});
