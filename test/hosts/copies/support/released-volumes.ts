import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { NamedVolume, Operator } from '../../../../lib/client/index.js';
import { eventually } from '../../../support/eventually.js';

const TIMEOUT_MS = 120_000;
const POLL_MS = 500;

async function untilPasses(check: () => Promise<void>): Promise<void> {
  await eventually(() => check().then(() => true), TIMEOUT_MS, check.toString(), POLL_MS);
}

interface Cluster {
  readonly dir: string;
  readonly operator: Operator;
  tepui(...args: string[]): Promise<string>;
}

/**
 * The volumes that an upgrade must keep: `ledger` has copies and a lease, `queue` moves, and `wiki` has a backup and
 * trash.
 */
export class ReleasedVolumes {
  private readonly cluster: Cluster;
  /** While this file exists, `queue` ignores SIGTERM, and so holds up its move. */
  private readonly hold: string;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.hold = path.join(cluster.dir, 'hold');
  }

  async create(copies: number): Promise<void> {
    const inDir = (name: string): string => path.join(this.cluster.dir, name);
    const common = { command: 'exec sleep 1d', cpus: 0.1, mem: 64, update: { stableFor: 0.1, watchFor: 0 } };
    const data = { path: 'data', size: 5 };
    const command = `trap 'while [ -e ${this.hold} ]; do sleep 1; done; exit' TERM; sleep 1d & wait`;
    const specs = [
      { ...common, name: 'ledger', volumes: [{ ...data, copies, failover: 'automatic', backup: false }] },
      { ...common, name: 'queue', command, stopGrace: 3600, volumes: [{ ...data, backup: false }] },
      { ...common, name: 'wiki', volumes: [data] },
    ];
    fs.writeFileSync(inDir('specs.yaml'), specs.map((one) => JSON.stringify(one)).join('\n---\n'));
    await this.run(`apply -f ${inDir('specs.yaml')}`);
    for (const name of ['ledger', 'queue']) await this.write(name, name);
    await this.write('wiki', 'trashed');
    await this.run('volumes replace wiki:0 --yes');
    await this.untilHolds('wiki', '');
    await this.write('wiki', 'saved');
    fs.mkdirSync(inDir('repository'));
    fs.writeFileSync(inDir('password'), 'only for this test', { mode: 0o600 });
    await this.run(`backups configure --repository ${inDir('repository')} --password @${inDir('password')}`);
    for (const name of ['wiki', '@cluster']) await this.run(`backups run ${name}`);
  }

  run(line: string): Promise<string> {
    return this.cluster.tepui(...line.split(' '));
  }

  async volume(service: string): Promise<NamedVolume> {
    return (await this.cluster.operator.namedVolumes.find(`${service}:0`))[0];
  }

  async write(service: string, text: string): Promise<void> {
    await this.inTask(service, `printf ${text} > data/row`);
  }

  async untilHolds(service: string, text: string): Promise<void> {
    await untilPasses(async () => {
      assert.equal((await this.cluster.operator.services.get(service)).state, 'healthy');
      assert.equal(await this.inTask(service, '[ ! -e data/row ] || cat data/row'), text);
    });
  }

  /** Waits until each copy of `ledger` has all writes so far, and can be promoted. */
  async untilCopied(): Promise<void> {
    const sinceMs = performance.now();
    await untilPasses(async () => {
      const passedMs = performance.now() - sinceMs;
      const { wanted, copies, automatic } = (await this.volume('ledger')).copies!;
      const ready = copies.filter(
        ({ agentId, ageMs = Infinity }) => ageMs < passedMs && automatic!.readyAgentIds.includes(agentId),
      );
      assert.equal(ready.length, wanted - 1, JSON.stringify(copies));
    });
  }

  async untilLedgerLeaves(agentName: string): Promise<void> {
    await untilPasses(async () => assert.notEqual((await this.volume('ledger')).agentName, agentName));
  }

  async beginMove(): Promise<void> {
    fs.writeFileSync(this.hold, '');
    await this.run('volumes move queue:0 --detach');
    await this.untilMoveIs('stopping');
  }

  async finishMove(): Promise<void> {
    fs.rmSync(this.hold, { force: true });
    await this.untilMoveIs('done');
    await this.untilHolds('queue', 'queue');
  }

  async untilMoveIs(state: string): Promise<void> {
    await untilPasses(async () => {
      const [move] = await this.cluster.operator.volumeData.moves('queue');
      assert.equal(move?.state, state, JSON.stringify(move));
    });
  }

  /** Asserts that `wiki` can be restored from the trash, and then from the last backup before `savedByMs`. */
  async assertRestores(savedByMs: number): Promise<void> {
    await this.run('volumes restore wiki:0/data --yes');
    await this.untilHolds('wiki', 'trashed');
    await this.run(`backups restore wiki --at ${new Date(savedByMs).toISOString()} --yes`);
    await this.untilHolds('wiki', 'saved');
  }

  private inTask(service: string, line: string): Promise<string> {
    return this.cluster.tepui('exec', service, '--', 'sh', '-c', line);
  }
}
