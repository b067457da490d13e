import assert from 'node:assert/strict';
import { UNRESTRICTED } from '../../../../../lib/protocol/auth/index.js';
import { startRun } from '../../../../../lib/platform/orchestrator/jobs/commands.js';
import type { JobInput } from '../../../../../lib/workloads/spec/index.js';
import type { mesos } from '../../../../../lib/protocol/wire/index.js';
import { GangRig } from './gang-rig.js';

/** Its tasks stay in staging until the test says which build their agents got. */
class PullRig extends GangRig {
  private seen = 0;

  get commits(): number {
    return this.revision;
  }

  /** The images of the launches since the last call. A `!` marks one for which the agent must ask the registry. */
  images(): string[] {
    const images = this.launches
      .slice(this.seen)
      .map(({ container }) => container!.docker!)
      .map(({ image, force_pull_image: force }) => (force ? `${image}!` : image));
    this.seen = this.launches.length;
    return images;
  }

  /** The agents of the staging tasks get these builds, in order. The last build is for all remaining tasks. */
  pull(...builds: string[]): void {
    for (const [i, { id }] of this.staging().entries()) {
      const isHeld = this.run().gang !== undefined;
      this.report(id, {
        imageDigest: builds[i] ?? builds.at(-1)!,
        ...(isHeld ? { state: 'TASK_STARTING', prepared: { sequence: 1 } } : { state: 'TASK_RUNNING' }),
      });
    }
    this.settle();
  }

  failPulls(tasks = this.staging()): void {
    for (const { id } of tasks)
      this.report(id, { state: 'TASK_FAILED', terminal: true, message: 'cannot pull app:1: not found' });
    this.settle();
  }

  /** Rewrites the tasks' records as release 0.6.0 writes them. */
  forgetImages(): void {
    const records = this.world.parts('job/g', 'task/');
    this.commit(records.map(({ key, value }) => ({ key, value: { ...value, image: undefined } })));
  }

  staging(): ReturnType<GangRig['live']> {
    return this.live().filter(({ state }) => state === 'TASK_STAGING');
  }

  protected override launch(task: mesos.TaskInfo): void {
    super.launch(task);
    this.report(task.task_id.value, { state: 'TASK_STAGING' });
  }
}

