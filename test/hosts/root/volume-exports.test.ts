import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS, VolumeCluster } from '../../support/volume-cluster.js';

/** Each number goes to `a` and then to `b`, so at any moment `b` is at most one line behind. */
const WRITER = `for f in a b; do head -c 2000000 /dev/zero > data/$f; done
  while :; do echo >> data/a; echo >> data/b; sleep 0.01; done`;
const OLD_BYTES = 2_000_000;

describe('the export of a volume that a task writes to', function () {
  this.timeout(300_000);
  let cluster: VolumeCluster;
  const sizeOf = async (name: string): Promise<number> => fs.statSync(await cluster.file('db', name)).size;
  const nothingIsLeft = (): Promise<unknown> =>
    eventually(() => cluster.directories('db').length === 1, TIMEOUT_MS);

  async function writesOn(): Promise<void> {
    const before = Math.max(OLD_BYTES, await sizeOf('b').catch(() => 0));
    await eventually(async () => (await sizeOf('b')) > before + 2, TIMEOUT_MS);
  }

  /** Runs `meanwhile` after each part, and resolves with the tar file. */
  async function exported(meanwhile: () => Promise<unknown>): Promise<Buffer> {
    const parts: Uint8Array[] = [];
    await cluster.operator.volumeData.export(await cluster.volumeOf('db'), async (part) => {
      if (parts.push(part) && part.length > 0) await meanwhile();
    });
    return Buffer.concat(parts);
  }

  before(async () => {
    cluster = await VolumeCluster.start({ masters: 1, agents: 1, respawn: true });
    await cluster.deploy('db', WRITER);
    await writesOn();
  });
  after(() => cluster.stop());

  it('has all files as of one moment, while the task runs on', async () => {
    const input = await exported(writesOn);
    const [a, b] = ['./a', './b'].map(
      (name) => execFileSync('tar', ['-xO', name], { input, maxBuffer: 2 * OLD_BYTES }).length,
    );
    assert.ok(b! > OLD_BYTES && [0, 1].includes(a! - b!), `a has ${a} bytes, and b has ${b}`);
    await nothingIsLeft();
  });

  it('keeps its moment while another export begins and ends', async () => {
    let inner: Promise<Buffer> | undefined;
    const outer = await exported(() => (inner ??= writesOn().then(() => exported(async () => {}))));
    const [first, second] = [outer, await inner].map(
      (input) => execFileSync('tar', ['-xO', './b'], { input, maxBuffer: 2 * OLD_BYTES }).length,
    );
    assert.ok(first! < second!, `${first} bytes, and then ${second}`);
    await nothingIsLeft();
  });

  it('leaves no copy behind if its agent is killed during it', async () => {
    const kill = async (): Promise<never> => {
      assert.equal(cluster.directories('db').length, 2);
      process.kill(cluster.announcement.agents[0]!.pid, 'SIGKILL');
      throw new Error('the agent is killed');
    };
    await assert.rejects(exported(kill), /the agent is killed/);
    await nothingIsLeft();
    await eventually(() => exported(async () => {}).catch(() => undefined), TIMEOUT_MS);
  });

  it('fails and leaves no file if no moment can be fixed, unless an inconsistent one is allowed', async () => {
    const file = path.join(cluster.dir, 'db.tar');
    // The agent cannot pause this process.
    const outsider = await cluster.file('db', 'outsider');
    const timer = setInterval(() => fs.appendFileSync(outsider, 'x'), 1);
    try {
      // An export rightly succeeds if no write falls into its pause.
      const { exitCode, err } = await eventually(async () => {
        fs.rmSync(file, { force: true });
        const result = await cluster.tepui(`volumes export db:0 -f ${file}`);
        return result.exitCode !== 0 && result;
      }, TIMEOUT_MS);
      assert.match(err, /outsider.* changed while .*--allow-inconsistent/);
      assert.deepEqual([exitCode, fs.existsSync(file)], [3, false]);
      const allowed = await cluster.succeeds(`volumes export db:0 -f ${file} --allow-inconsistent`);
      assert.match(allowed.err, /^warning: volume db:0\/data is in use/);
    } finally {
      clearInterval(timer);
    }
    await nothingIsLeft();
  });

  it('fails if the task starts during it, and does not hold the task up', async () => {
    await cluster.stopService('db');
    const start = async (): Promise<void> => {
      await cluster.operator.services.scale('db', 1);
      await cluster.healthy('db');
    };
    await assert.rejects(exported(start), { code: 'VOLUME_IN_USE', message: /a task has started/ });
  });

  it('fails if a task has come and gone during it', async () => {
    await cluster.stopService('db');
    const visit = async (): Promise<void> => {
      await cluster.operator.services.scale('db', 1);
      await cluster.healthy('db');
      await cluster.stopService('db');
    };
    await assert.rejects(exported(visit), { code: 'VOLUME_IN_USE', message: /a task has started/ });
  });

  it('fails if another process changes a file during it', async () => {
    await cluster.stopService('db');
    const change = async (): Promise<void> => {
      for (const name of ['a', 'b']) fs.appendFileSync(await cluster.file('db', name), '\n');
    };
    await assert.rejects(exported(change), { code: 'VOLUME_IN_USE', message: /changed while it was read/ });
  });
});
