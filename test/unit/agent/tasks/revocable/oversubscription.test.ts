import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Container } from '../../../../../lib/agent/tasks/isolation/types.js';
import type { AgentMessage } from '../../../../../lib/agent/common/link.js';
import type { Quantities } from '../../../../../lib/agent/tasks/revocable/estimator.js';
import { Oversubscription } from '../../../../../lib/agent/tasks/revocable/oversubscription.js';
import type { FrameworkId, TaskId } from '../../../../../lib/base/primitives/index.js';
import {
  formatResources,
  fromMesos,
  parseMesosResources,
  scalars,
} from '../../../../../lib/base/resources/index.js';
import { emptyLaunch } from '../../../../../lib/protocol/wire/index.js';
import { quiet } from '../../../../support/quiet.js';
import { VirtualTime } from '../../../../support/virtual-time.js';

/** Its id is its place in the order of launches. */
function container(id: string, revocable: string): Container {
  const name = { frameworkId: 'F1' as FrameworkId, taskId: id as TaskId };
  const task = { resources: parseMesosResources(revocable).map((one) => ({ ...one, revocable: {} })) };
  return {
    id,
    name,
    frameworkId: name.frameworkId,
    executorId: id,
    sandbox: '',
    launch: emptyLaunch(),
    pid: 1,
    tasks: () => [task],
  };
}

/** Gives the estimates one after the other, and returns what was evicted and reported. */
async function play(
  containers: Container[],
  estimates: Quantities[],
): Promise<{ evicted: string[]; reported: string[] }> {
  const time = new VirtualTime();
  const evicted: string[] = [];
  const sent: AgentMessage[] = [];
  const subject = new Oversubscription({
    estimator: { estimate: () => estimates.shift()! },
    intervalMs: 1000,
    resources: scalars({ cpus: 4 }),
    containers: { running: () => containers, usage: () => ({ timestamp: 0 }) },
    revisionOf: ({ id }) => Number(id),
    kill: ({ id }) => evicted.push(id),
    timers: time,
    logger: quiet,
  });
  subject.connected((message) => sent.push(message));
  subject.start();
  await nextTurn();
  while (estimates.length > 0) {
    time.advance(1000);
    await nextTurn();
  }
  subject.close();
  const reported = sent.map((one) =>
    one.kind === 'estimate' ? formatResources(fromMesos(one.resources)) : '',
  );
  return { evicted, reported };
}

describe('an estimate of revocable resources', () => {
  it('evicts the newest containers that hold what is short, each once, until the rest fits', async () => {
    const containers = [
      container('3', 'cpus:1'),
      container('1', 'cpus:1'),
      container('4', 'mem:64'),
      container('2', 'cpus:1'),
    ];
    const low = { cpus: 1.5, mem: 64 };
    const { evicted } = await play(containers, [{ cpus: 3, mem: 64 }, low, low]);
    assert.deepEqual(evicted, ['3', '2']);
  });

  it('is ignored if it is not a valid amount', async () => {
    const outcome = await play(
      [container('1', 'cpus:1')],
      [{ cpus: 1 }, { cpus: Number.NaN }, { cpus: -1 }, { cpus: 2 }],
    );
    assert.deepEqual(outcome, { evicted: [], reported: ['cpus{revocable}:1', 'cpus{revocable}:2'] });
  });
});
