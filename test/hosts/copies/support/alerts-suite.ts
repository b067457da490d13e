// Each test goes on from the one before it, and runs the commands that the messages name.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { BRIDGE_ADDRESS, createBridge } from '../../../../chaos/hosts/host.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { Site } from '../../../../chaos/hosts/site.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { WebhookReceiver } from '../../../support/webhook-receiver.js';

describe('the receiver of a cluster with a copied volume', () => {
  const directory = tempDirectory();
  const site = new Site(directory.path, new AbortController().signal);
  let receiver: WebhookReceiver;
  let dead: DaemonHost;

  const volume = async () => (await site.operator.namedVolumes.find('db:0'))[0];
  const hostNamed = (name: string): DaemonHost => site.hosts.find((one) => one.name === name)!;
  const inDb = (line: string) => site.tepui('exec', 'db', '--', 'sh', '-c', line);
  const sent = (code: string) =>
    receiver.messages.flatMap(({ findings }) => findings).filter((one) => one.code === code);
  const ends = (code: string): number => sent(code).filter(({ endedMs }) => endedMs !== null).length;
  const untilRunning = () =>
    site.until('db runs', async () => (await site.operator.services.get('db')).state === 'healthy');
  const untilProtected = () =>
    site.until(
      'a copy can be promoted',
      async () => (await volume()).copies?.automatic?.readyAgentIds.length === 1,
    );

  async function followRemedy(code: string): Promise<void> {
    await site.tepui(.../`tepui (.*?)`/.exec(sent(code).at(-1)!.remedy)![1]!.split(' '));
  }

  before(async () => {
    createBridge();
    receiver = await WebhookReceiver.start(BRIDGE_ADDRESS);
    await site.start();
    for (const host of site.hosts) {
      // Turn on isolation, as `tepui init --host` does.
      const config = fs.readFileSync(`${host.dir}/agent.yaml`, 'utf8');
      fs.writeFileSync(`${host.dir}/agent.yaml`, config.replace(/enforce: "?false"?/, 'enforce: true'));
      await host.stop('agent', 'SIGTERM');
      site.startDaemon(host, 'agent');
    }
    await site.untilAllHostsServe();
    await site.apply({
      name: 'db',
      command: '[ -e data/rows ] || head -c 17M /dev/urandom > data/rows; exec sleep 1d',
      volumes: [{ path: 'data', size: 20, copies: 2, failover: 'automatic' }],
    });
    await site.tepui('notifications', 'add', 'pager', '--webhook', receiver.url, '--after', '2s');
  });

  after(async () => {
    await site.stop();
    await receiver.stop();
    directory.remove();
  });

  it('is warned of a volume that is 85% full, which the metrics show too', async () => {
    await receiver.message(/^WARNING: The volume db:0\/data is 85% full/m);
    const metrics = (await Promise.all(site.hosts.map((host) => site.metrics(host)))).join('\n');
    assert.match(metrics, /^tepui_volume_used_bytes\{volume="db:0\/data"\} 178\d{5}$/m);
    assert.match(metrics, /^tepui_volume_size_bytes\{volume="db:0\/data"\} 20971520$/m);
  });

  it('hears of a failover with its possible loss, and of no end of the full volume', async () => {
    await untilProtected();
    const filledMs = sent('volume-full')[0]!.sinceMs;
    await site.until(
      'the copy has the rows',
      async () => Date.now() - (await volume()).copies!.copies[0]!.ageMs! > filledMs,
    );
    dead = hostNamed((await volume()).agentName);
    await dead.dieSilently();
    await receiver.message(/db:0\/data failed over .* up to \d.* of writes.*\[failover\]/);
    await untilRunning();
    assert.match(await site.tepui('timeline', 'db'), /failed-over .* up to \d/);
    assert.equal(ends('volume-full'), 0);
  });

  it('is told a command that saves a volume whose writer is killed again and again', async () => {
    await site.revive(dead);
    await site.untilAllHostsServe();
    await inDb('fallocate -l 5M data/more');
    await receiver.message(/^CRITICAL: The volume db:0\/data is 110% full/m);
    await site.until(
      'db is killed',
      async () =>
        (await site.operator.services.get('db')).lastFailure?.message.includes('Disk limit') === true,
    );
    await followRemedy('volume-full');
    await receiver.message(/^RESOLVED.*\[volume-full\]/m);
    await untilRunning();
  });

  it('hears of no end of a missing copy when the original is lost too', async () => {
    await untilProtected();
    const isOpen = (): boolean => sent('copy-missing').at(-1)?.endedMs === null;
    await site.until('no copy is missing', () => !isOpen());
    const before = ends('copy-missing');
    const primary = hostNamed((await volume()).agentName);
    for (const host of site.othersThan(primary)) await host.stop('agent', 'SIGKILL');
    await site.until('the copy is missing', isOpen);
    await primary.dieSilently();
    await site.until('the outage is reported', () => sent('failover-declined').length > 0);
    assert.doesNotMatch(sent('failover-declined')[0]!.remedy, /volumes failover/);
    for (const host of site.othersThan(primary)) site.startDaemon(host, 'agent');
    assert.equal(ends('copy-missing'), before);
    assert.equal(sent('failover').length, 1);
    await site.revive(primary);
    await site.until('the copy is back', () => !isOpen());
  });
});