describe("the tag of a job's image", () => {
  let rig: PullRig;
  beforeEach(() => void (rig = new PullRig()));

  const apply = (more: Partial<JobInput> = {}): void =>
    rig.apply({ name: 'g', image: 'app:1', manual: true, retryDelay: 0, ...more });
  const start = (): void => void rig.change('g', (draft) => startRun(draft, '', UNRESTRICTED));
  /** Completes a run in which the agents get this build, and returns the images of its launches. */
  const runWith = (build: string): string[] => {
    start();
    while (rig.staging().length > 0) rig.pull(build);
    rig.finish();
    assert.deepEqual([rig.run().state, rig.run().pinned_images.length], ['succeeded', 1]);
    return rig.images();
  };

  for (const [pull, first] of [
    ['missing', 'app:1'],
    ['always', 'app:1!'],
  ] as const) {
    it(`with pull: ${pull} is resolved by one task, whose build the run's other tasks get`, () => {
      apply({ count: 3, pull });
      start();
      assert.deepEqual(rig.images(), [first]);
      rig.pull('A');
      assert.deepEqual(rig.images(), ['app:1@A', 'app:1@A']);
      assert.deepEqual(rig.run().pinned_images, ['app:1@A']);
    });

    it(`with pull: ${pull} keeps its build for a retry, although the last update has no digest`, () => {
      apply({ retries: 1, pull });
      start();
      rig.pull('A');
      rig.report(rig.live()[0]!.id, null);
      rig.settle();
      assert.deepEqual(rig.images(), [first, 'app:1@A']);
    });

    it(`with pull: ${pull} starts no rank until all have one build, and that uses no retry`, () => {
      apply({ count: 3, gang: true, pull });
      start();
      assert.deepEqual(rig.images(), [first, first, first]);
      rig.pull('A', 'A', 'B');
      assert.deepEqual(rig.released, []);
      assert.equal(rig.run().gang!.message, 'its ranks got different builds of the image');
      rig.obeyKills();
      assert.deepEqual(rig.images(), ['app:1@A', 'app:1@A', 'app:1@A']);
      rig.pull('A');
      assert.deepEqual([rig.released.length, rig.run().retries, rig.run().gang!.attempt], [3, 0, 1]);
    });
  }

  it('is pinned by a task that ends before a step has seen it run', () => {
    apply({ count: 2 });
    start();
    rig.report(rig.live()[0]!.id, { imageDigest: 'A' });
    rig.finish();
    assert.deepEqual(rig.images(), ['app:1', 'app:1@A']);
  });

  it('is pinned by a task that a leader of release 0.6.0 launched', () => {
    apply({ count: 2, parallelism: 1 });
    start();
    rig.forgetImages();
    rig.pull('A');
    rig.finish();
    assert.deepEqual(rig.images(), ['app:1', 'app:1@A']);
  });

  it('is resolved by the next task only once an unreachable first task is given up', () => {
    apply({ count: 3, lostAfter: 60 });
    start();
    rig.report(rig.live()[0]!.id, { state: 'TASK_UNREACHABLE' });
    rig.settle();
    rig.pass(59);
    assert.deepEqual(rig.images(), ['app:1']);
    rig.pass(1);
    assert.deepEqual(rig.images(), ['app:1']);
  });

  it('holds back no task if the agent knows no digest, or the spec names one', () => {
    apply({ count: 3 });
    start();
    rig.report(rig.live()[0]!.id, { state: 'TASK_RUNNING' });
    rig.settle();
    assert.equal(rig.images().length, 3);
    rig.apply({ name: 'other', image: `app@sha256:${'0'.repeat(64)}`, count: 3 });
    assert.equal(rig.images().length, 3);
  });

  it('does not give the digest of the old tag to a retry with a new tag', () => {
    apply({ retries: 1 });
    start();
    apply({ retries: 1, image: 'app:2' });
    rig.pull('A');
    rig.finish(1);
    assert.deepEqual(rig.images(), ['app:1', 'app:2']);
  });

  it('costs a run of one task no commit', () => {
    const commitsWith = (image: string): number => {
      rig = new PullRig();
      apply({ image });
      start();
      rig.pull('A');
      rig.finish();
      return rig.commits;
    };
    assert.equal(commitsWith(`app@sha256:${'0'.repeat(64)}`), commitsWith('app:1'));
    assert.deepEqual(rig.run().pinned_images, ['app:1@A']);
  });

  it("keeps the last run's build for all tasks of later runs at once, and says so", () => {
    apply({ history: 1 });
    runWith('A');
    apply({ history: 1, count: 2 });
    start();
    assert.deepEqual(rig.images(), ['app:1@A', 'app:1@A']);
    assert.match(rig.status('g').explanation.at(-1)!, /keep the build app:1@A until you set `pull: always`/);
  });

  it('gives its build to a queued run that starts in the step in which the first run ends', () => {
    apply();
    start();
    rig.pull('A');
    rig.end(rig.live()[0]!, 0);
    start();
    assert.deepEqual(rig.images(), ['app:1', 'app:1@A']);
  });

  it('is resolved for each run with pull: always, and keeps the newest build without it', () => {
    apply({ pull: 'always' });
    assert.deepEqual([runWith('A'), runWith('B')], [['app:1!'], ['app:1!']]);
    apply();
    assert.deepEqual(runWith('B'), ['app:1@B']);
  });

  it('keeps the build of the later of two overlapping runs', () => {
    apply({ overlap: 'allow' });
    start();
    start();
    assert.deepEqual(rig.images(), ['app:1', 'app:1!']);
    rig.report(rig.live()[1]!.id, { state: 'TASK_RUNNING', imageDigest: 'B' });
    rig.settle();
    rig.pull('A');
    start();
    assert.deepEqual(rig.images(), ['app:1@B']);
  });

  it("is not taken from an agent's cache if the build of earlier runs is unknown, as after an upgrade", () => {
    apply();
    start();
    rig.finish();
    assert.deepEqual(runWith('B'), ['app:1', 'app:1!']);
    assert.deepEqual(runWith('B'), ['app:1@B']);
  });

  it("is taken from an agent's cache while the registry is down, and resolved once it is back", () => {
    apply();
    start();
    rig.finish();
    start();
    rig.failPulls();
    rig.pull('A');
    rig.finish();
    assert.deepEqual([rig.run().state, rig.images()], ['succeeded', ['app:1', 'app:1!', 'app:1']]);
    assert.deepEqual(runWith('B'), ['app:1!']);
  });

  for (const [kind, more, repeats] of [
    ['a single task', {}, ['app:1!']],
    ['an array', { count: 2 }, ['app:1!', 'app:1@B']],
    ['a gang', { count: 2, gang: true }, ['app:1!', 'app:1!']],
  ] as const) {
    it(`is resolved again for ${kind}, without a retry, if the registry has deleted the job's build`, () => {
      apply(more);
      runWith('A');
      start();
      rig.images();
      rig.failPulls();
      while (rig.staging().length > 0) rig.pull('B');
      rig.finish();
      assert.deepEqual([rig.run().state, rig.run().retries, rig.images()], ['succeeded', 0, repeats]);
      assert.equal(runWith('B')[0], 'app:1@B');
    });
  }

  it('stays on a deleted build that one task has got, and is resolved again by the next run', () => {
    apply({ count: 2 });
    runWith('A');
    start();
    rig.failPulls(rig.staging().slice(1));
    assert.deepEqual(rig.images(), ['app:1@A', 'app:1@A']);
    rig.pull('A');
    assert.deepEqual(rig.images(), ['app:1@A']);
    rig.pull('A');
    rig.finish();
    assert.deepEqual(runWith('B'), ['app:1!', 'app:1@B']);
  });

  it("fails a run that can pull neither build, and never goes back to an agent's cache", () => {
    apply();
    runWith('A');
    for (const expected of [
      ['app:1@A', 'app:1!'],
      ['app:1!', 'app:1@A'],
    ]) {
      start();
      rig.failPulls();
      rig.failPulls();
      assert.deepEqual([rig.run().state, rig.images()], ['failed', expected]);
    }
  });
});
