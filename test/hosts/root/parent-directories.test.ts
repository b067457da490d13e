// Tags: ci
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { thisPlatform } from '../../../lib/agent/common/platform/index.js';
import { ParentDirectories } from '../../../lib/agent/tasks/isolation/parent-directories.js';
import type { Container } from '../../../lib/agent/tasks/isolation/types.js';
import type { SpawnOrder } from '../../../lib/agent/tasks/supervisor/port.js';
import { quiet } from '../../support/quiet.js';
import { tempDirectory } from '../../support/temp-directory.js';

const [ANN, BOB] = [61_234, 61_235];
const IMAGE = { container: { type: 'DOCKER', docker: { image: 'app' } } };

describe('the directories above sandboxes and volumes', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let tasks: string;
  let volumes: string;
  let used: string[];

  beforeEach(() => {
    directory = tempDirectory();
    [tasks, volumes] = [path.join(directory.path, 'tasks'), path.join(directory.path, 'volumes')];
    fs.mkdirSync(volumes);
    for (const one of [directory.path, volumes]) fs.chmodSync(one, 0o755);
    used = [tasks];
  });
  afterEach(() => directory.remove());

  function recovered(runsImages: boolean): ParentDirectories {
    const parents = new ParentDirectories({
      platform: thisPlatform(),
      ofSandboxes: tasks,
      ofVolumes: () => [volumes],
      usedBy: () => used,
      accountsFor: () => [],
      runsImages: () => runsImages,
      logger: quiet,
    });
    parents.recover([]);
    return parents;
  }

  async function start(
    parents: ParentDirectories,
    uid: number,
    more: object = { task: {} },
  ): Promise<Container> {
    const container = { ...more } as Container;
    await parents.prepare(container, { uid } as SpawnOrder);
    return container;
  }

  const passing = (parent: string): number[] =>
    [ANN, BOB].filter((uid) => spawnSync('/bin/sh', ['-c', `cd ${parent}`], { uid, gid: uid }).status === 0);

  it("admit the user of tasks without an image until the last of them has ended, and no image's user", async () => {
    const parents = recovered(true);
    const [first, second] = [await start(parents, ANN), await start(parents, ANN)];
    await start(parents, BOB, { task: IMAGE });
    parents.vacate(first);
    await parents.destroy();
    assert.deepEqual([passing(tasks), passing(volumes)], [[ANN], []]);
    parents.vacate(second);
    await parents.destroy();
    assert.deepEqual(passing(tasks), []);
  });

  it('admit a running executor to the volume of a later task', async () => {
    const parents = recovered(true);
    const executor = await start(parents, ANN, { executor: {} });
    used = [tasks, volumes];
    parents.update(executor);
    assert.deepEqual([passing(tasks), passing(volumes)], [[ANN], [ANN]]);
    parents.vacate(executor);
    await parents.destroy();
    assert.deepEqual([passing(tasks), passing(volumes)], [[], []]);
  });

  it('are open on an agent that cannot run images, until it starts its first', async () => {
    const parents = recovered(false);
    await start(parents, ANN);
    assert.deepEqual(passing(tasks), [ANN, BOB]);
    await start(parents, 0, { task: IMAGE });
    assert.deepEqual([passing(tasks), passing(volumes)], [[ANN], []]);
  });
});
