import assert from 'node:assert/strict';
import { isOnlyStoreWithPast, replacedAtMs } from '../../../../lib/platform/observe/history/ages.js';
import { ServiceRecords } from '../../../../lib/platform/orchestrator/index.js';
import { releaseWrites } from '../../../../lib/platform/orchestrator/api/changes.js';
import { ModelCluster } from '../orchestrator/support/model-cluster.js';
import { insertLimits, throttledOwners } from '../../../../lib/platform/observe/history/budget.js';
import { parseOutsideServers } from '../../../../lib/platform/observe/history/outside-servers.js';

describe("a history store's budget", () => {
  const capacity = { bytes: 10_000, days: 2 };

  it('throttles only the owners above a fair share of what the others leave', () => {
    const uses = Object.entries({ quiet: 10, busy: 290, flood: 5000, torrent: 400 });
    const rates = throttledOwners(
      capacity,
      new Map(uses.map(([name, bytes]) => [name, { bytes, agents: 1 }])),
    );
    assert.deepEqual(rates, { flood: 350 / 86_400, torrent: 350 / 86_400 });
  });

  it('lets all agents together not fill the volume between two probes', () => {
    for (let used = 0; used < 10_000; used += 100) {
      const { isFull, bytesPerSecond } = insertLimits(capacity, used, 3);
      assert.equal(isFull, used >= 8000);
      assert.ok(isFull || used + 3 * 10 * bytesPerSecond! < 8000);
    }
  });
});

describe('history stores that are replaced', () => {
  it('lack the past once none of the first is left', async () => {
    const cluster = new ModelCluster(1, 2);
    const records = (): ServiceRecords => new ServiceRecords(cluster.truth, 'store');
    cluster.apply({ name: 'store', command: 'run', instances: 2, volumes: [{ path: 'logs', size: 1 }] });
    const replacedMs: number[] = [];
    for (const ordinal of [0, 1]) {
      await cluster.healthy('store');
      assert.equal(replacedAtMs(records().slots(), 0), null);
      replacedMs.push(cluster.time.wallMs());
      cluster.call(() => releaseWrites(records(), records().slots()[ordinal]!));
      await cluster.run(60_000);
    }
    const foundMs = replacedAtMs(records().slots(), 0)!;
    assert.ok(replacedMs[0]! <= foundMs && foundMs < replacedMs[1]!);
    assert.equal(replacedAtMs(records().slots(), foundMs), null);
  });

  it('leave the older store as the only one with the past, until that has expired', () => {
    const [first, second] = [{}, { addedMs: 50 }];
    assert.deepEqual(
      [
        isOnlyStoreWithPast(first, [first, second], 10),
        isOnlyStoreWithPast(first, [first, second], 60),
        isOnlyStoreWithPast(second, [first, second], 10),
        isOnlyStoreWithPast(first, [first, {}], 10),
        isOnlyStoreWithPast(first, [first], 10),
      ],
      [true, false, false, false, false],
    );
  });
});

describe('the secret with outside history servers', () => {
  it('is refused with the key at fault, and without its values', () => {
    for (const [text, expected] of [
      ['hunter2', /write JSON/],
      ['{}', /name a server/],
      ['{"log": []}', /"log"/],
      ['{"logs": [{"url": "https://a:hunter2@b.test"}]}', /logs.0.url: .*without a password/],
      ['{"logs": [{"url": "http://b.test"}, {"url": "http://b.test/"}]}', /each server once/],
      ['{"metrics": [{"url": "http://b.test", "readAuthorization": "hunter2"}]}', /Bearer TOKEN/],
      ['{"metrics": [{"url": "https://b.test", "ca": "hunter2"}]}', /ca: .*PEM/],
    ] as const)
      assert.throws(
        () => parseOutsideServers(Buffer.from(text)),
        ({ message }: Error) => expected.test(message) && !message.includes('hunter2'),
      );
  });
});
