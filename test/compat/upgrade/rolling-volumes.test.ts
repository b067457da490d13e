// Tags: release
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { TEPUI } from '../../support/dev-cluster.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { MixedCluster, WAIT_MS } from './cluster.js';
import { PREVIOUS, buildRelease } from './release.js';
import { IN_USE, VolumeWorkloads } from './volume-workloads.js';
import { orchestrate } from './workloads.js';

/** On a busy host, the chosen master must stay the leader, and no move may fail for a slow agent. */
const PATIENT = { timing: { electionMs: 5000, agentTimeoutMs: 600_000 } };

// Each test goes on with the cluster as the one before it left it.
describe(`a rolling upgrade from ${PREVIOUS} with volumes`, () => {
  let directory: ReturnType<typeof tempDirectory>;
  let cluster: MixedCluster;
  let workloads: VolumeWorkloads;
  let old: string;
  let expected: object;

  /** Any write to a file, or change of its owner, mode or attributes, alters its `ctimeMs`. */
  async function observe(): Promise<object> {
    // An upgraded agent sets who may pass the directory above its volumes.
    const inVolumes = workloads.pathsIn('volumes').filter((name) => !path.dirname(name).endsWith('/volumes'));
    const files = inVolumes.map((name) => {
      const { ino, size, ctimeMs } = fs.lstatSync(name);
      return { name, ino, size, ctimeMs };
    });
    return { ...(await workloads.state()), files };
  }

  async function assertUnchangedUnder(leader: string): Promise<void> {
    await orchestrate(cluster, leader);
    assert.deepEqual(await observe(), expected);
  }

  before(async () => {
    old = buildRelease(PREVIOUS);
    directory = tempDirectory();
    cluster = await MixedCluster.in(directory.path, 3, { timeoutMs: WAIT_MS });
    workloads = new VolumeWorkloads(cluster);
    await cluster.startAndWait(cluster.masters, old, PATIENT);
    await workloads.start(old);
    expected = await observe();
  });

  after(async () => {
    await cluster.stop();
    directory.remove();
  });

  it('changes no task, volume or file while old and new masters take turns to lead', async () => {
    for (const master of ['m1', 'm2']) {
      await cluster.restart(master, TEPUI, PATIENT);
      await assertUnchangedUnder(master);
      await workloads.assertApplyChangesNothing();
      await assertUnchangedUnder('m3');
    }
  });

  it('changes none when the last master and each agent are upgraded', async () => {
    for (const id of ['m3', 'a1', 'a2']) {
      await cluster.restart(id, TEPUI, id === 'm3' ? PATIENT : {});
      await assertUnchangedUnder('m3');
    }
  });

  it('changes none when either release applies the same files', async () => {
    await workloads.assertApplyChangesNothing(old);
    await workloads.assertApplyChangesNothing(TEPUI);
    await assertUnchangedUnder('m1');
  });

  it('shows each volume by its name', () => workloads.assertShownByName());

  it('finishes the moves that the old release began', async () => {
    const holds = workloads.pathsIn('tasks').filter((name) => path.basename(name) === 'hold');
    for (const hold of holds) fs.rmSync(hold, { force: true });
    await workloads.assertMovesFinish();
  });

  it('lets the orphan be adopted', () => workloads.assertOrphanIsAdopted());

  it('has restarted no other task, and leaves the masters with the same state', async () => {
    await workloads.awaitStarts(IN_USE, 1);
    await cluster.assertMastersAgree();
  });

  it('gives the kept volumes back to their services', () => workloads.assertKeptVolumesAreUsedAgain());
});
