import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  SeededRandom,
  TepuiError,
  type ClusterId,
  type MemberId,
  type NodeId,
} from '../../../../lib/base/primitives/index.js';
import { loadArchive } from '../../../../lib/programs/offline/load-archive.js';
import { loadDirectory } from '../../../../lib/programs/offline/load-directory.js';
import { raises, runAlone } from '../../../../lib/programs/offline/new-history.js';
import { stampOf } from '../../../../lib/programs/node/place.js';
import {
  restore,
  restoreAsNewCluster,
  type OfflineRestoreOptions,
  type RestoreTarget,
} from '../../../../lib/programs/offline/restore.js';
import { DEFAULT_LIMITS, StateMachine, wasRolledBackSince } from '../../../../lib/consensus/state/index.js';
import { DirectorySource, openDataDirectory } from '../../../../lib/consensus/storage/index.js';
import { readDirectory } from '../../../../lib/consensus/storage/offline/index.js';
import { archiveOf, clusterArchive, sampleEntries } from '../../../support/archives.js';
import { quiet } from '../../../support/quiet.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const NOW_MS = 1_795_000_000_000;

describe('tepui snapshot restore', () => {
  let directory: ReturnType<typeof tempDirectory>;

  beforeEach(() => {
    directory = tempDirectory();
  });

  afterEach(() => directory.remove());

  function target(id: string): RestoreTarget {
    return { memberId: id as MemberId, directory: path.join(directory.path, id) };
  }

  function options(change: Partial<OfflineRestoreOptions> = {}): OfflineRestoreOptions {
    return {
      targets: [target('m1')],
      newCluster: false,
      replace: false,
      force: false,
      aboveRevision: 0,
      wallMs: NOW_MS,
      random: new SeededRandom(1),
      ...change,
    };
  }

  async function codeOf(work: Promise<unknown>): Promise<string> {
    return work.then(
      () => 'fine',
      (error: unknown) => (error instanceof TepuiError ? error.code : String(error)),
    );
  }

  async function stateOf(id: string) {
    const reading = await readDirectory(target(id).directory);
    const { stateMachine } = await loadDirectory(reading);
    await reading.close();
    return stateMachine;
  }

  function open(id: string) {
    return openDataDirectory({
      source: new DirectorySource(path.join(directory.path, id)),
      memberId: id as MemberId,
      random: new SeededRandom(2),
      logger: quiet,
      onFailure: (error) => assert.fail(error),
    });
  }

  it('creates a data directory that a master starts from as an intact member of the same cluster in a later generation', async () => {
    const file = await clusterArchive(directory.path);
    const restored = await restore(file, options());
    const disk = await open('m1');
    const { clusterId, generation, boot } = disk.identity;
    assert.deepEqual({ clusterId, generation, boot }, { clusterId: 'c1', generation: NOW_MS, boot: 1 });
    assert.deepEqual(disk.log?.health, { kind: 'intact' });
    assert.deepEqual(disk.log?.configuration.voters, [disk.identity.nodeId]);
    assert.equal(disk.log?.lastIndex(), restored.index);
    assert.equal(disk.state.meta?.index, restored.index);
    await disk.close();
  });

  it('keeps every node, raises the revision, and forgets who the members were', async () => {
    const file = await clusterArchive(directory.path, 20);
    const restored = await restore(file, options());
    const reading = await readDirectory(path.join(directory.path, 'm1'));
    const { stateMachine } = await loadDirectory(reading);
    await reading.close();
    assert.equal(Buffer.from(stateMachine.tree.get('/n19')!.data).toString(), 'data 19');
    assert.equal(Math.floor(stateMachine.revision / 1000), NOW_MS);
    assert.equal(stateMachine.revision, restored.revision);
    assert.deepEqual(stateMachine.cluster.members(), []);
    assert.equal(stateMachine.cluster.clusterId, 'c1');
  });

  it('lets the other members of the snapshot come back as learners', async () => {
    const { learners } = await restore(await clusterArchive(directory.path), options());
    assert.deepEqual(learners, ['m2@0000000000000002', 'm3@0000000000000003']);
  });

  it('creates data directories for several voters that differ only in their identity', async () => {
    const targets = ['m1', 'm2', 'm3'].map(target);
    const restored = await restore(await clusterArchive(directory.path), options({ targets }));
    assert.deepEqual(restored.learners, []);
    const metas = [];
    for (const { directory: path_ } of targets) {
      const reading = await readDirectory(path_);
      assert.deepEqual(reading.problems, []);
      metas.push(reading.state!.meta);
      await reading.close();
    }
    assert.deepEqual(metas[1], metas[0]);
    assert.deepEqual(metas[2], metas[0]);
    assert.equal(metas[0]!.configuration.voters.length, 3);
  });

  it('draws a new cluster id when told, everywhere', async () => {
    const { clusterId, learners } = await restore(
      await clusterArchive(directory.path),
      options({ newCluster: true }),
    );
    assert.notEqual(clusterId, 'c1');
    assert.deepEqual(learners, []);
    const reading = await readDirectory(path.join(directory.path, 'm1'));
    const { stateMachine } = await loadDirectory(reading);
    await reading.close();
    assert.equal(stateMachine.cluster.clusterId, clusterId);
    assert.equal(reading.identity.clusterId, clusterId);
  });

  it('refuses a directory with data, and sets all of it aside when told to replace it', async () => {
    const file = await clusterArchive(directory.path);
    await restore(file, options());
    const before = readFileSync(path.join(directory.path, 'm1/identity.json'), 'utf8');
    assert.equal(await codeOf(restore(file, options())), 'FOLDER_OCCUPIED');
    const { setAside, generation } = await restore(file, options({ replace: true, wallMs: NOW_MS - 5000 }));
    assert.equal(setAside.length, 1);
    assert.equal(readFileSync(path.join(setAside[0]!, 'identity.json'), 'utf8'), before);
    assert.deepEqual(readdirSync(setAside[0]!).sort(), ['identity.json', 'raft', 'state', 'witness']);
    assert.equal(generation, NOW_MS + 1, 'later than the one it replaces, although the clock went back');
  });

  it('refuses a directory of another cluster or member unless forced', async () => {
    const other = await clusterArchive(directory.path, 1, { clusterId: 'c1' as ClusterId });
    await restore(other, options({ newCluster: true }));
    assert.equal(await codeOf(restore(other, options({ replace: true }))), 'FOREIGN_CLUSTER');
    const wrongMember = [{ memberId: 'm2' as MemberId, directory: path.join(directory.path, 'm1') }];
    await restore(other, options({ replace: true, force: true }));
    assert.equal(
      await codeOf(restore(other, options({ targets: wrongMember, replace: true }))),
      'FOREIGN_MEMBER',
    );
  });

  it('changes no directory when one of several cannot be created', async () => {
    const file = await clusterArchive(directory.path);
    await restore(file, options({ targets: [target('m2')] }));
    const targets = ['m1', 'm2', 'm3'].map(target);
    assert.equal(await codeOf(restore(file, options({ targets }))), 'FOLDER_OCCUPIED');
    assert.equal(existsSync(path.join(directory.path, 'm1/identity.json')), false);
    assert.deepEqual(readdirSync(path.join(directory.path, 'm2')).sort(), [
      'identity.json',
      'raft',
      'state',
      'witness',
    ]);
  });

  it('continues above the revisions of the directory that it replaces, which an earlier restore has raised', async () => {
    const file = await clusterArchive(directory.path);
    const first = await restore(file, options());
    await restore(file, options({ replace: true, wallMs: NOW_MS - 60_000 }));
    assert.ok(wasRolledBackSince(first.revision + 5_000_000, await stateOf('m1')));
  });

  it('continues above an earlier restore of the same snapshot, of which no directory is left', async () => {
    const file = await clusterArchive(directory.path);
    const first = await restore(file, options());
    const second = await restore(file, options({ targets: [target('m2')], wallMs: NOW_MS + 10_000 }));
    // More than a cluster can write in those ten seconds.
    assert.ok(second.revision > first.revision + 5_000_000, `${second.revision} after ${first.revision}`);
    const state = await stateOf('m2');
    assert.deepEqual(
      [first.revision, second.revision].map((one) => wasRolledBackSince(one, state)),
      [true, false],
    );
  });

  it('does so too if the snapshot is ahead of the clock, as after an import from ZooKeeper', async () => {
    const ahead = new StateMachine(DEFAULT_LIMITS);
    for (const [i, data] of sampleEntries(0).entries()) ahead.apply(i + 2, 3, data);
    runAlone(ahead, ahead.appliedIndex + 1, 3, 'm2@0000000000000002' as NodeId, [...raises(2 ** 51)]);
    const file = await archiveOf(directory.path, ahead);
    const first = await restore(file, options());
    const second = await restore(file, options({ targets: [target('m2')], wallMs: NOW_MS + 10_000 }));
    assert.ok(second.revision > first.revision + 5_000_000, `${second.revision} after ${first.revision}`);
  });

  it('rebuilds a cluster above an earlier rebuild from the same backup', async () => {
    const file = await clusterArchive(directory.path);
    for (const [i, id] of ['m1', 'm2'].entries()) {
      const common = { wallMs: NOW_MS + i * 10_000, random: new SeededRandom(i) };
      await restoreAsNewCluster(file, await loadArchive(file), target(id), common);
    }
    assert.ok((await stateOf('m2')).revision > (await stateOf('m1')).revision + 5_000_000);
  });

  it('goes on above a revision that it is told, however far that is', async () => {
    const aboveRevision = 2 ** 51 + 7;
    await restore(await clusterArchive(directory.path), options({ aboveRevision }));
    assert.ok(wasRolledBackSince(aboveRevision, await stateOf('m1')));
  });

  it('refuses a clock that is too far ahead for a revision, and creates nothing', async () => {
    const file = await clusterArchive(directory.path);
    await assert.rejects(restore(file, options({ wallMs: Date.UTC(2200, 0) })), /after 2111.*set the clock/);
    assert.equal(existsSync(target('m1').directory), false);
  });

  it('keeps all that it sets aside within one second', async () => {
    const file = await clusterArchive(directory.path);
    for (let i = 0; i < 3; i++) await restore(file, options({ replace: true }));
    const aside = readdirSync(path.join(directory.path, 'm1')).filter((name) => name.startsWith('before-'));
    assert.equal(aside.length, 2);
  });

  it('replaces an unreadable directory only with both replace and force, and only while no process uses it', async () => {
    const file = await clusterArchive(directory.path);
    await restore(file, options());
    writeFileSync(path.join(directory.path, 'm1/identity.json'), 'damaged');
    assert.equal(await codeOf(restore(file, options({ replace: true }))), 'DAMAGED');
    assert.equal(await codeOf(restore(file, options({ force: true }))), 'FOLDER_OCCUPIED');
    const both = options({ force: true, replace: true });
    writeFileSync(path.join(directory.path, 'm1/pid'), `${process.pid}\n`);
    assert.equal(await codeOf(restore(file, both)), 'FOLDER_IN_USE');
    rmSync(path.join(directory.path, 'm1/pid'));
    assert.equal(await codeOf(restore(file, both)), 'fine');
  });

  it('keeps what it has built when an exchange fails: that is what completes it', async () => {
    const file = await clusterArchive(directory.path);
    const obstacle = path.join(directory.path, 'm2', `placing-${stampOf(NOW_MS)}`);
    const random = new SeededRandom(1);
    // Random numbers are drawn after the directories were checked.
    const obstructing = {
      uint32: () => (mkdirSync(path.join(obstacle, 'x'), { recursive: true }), random.uint32()),
    };
    await assert.rejects(restore(file, options({ targets: ['m1', 'm2'].map(target), random: obstructing })), {
      code: 'STORAGE',
      certainty: 'unknown',
    });
    assert.ok(existsSync(path.join(directory.path, 'm2', `building-${stampOf(NOW_MS)}`, 'identity.json')));
  });

  it('leaves what is no data of a master where it is', async () => {
    mkdirSync(path.join(directory.path, 'm1'));
    writeFileSync(path.join(directory.path, 'm1/config.yaml'), 'id: m1\n');
    await restore(await clusterArchive(directory.path), options());
    assert.equal(readFileSync(path.join(directory.path, 'm1/config.yaml'), 'utf8'), 'id: m1\n');
  });

  it('refuses a damaged file before it touches anything', async () => {
    const file = await clusterArchive(directory.path);
    const bytes = readFileSync(file);
    bytes[bytes.length - 40]! ^= 1;
    writeFileSync(file, bytes);
    assert.equal(await codeOf(restore(file, options())), 'SNAPSHOT_DAMAGED');
    assert.equal(existsSync(path.join(directory.path, 'm1')), false);
  });
});
