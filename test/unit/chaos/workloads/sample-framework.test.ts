import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { SampleFramework } from '../../../../chaos/workloads/program/sample-framework.js';
import type { mesos } from '../../../../lib/protocol/wire/index.js';
import { ADDRESSES, FakeGroup } from '../../client/fake-group.js';
import { VirtualWorld } from '../../client/world.js';

describe('the sample framework of chaos tests', () => {
  let directory: string;
  let file: string;
  let group: FakeGroup;
  let world: VirtualWorld;
  let lines: string[];
  let sample: SampleFramework;
  let running: Promise<void>;

  beforeEach(() => {
    directory = mkdtempSync(path.join(tmpdir(), 'tepui-sample-'));
    file = path.join(directory, 'sample.json');
    [group, world, lines] = [new FakeGroup(), new VirtualWorld(), []];
  });

  afterEach(async () => {
    await stop();
    rmSync(directory, { recursive: true });
  });

  async function start(): Promise<void> {
    const ports = { dial: group.network.dial, world };
    const print = (line: string): void => void lines.push(line);
    sample = new SampleFramework({ connection: { addresses: ADDRESSES }, ports, stateFile: file, print });
    running = sample.start();
    await world.advance(100);
  }

  async function stop(): Promise<void> {
    sample.stop();
    await world.advance(1000);
    return running;
  }

  async function offer(cpus: number = 4): Promise<void> {
    const resources: mesos.Resource[] = [
      { name: 'cpus', type: 'SCALAR', scalar: { value: cpus } },
      { name: 'mem', type: 'SCALAR', scalar: { value: 4096 } },
    ];
    const ids = { framework_id: { value: 'framework-1' }, agent_id: { value: 'agent-1' } };
    const id = { value: `offer-${group.calls.length}` };
    group.tell({ type: 'OFFERS', offers: { offers: [{ id, ...ids, hostname: 'h', resources }] } });
    await world.settle();
  }

  async function update(
    task: string,
    state: mesos.TaskState,
    reason?: mesos.TaskStatusReason,
  ): Promise<void> {
    const status = { task_id: { value: task }, state, ...(reason === undefined ? {} : { reason }) };
    group.tell({ type: 'UPDATE', update: { status } });
    await world.settle();
  }

  function launched(): string[] {
    return group.calls.flatMap((call) =>
      call.type === 'ACCEPT'
        ? (call.accept.operations?.[0]?.launch?.task_infos ?? []).map(({ task_id: id }) => id.value)
        : [],
    );
  }

  it('launches four long tasks, and a short one every second', async () => {
    await start();
    await offer();
    assert.deepEqual(launched(), ['long-0.0', 'long-1.0', 'long-2.0', 'long-3.0']);
    for (let second = 0; second < 3; second++) {
      await world.advance(1000);
      await offer();
    }
    assert.equal(launched().filter((id) => id.startsWith('short-')).length, 3);
  });

  it('leaves offers that it does not want to others until it wants one', async () => {
    await start();
    await offer();
    await offer();
    const decline = group.calls.find((call) => call.type === 'DECLINE');
    assert.equal(decline?.decline.filters?.refuse_seconds, 3600);
    await world.advance(1000);
    assert.equal(group.executed.at(-1), 'REVIVE');
  });

  it('replaces a long task that has ended, under another id', async () => {
    await start();
    await offer();
    await update('long-2.0', 'TASK_FAILED');
    await world.advance(1000);
    await offer();
    assert.ok(launched().includes('long-2.1'));
  });

  it('comes back as the same framework and launches no long task that still runs', async () => {
    await start();
    await offer();
    await stop();
    await start();
    const ids = group.subscribed.map(({ id }) => id);
    assert.equal(ids.length, 2);
    assert.equal(ids[0], ids[1]);
    for (const number of [0, 1, 2, 3])
      await update(`long-${number}.0`, 'TASK_RUNNING', 'REASON_RECONCILIATION');
    await world.advance(1000);
    await offer();
    assert.equal(launched().filter((id) => id.startsWith('long-')).length, 4);
  });

  it('launches a long task that ended while it was away', async () => {
    await start();
    await offer();
    await stop();
    await start();
    await update('long-1.0', 'TASK_UNKNOWN', 'REASON_RECONCILIATION');
    await world.advance(1000);
    await offer();
    assert.ok(launched().includes('long-1.1'));
    assert.ok(!launched().includes('long-0.1'));
  });

  it('begins anew when its framework was removed', async () => {
    await start();
    await offer();
    await stop();
    const [former] = group.frameworks;
    group.removed.add(former ?? '');
    await start();
    await world.advance(100);
    assert.match(lines.join('\n'), /^ended {2}FRAMEWORK_REMOVED/m);
    const present = group.subscribed.at(-1)?.id;
    assert.notEqual(present, former);
    assert.ok(readFileSync(file, 'utf8').includes(`"frameworkId":"${present}"`));
  });
});
