import assert from 'node:assert/strict';
import type { TaskId } from '../../../../../lib/base/primitives/index.js';
import { latestStatus } from '../../../../../lib/cluster/master/operator/task-messages.js';
import {
  emptyLaunch,
  findTaskWork,
  mesosCodecs,
  readStatusDetails,
  withAuthorizedLaunch,
  withStatusDetails,
  withTaskLaunch,
  type api,
  type mesos,
} from '../../../../../lib/protocol/wire/index.js';
import { Team, addAgent } from '../allocator/teams.js';
import { World, acceptedAt, taskInfo } from '../world.js';
import { AgentWorld } from './agent-world.js';

const WORK: api.TaskLaunchWork = { inputs: {}, outputs: ['model.bin'], team: 'shop' };
const { taskInfo: infoCodec, taskStatus } = mesosCodecs;

function storedWork(change: (info: mesos.TaskInfo) => mesos.TaskInfo): api.TaskLaunchWork | null {
  const world = new World();
  addAgent(world, 'a', 'cpus:1;mem:64');
  const team = new Team(world, 'f', 'web');
  const info = withTaskLaunch(taskInfo('t', 'a', 1, 32), { ...emptyLaunch(), work: WORK });
  acceptedAt(team.scheduler.accept(team.offers()[0]!, [change(info)], 0));
  return findTaskWork(world.stateMachine.tasks.get(team.id, 't' as TaskId)!.spec);
}

function statusWith(produced: Partial<api.TaskProducts>): mesos.TaskStatus {
  const status = { task_id: { value: 't' }, state: 'TASK_FINISHED' } as const;
  const details = { unkept_volumes: [], produced: { stderr: Buffer.alloc(0), outputs: {}, ...produced } };
  return withStatusDetails('F1', status, details);
}

describe("a task's work", () => {
  it('counts if the masters added it in their own process', () => {
    assert.deepEqual(
      storedWork((info) => info),
      WORK,
    );
  });

  it('does not count if a framework sent its bytes', () => {
    assert.equal(
      storedWork((info) => infoCodec.decode(infoCodec.encode(info))),
      null,
    );
  });

  it('does not count if a framework sent a trailer too', () => {
    const grant = { root: false, privileged: false };
    const trailer = { user: '', privileged: false, grant, scheduled: true } as const;
    assert.equal(
      storedWork((info) => infoCodec.decode(withAuthorizedLaunch(infoCodec.encode(info), trailer))),
      null,
    );
  });
});

describe("a task's products", () => {
  it('stay in a status with 100 outputs of the longest paths', () => {
    const file = { sha256: 'a'.repeat(64), size: 2 ** 30, directory: false, executable: false };
    const paths = Array.from({ length: 100 }, (_, i) => String(i).padEnd(255, 'x'));
    const outputs = Object.fromEntries(paths.map((path) => [path, file]));
    const status = taskStatus.decode(taskStatus.encode(statusWith({ outputs })));
    assert.deepEqual(readStatusDetails(status).produced?.outputs, outputs);
  });

  it('are in the pending update, and not in what operators read', () => {
    const world = new AgentWorld();
    const agent = world.join();
    const { frameworkId } = world.launch(agent.id, 't');
    const taskId = 't' as TaskId;
    const value = Buffer.from('private value');
    const status = {
      ...statusWith({ value }),
      source: 'SOURCE_EXECUTOR',
      uuid: world.uuid(),
      timestamp: 1,
    } as const;
    const launchRevision = world.task(frameworkId, 't').launchedRevision;
    agent.send({ kind: 'update', frameworkId, taskId, sequence: 1, status, exit: null, launchRevision });
    world.settle();
    const [pending] = world.stateMachine.tasks.updates(frameworkId, taskId);
    assert.deepEqual(readStatusDetails(taskStatus.decode(pending!.status)).produced?.value, value);
    const shown = latestStatus(world.task(frameworkId, 't'));
    assert.equal(shown.state, 'TASK_FINISHED');
    assert.ok(!taskStatus.encode(shown).includes(value));
  });
});
