import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { Service } from '../../../lib/client/index.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { tepui, type Ending } from '../../support/tepui-process.js';
import { MixedCluster, jsonLines } from './cluster.js';
import { buildNextRelease } from './next-release.js';
import { PREVIOUS, buildRelease } from './release.js';
import {
  JOBS,
  SERVICES,
  UNCHANGED,
  applyWorkloads,
  clientFlags,
  databaseStarts,
  orchestrate,
  runningWork,
  servicesHealthy,
  startWorkloads,
} from './workloads.js';

const FLAVORED = { name: 'flavored', command: 'true', instances: 0, flavor: 'mint' };

// Each test goes on with the cluster as the one before it left it.
describe(`services and jobs of ${PREVIOUS}, while it is upgraded to a build with new spec keys`, () => {
  let directory: ReturnType<typeof tempDirectory>;
  let old: string;
  let next: string;
  let cluster: MixedCluster;
  let work: object[];
  let taskIds: string[];

  before(async () => {
    directory = tempDirectory();
    old = buildRelease(PREVIOUS);
    next = buildNextRelease(path.join(directory.path, 'next'));
    cluster = await MixedCluster.in(directory.path, 3);
    await cluster.startAndWait(cluster.masters, old);
    await cluster.startAndWait(['a1'], old);
    await startWorkloads(cluster, old);
    work = await runningWork(cluster.operator);
    taskIds = await liveTaskIds();
    assert.equal(taskIds.length, 6);
  });

  after(async () => {
    await cluster.stop();
    directory.remove();
  });

  async function liveTaskIds(): Promise<string[]> {
    const { items } = await cluster.operator.tasks();
    return items.flatMap(({ id, state }) => (state === 'TASK_RUNNING' ? id : [])).sort();
  }

  const addressOf = (master: string): string[] => [cluster.addresses[cluster.masters.indexOf(master)]!];

  function applyOne(spec: object, master: string): Promise<Ending> {
    const file = path.join(directory.path, 'one.json');
    fs.writeFileSync(file, JSON.stringify(spec));
    return tepui(['apply', '-f', file, '--detach', ...clientFlags(addressOf(master))], { program: next });
  }

  const upgrade = (id: string): Promise<void> => cluster.restart(id, next);
  const lead = (master: string): Promise<void> => orchestrate(cluster, master);

  async function assertNothingChanged(): Promise<void> {
    await servicesHealthy(cluster.operator);
    assert.deepEqual(await runningWork(cluster.operator), work);
    assert.deepEqual(await liveTaskIds(), taskIds);
    assert.equal(databaseStarts(cluster.dataDir('a1')), 1);
  }

  it('keep running under the first new master, and the same file changes nothing between any CLI and any master', async () => {
    await upgrade('m1');
    await lead('m1');
    for (const program of [old, next])
      for (const master of ['m1', 'm2'])
        assert.deepEqual(await applyWorkloads(addressOf(master), program), UNCHANGED);
    await assertNothingChanged();
  });

  it("are read with the new defaults by a new CLI, also from an old master's answer", async () => {
    const args = ['services', 'show', 'pod', '--json', ...clientFlags(addressOf('m2'))];
    const [{ spec }] = (await jsonLines<Service>(args, next)) as [Service];
    assert.equal((spec!.sidecars[0]!.ready as { flavor?: string }).flavor, 'plain');
  });

  it('are stored by a new master in a form that an old master can scale and run', async () => {
    assert.equal((await applyOne({ name: 'fresh', command: 'exec sleep 3600', instances: 0 }, 'm1')).code, 0);
    await lead('m2');
    const scale = ['services', 'scale', 'fresh', '1', ...clientFlags(addressOf('m2'))];
    const { code, stderr } = await tepui(scale, { program: old });
    assert.equal(code, 0, stderr);
    const { instances } = await cluster.operator.services.get('fresh');
    taskIds = [...taskIds, ...instances[0]!.taskIds].sort();
    await assertNothingChanged();
  });

  it('cannot use a new key while one master is old', async () => {
    await upgrade('m2');
    await lead('m2');
    const [byNew, byOld] = [await applyOne(FLAVORED, 'm1'), await applyOne(FLAVORED, 'm3')];
    assert.match(byNew.stderr, /flavor: needs command level \d+ on every master; upgrade m3,/);
    assert.match(byOld.stderr, /flavor: needs command level \d+ on every master; upgrade/);
    await assert.rejects(cluster.operator.services.get('flavored'), { code: 'UNKNOWN_SERVICE' });
    await assertNothingChanged();
  });

  it('can use it once the last master is new', async () => {
    await upgrade('m3');
    await lead('m3');
    const { code, stderr } = await applyOne(FLAVORED, 'm1');
    assert.equal(code, 0, stderr);
    const { spec } = await cluster.operator.services.get('flavored');
    assert.equal((spec as { flavor?: string }).flavor, 'mint');
    await assertNothingChanged();
  });

  it('keep running under a new agent, and the same file still changes nothing', async () => {
    await upgrade('a1');
    await lead('m3');
    for (const program of [old, next])
      assert.deepEqual(await applyWorkloads(cluster.addresses, program), UNCHANGED);
    await assertNothingChanged();
    assert.equal(new Set(await cluster.digests()).size, 1);
  });

  it('keep their instances and runs when a new description has them hashed again', async () => {
    const { services, jobs } = cluster.operator;
    const stored = await Promise.all([
      ...SERVICES.map((name) => services.get(name)),
      ...JOBS.map((name) => jobs.get(name)),
    ]);
    const { changes } = await services.apply(stored.map(({ spec }) => ({ ...spec!, description: 'new' })));
    assert.deepEqual(
      changes.map(({ action, restarts }) => [action, restarts]),
      stored.map(() => ['update', false]),
    );
    work = work.map((one, i) => ({ ...one, version: stored[i]!.version + 1 }));
    await lead('m3');
    await assertNothingChanged();
  });

  it('are replaced when a new key that the hash covers gets another value', async () => {
    const { spec } = await cluster.operator.services.get('pod');
    const sidecars = spec!.sidecars.map((one) => ({ ...one, flavor: 'mint' }));
    const { changes } = await cluster.operator.services.apply([{ ...spec!, sidecars }], { dryRun: true });
    assert.equal(changes[0]!.restarts, true);
  });
});
