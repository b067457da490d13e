// Each failover comes from a network partition, so that the tasks and task supervisors of the old release last to the end.
import assert from 'node:assert/strict';
import { createBridge } from '../../../../chaos/hosts/host.js';
import { Site, TEPUI } from '../../../../chaos/hosts/site.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { ReleasedVolumes } from './released-volumes.js';

const OLD_VERSION = process.env['OLD_VERSION']!;

/** The steps of the upgrade, with hosts given by index. Both releases take turns as leader and as primary. */
const STAGES = [
  { role: 'master', upgraded: 0, leader: 0, primary: 1 },
  { role: 'master', upgraded: 1, leader: 2, primary: 0 },
  { role: 'master', upgraded: 2, leader: 2, primary: 1 },
  { role: 'agent', upgraded: 0, leader: 2, primary: 0 },
  { role: 'agent', upgraded: 1, leader: 0, primary: 2 },
  { role: 'agent', upgraded: 2, leader: 0, primary: 2 },
] as const;

describe(`a cluster of ${OLD_VERSION} with copies, leases, trash and backups`, () => {
  const directory = tempDirectory();
  const site = new Site(directory.path, new AbortController().signal, {
    program: process.env['OLD_PROGRAM']!,
  });
  const volumes = new ReleasedVolumes(site);
  let savedByMs: number;
  let wiki: string[];

  const tasksOf = async (...names: string[]): Promise<string[]> =>
    (await Promise.all(names.map((name) => site.instances(name))))
      .flat()
      .map(({ taskIds, restarts }) => `${taskIds.join()} with ${restarts} restarts`);

  before(async () => {
    createBridge();
    await site.start();
    await volumes.create(site.hosts.length);
    [savedByMs, wiki] = [Date.now(), await tasksOf('wiki')];
    site.program = TEPUI;
  });

  after(async () => {
    await site.stop();
    directory.remove();
  });

  for (const { role, ...stage } of STAGES) {
    const [host, primary] = [site.hosts[stage.upgraded]!, site.hosts[stage.primary]!];
    const row = `${role}-${host.name}`;

    it(`restarts no task when the ${role} of ${host.name} is upgraded during a move`, async () => {
      await volumes.untilCopied();
      await volumes.write('ledger', row);
      if ((await volumes.volume('ledger')).agentName !== primary.name)
        await volumes.run(`volumes move ledger:0 --to ${primary.name}`);
      await volumes.untilHolds('ledger', row);
      await Promise.all([volumes.beginMove(), volumes.untilCopied()]);
      const before = await tasksOf('ledger', 'queue');
      await host.stop(role, 'SIGTERM');
      site.startDaemon(host, role);
      await site.untilAllHostsServe();
      await site.makeLeader(site.hosts[stage.leader]!);
      await volumes.untilCopied();
      await volumes.untilMoveIs('stopping');
      assert.deepEqual(await tasksOf('ledger', 'queue', 'wiki'), [...before, ...wiki]);
      await volumes.finishMove();
    });

    it(`then fails over from ${primary.name} by itself`, async () => {
      await volumes.write('ledger', `${row}-upgraded`);
      await volumes.untilCopied();
      await primary.dropPackets(...site.othersThan(primary).map(({ address }) => `ip saddr ${address}`));
      await volumes.untilLedgerLeaves(primary.name);
      await volumes.untilHolds('ledger', `${row}-upgraded`);
      await primary.passPackets();
      await site.untilAllHostsServe();
    });
  }

  it(`restores the trash and the backup of ${OLD_VERSION}`, async () => {
    await volumes.untilHolds('wiki', 'saved');
    assert.deepEqual(await tasksOf('wiki'), wiki);
    await volumes.assertRestores(savedByMs);
  });
});
