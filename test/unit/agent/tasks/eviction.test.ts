import assert from 'node:assert/strict';
import type { TaskConsumption } from '../../../../lib/agent/tasks/eviction/history.js';
import { PressureWatch } from '../../../../lib/agent/tasks/eviction/watch.js';
import { quiet } from '../../../support/quiet.js';
import { VirtualTime } from '../../../support/virtual-time.js';

const THRESHOLD = 1000;
const HOUR_MS = 3_600_000;

/** A host whose `db` is stateful and uses 50,000 of the 128 that it reserves. An eviction frees nothing. */
class Host {
  readonly evicted: string[] = [];
  readonly holdings: Map<string, TaskConsumption<string>> = new Map();
  free: number;
  garbage = 0;
  measurements = 0;
  afterMeasuring = (): void => {};
  private readonly time = new VirtualTime();
  private readonly watch = new PressureWatch<string>(
    {
      resource: 'disk space',
      fastestPerSecond: 1000,
      level: () => Promise.resolve({ free: this.free, threshold: THRESHOLD }),
      holdings: () => {
        const measured = new Map(this.holdings);
        this.measurements++;
        this.afterMeasuring();
        return Promise.resolve(measured);
      },
      reclaim: async (isShort) => {
        for (; this.garbage > 0 && (await isShort()); this.garbage -= 100) this.free += 100;
      },
    },
    ({ task }) => {
      this.evicted.push(task);
      this.holdings.delete(task);
    },
    { clock: this.time, timers: this.time, logger: quiet },
  );

  constructor(free: number = 3000) {
    this.free = free;
    this.add('db', { used: 50_000, stateful: true });
    this.add('web', { used: 5000 });
    this.add('hog');
  }

  add(task: string, more: Partial<TaskConsumption<string>> = {}): void {
    this.holdings.set(task, { task, used: 0, reserved: 128, startsEmpty: true, stateful: false, ...more });
  }

  /** A name that is no task stands for another program of the host. */
  take(name: string, amount: number): void {
    if (this.evicted.includes(name)) return;
    const holding = this.holdings.get(name);
    if (holding !== undefined) this.add(name, { ...holding, used: holding.used + amount });
    this.free -= amount;
  }

  async run(steps: number, growth: Record<string, number>, stepMs: number = 1000): Promise<string[]> {
    await this.watch.poll();
    for (let step = 0; step < steps; step++) {
      for (const [name, amount] of Object.entries(growth)) this.take(name, amount);
      this.time.advance(stepMs);
      await this.watch.poll();
    }
    return this.evicted;
  }
}

describe('An agent under pressure', () => {
  it('evicts the task that grows, and no larger one, only below the threshold', async () => {
    const host = new Host();
    assert.deepEqual(await host.run(19, { hog: 100, web: 2, db: 2 }), []);
    assert.deepEqual(await host.run(20, { hog: 100, web: 2, db: 2 }), ['hog']);
  });

  it('finds a leak that takes months, and a single allocation', async () => {
    assert.deepEqual(await new Host().run(2100, { hog: 1 }, HOUR_MS), ['hog']);
    assert.deepEqual(await new Host(100_000).run(1, { hog: 100_000 }), ['hog']);
  });

  it('finds an allocation that came during a measurement', async () => {
    const host = new Host();
    await host.run(0, {});
    host.afterMeasuring = () => host.take('hog', host.free);
    await host.run(1, {}, HOUR_MS);
    assert.deepEqual(await host.run(0, {}), ['hog']);
  });

  it('evicts nobody when another program is the cause, or the host was nearly full from the start', async () => {
    assert.deepEqual(await new Host().run(25, { other: 100, web: 10, db: 10 }), []);
    assert.deepEqual(await new Host(400).run(100, { web: 1 }, HOUR_MS), []);
  });

  it('spares a task that grew and settled before a leak crossed the threshold', async () => {
    const host = new Host();
    await host.run(1, { web: 1850 });
    assert.deepEqual(await host.run(100, { hog: 10 }), ['hog']);
  });

  it('spares a task within its reservation', async () => {
    const host = new Host();
    host.add('hog', { reserved: 3000 });
    assert.deepEqual(await host.run(30, { hog: 100 }), []);
  });

  it('evicts stateless tasks first, and a runaway stateful one only at half the threshold', async () => {
    const host = new Host();
    assert.deepEqual(await host.run(26, { db: 60, hog: 40 }), ['hog']);
    assert.deepEqual(await host.run(4, { db: 60 }), ['hog', 'db']);
    assert.deepEqual(await new Host().run(1, { db: 1800, hog: 1000 }), ['hog']);
  });

  it('never evicts a database that grows slowly', async () => {
    assert.deepEqual(await new Host().run(300, { db: 10 }, HOUR_MS), []);
  });

  it('does not take the size of a volume that is mounted again for growth', async () => {
    const host = new Host();
    await host.run(0, {});
    host.add('volume', { used: 9000, startsEmpty: false, stateful: true });
    assert.deepEqual(await host.run(1, { other: 2900 }), []);
  });

  it('needs new growth for a second eviction', async () => {
    const host = new Host();
    await host.run(1, { hog: 1300, web: 1200 });
    host.free += 300;
    assert.deepEqual(await host.run(5, {}, HOUR_MS), ['hog']);
  });

  it('deletes garbage first, and no more than it must', async () => {
    const host = new Host();
    host.garbage = 1000;
    assert.deepEqual([await host.run(25, { hog: 100 }), host.garbage], [[], 500]);
    assert.deepEqual([await host.run(10, { hog: 100 }), host.garbage], [['hog'], 0]);
  });

  it('measures its tasks once a minute while nothing changes', async () => {
    const host = new Host(400);
    await host.run(120, {});
    assert.equal(host.measurements, 3);
  });
});
