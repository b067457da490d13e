// Tags: slow, ci, serial
// These counts vary little with the host's speed and load. `npm run bench -- tasks --counts` shows more of them.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { grpcLoad, httpLoad, type Load } from '../../../bench/tasks/loads.js';
import { costOf, type Cost } from '../../../bench/tasks/measure.js';
import { tepuiSystem, type System } from '../../../bench/tasks/systems.js';
import { agentDirectory } from '../../../lib/agent/common/names.js';
import { FRAME_HEAD_BYTES } from '../../../lib/agent/tasks/checkpoint/frames.js';
import { Scheduler } from '../../../lib/client/index.js';
import { DevCluster } from '../../support/dev-cluster.js';

const TASKS = 1500;
/**
 * After a major garbage collection, V8 wakes its event loop up to 10,000 times, and the kernel counts each time as a
 * write and a read. That affects only some rounds, so each process is judged by its lowest count.
 */
const ROUNDS = 4;

/** The kinds of record in each batch of an agent's log. A batch takes one sync. */
function batchesIn(file: string): string[][] {
  const bytes = fs.readFileSync(file);
  const batches: string[][] = [];
  for (let at = 0; at + FRAME_HEAD_BYTES <= bytes.length;) {
    const end = at + FRAME_HEAD_BYTES + bytes.readUInt32LE(at);
    if (end > bytes.length) break;
    const records = JSON.parse(bytes.toString('utf8', at + FRAME_HEAD_BYTES, end)) as { op: string }[];
    batches.push(records.map(({ op }) => op));
    at = end;
  }
  return batches;
}

describe('a task with a custom executor', function () {
  this.timeout(300_000);
  let cluster: DevCluster;
  let system: System;
  let load: Load;

  before(async () => {
    cluster = await DevCluster.start({ masters: 3, agents: 1 });
    system = await tepuiSystem(cluster);
  });
  afterEach(() => load.close());
  after(() => cluster.stop());

  it("has one sync of its agent's log between its launch and its executor", async () => {
    load = await grpcLoad(cluster.grpcAddresses, 'tepui');
    for (let i = 0; i < 11; i++) await load.run(1);
    const log = agentDirectory(path.join(cluster.dir, 'a1')).checkpoint;
    // The first task waits for its executor to start.
    const launches = batchesIn(log)
      .filter((batch) => batch.includes('launch'))
      .slice(1);
    assert.deepEqual(
      launches.map((batch) => batch.includes('delivered')),
      Array.from({ length: 10 }, () => true),
    );
  });

  for (const [api, most] of [
    ['gRPC', { entries: 0.5, leader: 10, followers: 10, agents: 13 }],
    ['HTTP', { entries: 0.5, leader: 14, followers: 10, agents: 13 }],
  ] as const) {
    it(`shares Raft entries, syncs and messages with other tasks of a stream over ${api}`, async () => {
      load = await (api === 'gRPC'
        ? grpcLoad(cluster.grpcAddresses, 'tepui')
        : httpLoad(system.url, 'tepui'));
      await load.run(TASKS / 3);
      const costs: Cost[] = [];
      while (costs.length < ROUNDS) costs.push(await costOf(system, TASKS, false, () => load.run(TASKS)));
      for (const { entries } of costs)
        assert.ok(entries! <= most.entries, `${entries} Raft entries for a task`);
      // Each message is a write and a read, and so is each sync, because it wakes the event loop from another thread.
      for (const part of ['leader', 'followers', 'agents'] as const) {
        const counts = costs.map(({ parts }) => parts[part]!.readsAndWrites);
        assert.ok(
          Math.min(...counts) <= most[part],
          `${counts.join(', ')} reads and writes of the ${part} for a task`,
        );
      }
    });
  }
});

describe("a scheduler's command", function () {
  this.timeout(300_000);
  let cluster: DevCluster;
  let system: System;

  before(async () => {
    cluster = await DevCluster.start({ masters: 3, agents: 1 });
    system = await tepuiSystem(cluster);
  });
  after(() => cluster.stop());

  // A task that outlasts 250 ms on a busy host has one more update, and an acknowledgement may not find an entry to share. So the best round counts.
  for (const [title, cpus, isChain, most] of [
    ['alone takes four Raft entries: its submission, launch, end and result', 0.1, true, 4.3],
    ['that waits for a slot shares an entry with the result of the task before it', 3, false, 2.5],
  ] as const) {
    it(title, async () => {
      const scheduler = await Scheduler.start({
        addresses: cluster.grpcAddresses,
        name: `cpus-${cpus * 10}`,
      });
      const run = (): Promise<unknown> => scheduler.run({ command: 'true', cpus, memMb: 32 });
      const work = async (): Promise<void> => {
        if (isChain) for (let i = 0; i < 10; i++) await run();
        else await Promise.all(Array.from({ length: 10 }, run));
      };
      const entries: number[] = [];
      while (entries.length < 8) entries.push((await costOf(system, 10, false, work)).entries!);
      await scheduler.remove();
      assert.ok(Math.min(...entries) <= most, `${entries.join(', ')} entries for a task`);
    });
  }

  it('has its small inputs copied by a process that earlier tasks have used', async function () {
    if (process.platform !== 'linux') this.skip();
    const scheduler = await Scheduler.start({ addresses: cluster.grpcAddresses, name: 'inputs' });
    const file = path.join(cluster.dir, 'text');
    fs.writeFileSync(file, 'some text');
    const inputs = { text: await scheduler.upload(file) };
    const agent = cluster.announcement.agents[0]!.pid;
    const command = `grep -q 'some text' text && cat /proc/${agent}/task/${agent}/children > $TEPUI_RESULT`;
    const children = async (id: string): Promise<string> =>
      (await scheduler.run({ id, command, inputs, cpus: 0.1, memMb: 32 })).value!.text();
    const first = await children('first');
    assert.equal(await children('second'), first);
    // The agent's other child is the task supervisor.
    assert.equal(first.trim().split(' ').length, 2);
    await scheduler.remove();
  });
});
