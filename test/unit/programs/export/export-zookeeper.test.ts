import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { ClusterId, MemberId, NodeId } from '../../../../lib/base/primitives/index.js';
import { mesosMasterInfo } from '../../../../lib/cluster/master/master-znodes/index.js';
import { simpleConfiguration } from '../../../../lib/consensus/raft/index.js';
import { OPEN_ACL, type StateMachine, type TreeView } from '../../../../lib/consensus/state/index.js';
import { archiveBytes, snapshotOfRuns } from '../../../../lib/consensus/storage/archive/index.js';
import { main } from '../../../../lib/interfaces/cli/program/index.js';
import type { ZkExportJson } from '../../../../lib/programs/export/index.js';
import { importZooKeeper } from '../../../../lib/programs/import/import-zookeeper.js';
import { ALL_COMMANDS } from '../../../../lib/programs/main/command-table.js';
import { loadArchive } from '../../../../lib/programs/offline/load-archive.js';
import { HOST_LOCK } from '../../../../lib/protocol/auth/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { Driver, bytes } from '../../consensus/state/support/driver.js';
import { Client, create } from '../../consensus/state/zookeeper/client.js';
import { Harness } from '../../interfaces/cli/harness.js';

function dump(tree: TreeView, top: string = '/'): [string, unknown][] {
  const below = tree.children(top)!.flatMap((name) => dump(tree, path.posix.join(top, name)));
  return [[top, tree.get(top)], ...below];
}

