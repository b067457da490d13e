import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { importZooKeeper } from '../../../../lib/programs/import/import-zookeeper.js';
import { loadArchive } from '../../../../lib/programs/offline/load-archive.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { SESSION, logOf, snapshotOf, txn } from './source-files.js';

const ROOT = { path: '' };
const EMPTY = snapshotOf([ROOT]);
const PADDING = Buffer.alloc(4096);
const THREE = [txn.create('/a', 1), txn.create('/b', 2), txn.create('/c', 3)];
const SECOND_AT = logOf(1, THREE.slice(0, 1)).length;
const THIRD_AT = logOf(1, THREE.slice(0, 2)).length;

function flipped(bytes: Buffer, at: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[at] = copy[at]! ^ 1;
  return copy;
}

describe('import zookeeper', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let runs = 0;

  beforeEach(() => (directory = tempDirectory()));
  afterEach(() => directory.remove());

  /** Whatever comes of it, the source is as before, and a failure leaves no file. */
  async function imported(files: Readonly<Record<string, Buffer>>, allowMissingLogs = false) {
    const dataDir = path.join(directory.path, String(runs++));
    const source = path.join(dataDir, 'version-2');
    mkdirSync(source, { recursive: true });
    for (const [name, bytes] of Object.entries(files)) writeFileSync(path.join(source, name), bytes);
    const out = path.join(dataDir, 'out');
    try {
      const options = {
        dataDir,
        logDir: dataDir,
        out,
        allowMissingLogs,
        step: () => () => undefined,
        warn: () => undefined,
      };
      const report = await importZooKeeper(options);
      const { stateMachine } = await loadArchive(out);
      return { ...report, stateMachine, tree: stateMachine.tree, said: report.warnings.join('\n') };
    } catch (error) {
      assert.deepEqual(readdirSync(dataDir), ['version-2']);
      throw error;
    } finally {
      assert.deepEqual(
        Object.fromEntries(readdirSync(source).map((name) => [name, readFileSync(path.join(source, name))])),
        files,
      );
    }
  }

  it('keeps the sequence counter, and starts above the last zxid', async () => {
    const snapshot = snapshotOf([ROOT, { path: '/q', creations: 9 }]);
    const log = logOf(0x3_0000_0001, [txn.create('/q/log-0000000009', 10)]);
    const { tree, stateMachine } = await imported({ 'snapshot.200000007': snapshot, 'log.300000001': log });
    assert.equal(tree.exists('/q')?.cversion, 2 * 10 - 1);
    assert.equal(stateMachine.revision, 0x3_0000_0002);
  });

  it('replays over a fuzzy snapshot that has later znodes, and lacks their ACL', async () => {
    const acl = [{ permissions: 1, scheme: 'ip', id: '10.0.0.0/8' }];
    const late = [
      { path: '/a', zxid: 5, creations: 1 },
      { path: '/a/b', zxid: 6, aclNumber: 7, data: 'new' },
    ];
    const log = [
      txn.create('/a', 1),
      txn.set('/a', 'old', 1),
      txn.error(),
      txn.delete('/a'),
      txn.create('/a', 2),
      txn.create('/a/b', 1, 'new', acl),
    ];
    const { tree } = await imported({ 'snapshot.0': snapshotOf([ROOT, ...late]), 'log.1': logOf(1, log) });
    const { czxid, version, pzxid, numChildren, dataLength } = tree.exists('/a')!;
    assert.deepEqual([czxid, version, pzxid, numChildren, dataLength], [5, 0, 6, 1, 0]);
    assert.deepEqual(tree.acl('/a/b'), acl);
  });

  it('refuses a znode whose ACL is nowhere', async () => {
    const files = { 'snapshot.0': snapshotOf([ROOT, { path: '/a', aclNumber: 7 }]), 'log.1': logOf(1, []) };
    await assert.rejects(imported(files), /have the ACL of \/a/);
  });

  it('applies nothing of a multi that failed', async () => {
    const log = logOf(1, [txn.multi(txn.create('/a', 1), txn.error()), txn.multi(txn.create('/b', 1))]);
    assert.deepEqual((await imported({ 'snapshot.0': EMPTY, 'log.1': log })).tree.children('/'), [
      'b',
      'zookeeper',
    ]);
  });

  it('tells containers and TTL nodes from the ephemeral znodes of server 255, and deletes only those', async () => {
    const owners = { container: '8000000000000000', ttl: 'ff00000000001388', lock: SESSION };
    const snapshot = snapshotOf([
      ROOT,
      ...Object.entries(owners).map(([name, owner]) => ({ path: `/${name}`, owner, creations: 1 })),
    ]);
    const report = await imported({ 'snapshot.0': snapshot, 'log.1': logOf(1, []) });
    assert.deepEqual([report.sessionsEnded, report.ephemeralsDeleted], [1, 1]);
    const overAt = (nowMs: number): string[] =>
      report.stateMachine.coordination
        .findExpiredNodes(nowMs, { from: 0, limit: 9, emptySince: Infinity })
        .nodes.map((one) => one.path)
        .sort();
    assert.deepEqual([overAt(5_000), overAt(5_001)], [['/container'], ['/container', '/ttl']]);
  });

  it("deletes the ephemeral znodes of servers 128 and 255 that started soon after their host's boot", async () => {
    for (const session of ['ff0000a1b2c30001', '800000a1b2c30001']) {
      const znodes = [ROOT, { path: '/lock', owner: session }, { path: '/ttl', owner: 'ff0000a1b2c30002' }];
      const report = await imported({ 'snapshot.0': snapshotOf(znodes, session), 'log.1': logOf(1, []) });
      assert.deepEqual([report.ephemeralsDeleted, report.ttlNodes], [1, 1]);
      assert.deepEqual(report.tree.children('/'), ['ttl', 'zookeeper']);
    }
  });

  it('keeps a value of 3 MB, and names the setting that it needs', async () => {
    const { tree, said } = await imported({
      'log.1': logOf(1, [txn.create('/big', 1, 'x'.repeat(3_000_000))]),
    });
    assert.equal(tree.exists('/big')?.dataLength, 3_000_000);
    assert.match(said, /zookeeper.maxRequestBytes/);
  });

  it('ignores a torn last record, wherever it ends, and names its offset', async () => {
    const log = logOf(1, THREE);
    for (const end of [THIRD_AT + 8, THIRD_AT + 30, log.length - 1]) {
      for (const padding of [Buffer.alloc(0), PADDING]) {
        const { tree, said } = await imported({
          'snapshot.0': EMPTY,
          'log.1': Buffer.concat([log.subarray(0, end), padding]),
        });
        assert.deepEqual(tree.children('/'), ['a', 'b', 'zookeeper']);
        assert.match(said, new RegExp(`log.1: the last record, at offset ${THIRD_AT},`));
      }
    }
  });

  it('refuses a log with a corrupt record or length, by file and offset', async () => {
    const log = Buffer.concat([logOf(1, THREE), PADDING]);
    for (const at of [SECOND_AT + 8, SECOND_AT + 10, SECOND_AT + 40, THIRD_AT - 1]) {
      const expected = {
        code: 'SNAPSHOT_DAMAGED',
        message: new RegExp(`log.1: .* at offset ${SECOND_AT}$`),
        remedy: 'Import the files of another server.',
      };
      await assert.rejects(imported({ 'snapshot.0': EMPTY, 'log.1': flipped(log, at) }), expected);
    }
  });

  it('falls back to an older snapshot where the newest is truncated or corrupt, and names it', async () => {
    const good = snapshotOf([ROOT, { path: '/wrong', data: 'data' }]);
    const damaged = {
      'snapshot.2': good.subarray(0, 120),
      'snapshot.02': flipped(good, good.indexOf('data')),
      'snapshot.2.gz': gzipSync(good).subarray(0, 40),
      'snapshot.2.snappy': good,
    };
    for (const [name, bytes] of Object.entries(damaged)) {
      const { tree, said } = await imported({ 'snapshot.0': EMPTY, [name]: bytes, 'log.1': logOf(1, THREE) });
      assert.deepEqual(tree.children('/'), ['a', 'b', 'c', 'zookeeper']);
      assert.match(said, new RegExp(`${name}: .* at offset \\d+`));
    }
  });

  it('fails when no snapshot is whole and the logs begin later', async () => {
    const files = { 'snapshot.4': EMPTY.subarray(0, 50), 'log.5': logOf(5, THREE) };
    await assert.rejects(imported(files), /snapshot.4: a truncated or corrupt record at offset 36/);
  });

  it('warns of logs that end before the snapshot, as those of an old dataLogDir do', async () => {
    const log = { 'log.1': logOf(1, THREE) };
    assert.match(
      (await imported({ 'snapshot.9': EMPTY, ...log })).said,
      /end at zxid 0x3, before .*snapshot.9/,
    );
    for (const name of ['snapshot.3', 'snapshot.100000000'])
      assert.equal((await imported({ [name]: EMPTY, ...log })).said, '');
  });

  it('refuses missing logs unless they are allowed', async () => {
    const nextEpoch = { 'log.100000001': logOf(0x1_0000_0001, [txn.create('/d', 4)]) };
    const cases = [
      [{ 'snapshot.0': EMPTY }, /has no transaction logs/],
      [{ 'snapshot.0': EMPTY, 'log.1': logOf(1, THREE), 'log.9': logOf(9, THREE) }, /begins at zxid 0x9/],
      [
        { 'snapshot.0': snapshotOf([ROOT, { path: '/z', zxid: 8 }]), 'log.1': logOf(1, THREE) },
        /end at zxid 0x3/,
      ],
      [
        { 'snapshot.0': EMPTY, 'snapshot.8': Buffer.alloc(0), 'log.1': logOf(1, THREE), ...nextEpoch },
        /go from zxid 0x3 to 0x100000001, but a snapshot has 0x8/,
      ],
      [
        { 'snapshot.0': snapshotOf([ROOT, { path: '/z', zxid: 8 }]), ...nextEpoch },
        /go from zxid 0x0 to 0x100000001, but a snapshot has 0x8/,
      ],
    ] as const;
    for (const [files, message] of cases) {
      await assert.rejects(imported(files), message);
      assert.match((await imported(files, true)).said, message);
    }
  });
});
