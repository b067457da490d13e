import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { EXAMPLES, GangSite, until } from './site.js';

describe('a PyTorch training over 2 ranks', () => {
  const site = GangSite.forSuite();
  let run: number;

  /** Applies and runs the training job. Each rank takes 3 of an agent's 4 CPUs, so each agent gets one rank. */
  async function start(steps: number): Promise<void> {
    const variables = {
      cpus: 3,
      steps,
      python: process.env['PYTHON'],
      checkpoints: `${site.dir}/checkpoints`,
    };
    const flags = Object.entries(variables).map(([name, value]) => `--var ${name}=${value}`);
    await site.cli(`apply -f ${EXAMPLES}/train.yaml ${flags.join(' ')}`);
    run = await site.operator.jobs.run('train');
  }

  /** Returns the job's progress, from what the current attempt has printed so far. */
  async function progress() {
    const { jobs } = site.operator;
    const { state, retries, gang } = await jobs.getRun('train', run);
    assert.notEqual(state, 'failed');
    const ranks = gang?.ranks ?? [];
    const outputs = await Promise.all(ranks.map((rank) => text(jobs.taskFiles(rank).logs()).catch(() => '')));
    const saved = [...(outputs[0] ?? '').matchAll(/^saved step (\d+),/gm)].at(-1)?.[1];
    return {
      retries,
      outputs,
      tasks: ranks.map(({ taskId }) => taskId),
      starts: outputs.flatMap((one) =>
        [...one.matchAll(/^starting after step (\d+) on (\w+)$/gm)].map(([, step, host]) => ({
          step: Number(step),
          host,
        })),
      ),
      saved: Number(saved ?? 0),
    };
  }

  function savedAfter(step: number, retries: number): ReturnType<typeof progress> {
    return until(`a checkpoint after step ${step}`, async () => {
      const now = await progress();
      return now.retries >= retries && now.starts.length === 2 && now.saved > step && now;
    });
  }

  it('resumes from its checkpoint after a worker is killed', async () => {
    await start(1_000_000);
    const before = await savedAfter(0, 0);
    assert.deepEqual(before.starts.map(({ step, host }) => `${step} ${host}`).toSorted(), [
      '0 host1',
      '0 host2',
    ]);
    await site.killTask(before.tasks[1]!);
    await until('all ranks are replaced', async () => {
      const { tasks } = await progress();
      return tasks.length === 2 && tasks.every((one) => !before.tasks.includes(one));
    });
    const { retries, starts } = await savedAfter(before.saved, 1);
    assert.equal(retries, 1);
    assert.ok(starts[0]!.step >= before.saved, `it resumed after step ${starts[0]!.step}`);
    assert.equal(starts[1]!.step, starts[0]!.step);
  });

  it('goes on through a leader kill, in the same processes', async () => {
    const before = await progress();
    await site.killLeader();
    const after = await savedAfter((await savedAfter(0, 1)).saved + 100, 1);
    assert.deepEqual([after.retries, after.tasks, after.starts], [1, before.tasks, before.starts]);
  });

  it('finishes in a later run, with the right weights on both ranks', async () => {
    const { jobs } = site.operator;
    const { saved } = await progress();
    await site.cli('jobs stop train');
    await jobs.wait('train', run);
    await start(saved + 100);
    assert.equal((await jobs.wait('train', run)).state, 'succeeded');
    const { outputs, starts } = await progress();
    assert.ok(starts[0]!.step >= saved);
    assert.deepEqual(
      outputs.map((one) => one.trim().split('\n').at(-1)),
      ['weights 2.000 -3.000', 'weights 2.000 -3.000'],
    );
  });
});