describe('export zookeeper', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let driver: Driver;
  const file = (name: string): string => path.join(directory.path, name);

  beforeEach(() => {
    directory = tempDirectory();
    driver = new Driver();
  });
  afterEach(() => directory.remove());

  async function save(): Promise<void> {
    const flush = driver.stateMachine.beginFlush(++driver.index, driver.term);
    while (!flush.encodeSlice(Number.MAX_SAFE_INTEGER));
    const { index, term, revision, digest, records } = flush;
    const meta = {
      index,
      term,
      revision,
      digest,
      configuration: simpleConfiguration([]),
      chain: new Uint8Array(16),
    };
    const clusterId = 'c'.repeat(32) as ClusterId;
    const origin = { clusterId, generation: 0, member: 'm1' as MemberId, release: '0', createdAtMs: 0 };
    const parts: Buffer[] = [];
    for await (const part of archiveBytes(origin, snapshotOfRuns(meta, records.runs)))
      parts.push(Buffer.from(part));
    writeFileSync(file('tepui.snap'), Buffer.concat(parts));
  }

  async function run(out: string, ...flags: string[]): Promise<{ code: number; out: string; err: string }> {
    const harness = new Harness();
    const argv = ['export', 'zookeeper', file('tepui.snap'), '--out', file(out), ...flags];
    const code = await main(argv, harness.io, ALL_COMMANDS);
    return { code, out: harness.out, err: harness.err };
  }

  async function roundTrip(): Promise<{ exported: ZkExportJson; back: StateMachine }> {
    await save();
    const { code, out, err } = await run('data', '--json');
    assert.equal(code, 0, err);
    await importZooKeeper({
      dataDir: file('data'),
      logDir: file('data'),
      out: file('again.snap'),
      allowMissingLogs: true,
      step: () => () => undefined,
      warn: () => undefined,
    });
    return {
      exported: JSON.parse(out) as ZkExportJson,
      back: (await loadArchive(file('again.snap'))).stateMachine,
    };
  }

  it('is imported again as the same tree', async () => {
    const client = new Client(driver, '1');
    client.create('/a', 'persistent', [...OPEN_ACL, { permissions: -1, scheme: 'sasl', id: 'größe' }]);
    // These names sort between a parent and its children.
    for (const name of ['/a/b', '/a b', '/a-b', '/a-b/größe']) client.create(name);
    client.done(create('/null', 'persistent', OPEN_ACL, null));
    client.done(create('/empty', 'persistent', OPEN_ACL, new Uint8Array(0)));
    client.create('/container', 'container');
    client.done(create('/ttl', 'ttl'));
    driver.done({ kind: 'tree-set', path: '/a/b', data: bytes('new'), expectedVersion: 0 });
    driver.done({ kind: 'tree-delete', path: '/a-b/größe', expectedVersion: 0 });
    const { exported, back } = await roundTrip();
    assert.deepEqual(dump(back.tree), dump(driver.stateMachine.tree));
    assert.deepEqual(
      [exported.znodes, exported.containers, exported.ttlNodes, exported.aclSchemes],
      [back.tree.size, 1, 1, ['sasl', 'world']],
    );
    assert.deepEqual(exported.jvmFlags, ['-Dzookeeper.extendedTypesEnabled=true']);
  });

  it('deletes ephemeral znodes as the end of their session would, a whole epoch ahead', async () => {
    const client = new Client(driver, '1');
    client.create('/locks');
    client.create('/locks/a', 'ephemeral');
    const { exported, back } = await roundTrip();
    const { cversion, numChildren, pzxid } = back.tree.exists('/locks')!;
    assert.deepEqual([cversion, numChildren, pzxid], [2, 0, exported.zxid]);
    assert.deepEqual([exported.sessionsEnded, exported.ephemeralsDeleted], [1, 1]);
    assert.ok(exported.zxid > driver.stateMachine.revision + 2 ** 32);
  });

  it("leaves out the masters' own znodes, but no client's znode of a like name", async () => {
    const info = JSON.stringify(mesosMasterInfo('m1@0123' as NodeId, '127.0.0.1:5050'));
    for (const [name, data] of [
      [HOST_LOCK, 'm1'],
      ['/mesos', ''],
      ['/mesos/json.info_0000000000', info],
      ['/mesos/json.info_0000000001', '{}'],
      ['/mesos/json.info_0000000002', info],
      ['/mesos/json.info_0000000002/child', ''],
    ] as const)
      driver.done({ kind: 'tree-create', path: name, data: bytes(data) });
    const { exported, back } = await roundTrip();
    assert.deepEqual(exported.leftOut, ['/mesos/json.info_0000000000', HOST_LOCK]);
    assert.deepEqual(back.tree.children('/mesos'), ['json.info_0000000001', 'json.info_0000000002']);
    // No ZooKeeper client has connected, so the built-in znodes are the export's.
    assert.equal(exported.znodes, back.tree.size);
    assert.deepEqual(back.tree.acl('/zookeeper/config'), [{ permissions: 1, scheme: 'world', id: 'anyone' }]);
  });

  it('names the flags for hard quotas and large znodes', async () => {
    const client = new Client(driver, '1');
    client.done(create('/large', 'persistent', OPEN_ACL, new Uint8Array(2 ** 20 - 100)));
    client.ensure('/zookeeper/quota/large');
    const limits = bytes('count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=5');
    client.done(create('/zookeeper/quota/large/zookeeper_limits', 'persistent', OPEN_ACL, limits));
    await save();
    assert.match((await run('data')).out, /-Dzookeeper.enforceQuota=true -Djute.maxbuffer=2097152 on every/);
  });

  it('writes files that only their owner can read', async () => {
    await save();
    await run('data/');
    const names = ['.', ...readdirSync(file('data'), { recursive: true, encoding: 'utf8' }).sort()];
    assert.deepEqual(
      names.map((name) => `${name} ${(statSync(file(`data/${name}`)).mode & 0o777).toString(8)}`),
      [
        '. 700',
        'version-2 700',
        'version-2/acceptedEpoch 600',
        'version-2/currentEpoch 600',
        'version-2/snapshot.200000000 600',
      ],
    );
  });

  it('replaces nothing, and leaves nothing when it fails', async () => {
    await save();
    mkdirSync(file('taken'));
    assert.match((await run('taken')).err, /taken exists, and an export replaces nothing/);
    assert.match((await run('absent/data')).err, /absent does not exist: create it/);
    assert.match((await run('tepui.snap/data')).err, /data cannot be written: ENOTDIR/);
    assert.match((await run('data', '--local')).err, /leave out either the flag or the file/);
    writeFileSync(file('tepui.snap'), readFileSync(file('tepui.snap')).subarray(0, -1));
    assert.match((await run('data')).err, /tepui.snap: it is truncated/);
    const harness = new Harness();
    await main(['export', 'zookeeper', file('taken'), '--out', file('data')], harness.io, ALL_COMMANDS);
    assert.match(harness.err, /taken is a directory: give a file/);
    assert.deepEqual(readdirSync(directory.path, { recursive: true, encoding: 'utf8' }).sort(), [
      'taken',
      'tepui.snap',
    ]);
  });
});
