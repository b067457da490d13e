import assert from 'node:assert/strict';
import type { FrameworkId } from '../../../../../lib/base/primitives/index.js';
import { acceptTaskOf } from '../../../../../lib/cluster/master/scheduler/task-specs.js';
import { parseResources, shortages, toMesos } from '../../../../../lib/base/resources/index.js';
import type { mesos } from '../../../../../lib/protocol/wire/index.js';

const TASK = {
  name: 't',
  task_id: { value: 't' },
  agent_id: { value: 'a' },
  resources: toMesos(parseResources('cpus:1')),
  command: { value: 'true' },
};

const accept = (more: Partial<mesos.TaskInfo>) => acceptTaskOf({ ...TASK, ...more }, 'f' as FrameworkId);
const rlimits = (...all: mesos.RLimitInfoRLimit[]): Partial<mesos.TaskInfo> => ({
  container: { type: 'MESOS', rlimit_info: { rlimits: all } },
});

describe('the limits of a task', () => {
  it('may be infinite, very short, or without values', () => {
    const tasks = [
      {},
      { limits: { cpus: { value: Infinity } } },
      { max_completion_time: { nanoseconds: '1' } },
    ];
    for (const more of [...tasks, rlimits({ type: 'RLMT_CORE' })]) assert.doesNotThrow(() => accept(more));
  });

  it('are refused with the field that is wrong', () => {
    const cases: [Partial<mesos.TaskInfo>, RegExp][] = [
      [{ limits: { disk: { value: 1 } } }, /only cpus and mem/],
      [{ limits: { mem: { value: 64 } } }, /resources must have mem/],
      [{ limits: { cpus: { value: 0.5 } } }, /limits.cpus is 0.5/],
      [{ limits: { cpus: { value: NaN } } }, /limits.cpus is NaN/],
      [{ max_completion_time: { nanoseconds: '-1000000000' } }, /max_completion_time/],
      [rlimits({}), /rlimits\[0\] needs a type/],
      [rlimits({ type: 'RLMT_CORE', soft: '1' }), /both soft and hard/],
      [rlimits({ type: 'RLMT_CORE', soft: '2', hard: '1' }), /soft is 2/],
      [rlimits({ type: 'RLMT_CORE' }, { type: 'RLMT_CORE' }), /second time/],
    ];
    for (const [more, message] of cases)
      assert.throws(() => accept(more), { code: 'INVALID_ARGUMENT', message });
  });
});

it('a shortage names each amount and port that tasks hold and their agent no longer offers', () => {
  const held = parseResources('cpus:3;mem:10;ports:[80-82]');
  assert.deepEqual(shortages(held, parseResources('cpus:1;mem:10;ports:[80-81]')), [
    'tasks hold cpus that the agent no longer offers: 2',
    'tasks hold ports that the agent no longer offers: [82-82]',
  ]);
});
