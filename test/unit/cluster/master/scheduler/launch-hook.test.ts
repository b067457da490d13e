import assert from 'node:assert/strict';
import type { TaskId } from '../../../../../lib/base/primitives/index.js';
import {
  mesosCodecs,
  type LaunchAdditions,
  type LaunchHook,
  type mesos,
} from '../../../../../lib/protocol/wire/index.js';
import { quiet } from '../../../../support/quiet.js';
import { Team, addAgent } from '../allocator/teams.js';
import { World, acceptedAt, taskInfo } from '../world.js';

const OWN = {
  labels: {
    labels: [
      { key: 'owner', value: 'me' },
      { key: 'tier', value: 'gold' },
    ],
  },
  command: {
    value: 'true',
    environment: {
      variables: [
        { name: 'A', value: 'own' },
        { name: 'B', value: 'own' },
      ],
    },
  },
};

/** Launches one task. Returns what the state keeps of it, and the causes that were logged. */
function launch(decorate: LaunchHook['decorate']): { task: Partial<mesos.TaskInfo>; warnings: unknown[] } {
  const warnings: unknown[] = [];
  const logger = { ...quiet, warn: (fields: object) => void warnings.push((fields as { why?: string }).why) };
  const world = new World({ logger, launchHook: { decorate } });
  addAgent(world, 'a', 'cpus:1;mem:64');
  const team = new Team(world, 'f', 'web');
  acceptedAt(
    team.scheduler.accept(team.offers()[0]!, [{ ...taskInfo('t', 'a', 1, 32), ...structuredClone(OWN) }], 0),
  );
  const { spec } = world.group.member(1).stateMachine.tasks.get(team.id, 't' as TaskId)!;
  const { labels, command } = mesosCodecs.taskInfo.decode(spec);
  return { task: { labels: labels!, command: command! }, warnings };
}

describe('a launch hook', () => {
  it('adds labels and variables, and replaces those of the same name', () => {
    const { task } = launch(({ frameworkName }) => ({
      labels: { owner: frameworkName },
      environment: { A: 'hook' },
    }));
    assert.deepEqual(task.labels?.labels, [
      { key: 'tier', value: 'gold' },
      { key: 'owner', value: 'f' },
    ]);
    assert.deepEqual(task.command?.environment?.variables, [
      { name: 'B', value: 'own' },
      { name: 'A', value: 'hook' },
    ]);
  });

  it('leaves the task as it was when it changes its argument and throws', () => {
    const result = launch(({ task }) => {
      Object.assign(task.command!, { value: 'false' });
      throw new Error('no directory service');
    });
    assert.deepEqual(result, { task: OWN, warnings: ['no directory service'] });
  });

  for (const [additions, warning] of [
    [{ labels: { n: 1 } }, 'labels must be an object whose values are strings'],
    [{ environment: ['A=1'] }, 'environment must be an object whose values are strings'],
    [{ environment: { 'A=B': '1' } }, '"A=B" is not a valid environment variable'],
  ] as const) {
    it(`is ignored with a warning when it returns ${JSON.stringify(additions)}`, () => {
      assert.deepEqual(
        launch(() => additions as unknown as LaunchAdditions),
        { task: OWN, warnings: [warning] },
      );
    });
  }
});
