import {
  below,
  between,
  chance,
  pick,
  type ExecutorId,
  type SeededRandom,
} from '../../../../../lib/base/primitives/index.js';
import {
  add,
  createVolumes,
  destroyVolumes,
  isDynamicallyReserved,
  parseResources,
  remaining,
  reserve,
  toMesos,
  unreserve,
  volumeId,
  scalars,
} from '../../../../../lib/base/resources/index.js';
import {
  type Accept,
  type StateMachine,
  type PlainCommand,
  type TaskLaunch,
} from '../../../../../lib/consensus/state/index.js';
import { resourcesOfAmounts } from '../../../../../lib/consensus/state/compat/scalar-amounts.js';
import { operation, reserved, volume } from './accepts.js';
import { bytes } from './driver.js';

/** Converts about half of the drawn commands to their successors at later command levels, so that old and new ones mix. */
export function newerCommand(
  random: SeededRandom,
  stateMachine: StateMachine,
  command: PlainCommand,
): PlainCommand {
  if (chance(random, 0.5)) return command;
  switch (command.kind) {
    case 'agent-register':
    case 'agent-reregister': {
      if (command.commandVersion === 2) return command;
      const resources = add(resourcesOfAmounts(command.resources), parseResources('disk:100;ports:[1-30]'));
      return { ...command, commandVersion: 2, resources, protocol: 1 };
    }
    case 'framework-subscribe': {
      const { connection: _, ...facts } = command;
      const known = stateMachine.frameworks.get(command.frameworkId) !== null;
      if (known && chance(random, 0.3)) return { ...facts, kind: 'framework-update' };
      const constraints = facts.name.length % 2 === 0 ? { constraints: Uint8Array.of(10, 0) } : {};
      const streamId = chance(random, 0.7) ? 'stream' : '';
      if (chance(random, 0.5)) return { ...command, ...constraints, commandVersion: 2, streamId };
      const instance = chance(random, 0.2) ? 0 : below(random, stateMachine.revision + 10);
      return { ...command, ...constraints, commandVersion: 3, streamId, instance };
    }
    case 'framework-disconnect':
      return { ...command, commandVersion: 2, graceMs: 90_000 };
    case 'task-launch':
      return chance(random, 0.2)
        ? conversion(random, stateMachine, command)
        : acceptOf(random, stateMachine, command);
    case 'agent-disconnect':
      return {
        kind: 'agent-mode',
        agentId: command.agentId,
        mode: chance(random, 0.7)
          ? { kind: 'active' }
          : { kind: 'draining', deadlineMs: 5, maxGraceMs: 0, markGone: false },
      };
    case 'checkpoint':
      return {
        kind: 'records-write',
        term: 0,
        writes: [
          {
            namespace: 'n',
            key: `k${below(random, 4)}`,
            expectedVersion: -1,
            value: chance(random, 0.7) ? bytes('v') : null,
          },
        ],
      };
    case 'task-kill':
      return executorCommand(random, stateMachine) ?? command;
    case 'task-update': {
      const launched = stateMachine.tasks.get(command.frameworkId, command.taskId)?.launchedRevision ?? 0;
      return { ...command, commandVersion: 2, launchRevision: launched + (chance(random, 0.05) ? 1 : 0) };
    }
    default:
      return command;
  }
}

function acceptOf(
  random: SeededRandom,
  stateMachine: StateMachine,
  { tasks, ...launch }: TaskLaunch,
): Accept {
  const { agentId, frameworkId } = launch;
  const agent = stateMachine.agents.get(agentId);
  const newer = agent?.protocol === 1;
  const completed = stateMachine.tasks.completedOf(frameworkId);
  const port = (): string => (newer && chance(random, 0.5) ? `ports:[${between(random, 1, 30)}]` : '');
  const executor = {
    executorId: `e${below(random, 3)}` as ExecutorId,
    resources: scalars({ mem: 32 }),
    spec: bytes('e'),
  };
  return {
    ...launch,
    kind: 'accept',
    subscription: stateMachine.frameworks.get(frameworkId)?.subscription ?? 0,
    // Sometimes offer more than is free, because apply must not rely on the offers.
    offered: remaining(
      agent?.resources ?? [],
      chance(random, 0.9) ? stateMachine.agents.allocated(agentId) : [],
    ),
    rules: chance(random, 0.7) ? 'mesos' : 'whole',
    operations: tasks.map((task) => ({
      type: 'launch',
      tasks: [
        {
          ...task,
          taskId: completed.length > 0 && chance(random, 0.2) ? pick(random, completed).taskId : task.taskId,
          agentId,
          resources: add(resourcesOfAmounts(task.resources), parseResources(port())),
          protocol: 0,
          executor: newer && chance(random, 0.4) ? executor : null,
        },
      ],
    })),
  };
}

function conversion(random: SeededRandom, stateMachine: StateMachine, launch: TaskLaunch): PlainCommand {
  const made = (stateMachine.agents.get(launch.agentId)?.resources ?? []).filter(isDynamicallyReserved);
  const one = made.length > 0 && chance(random, 0.3) ? pick(random, made) : null;
  const undone = one && (volumeId(one) === null ? unreserve : destroyVolumes)(toMesos([one]));
  const conversions = undone
    ? [undone]
    : [reserve(reserved(`cpus:0.1;disk:20`, 'batch')), createVolumes([volume(`v${below(random, 3)}`, 10)])];
  if (chance(random, 0.5)) return { kind: 'agent-convert', agentId: launch.agentId, conversions };
  const operations = conversions.map((each) => operation(each, `op${below(random, 50)}`));
  return { ...acceptOf(random, stateMachine, launch), operations };
}

function executorCommand(random: SeededRandom, stateMachine: StateMachine): PlainCommand | null {
  const executors = stateMachine.agents
    .list()
    .flatMap(({ agentId }) => stateMachine.executors.ofAgent(agentId));
  if (executors.length === 0) return null;
  const { agentId, frameworkId, executorId, launchedRevision } = pick(random, executors);
  const name = { agentId, frameworkId, executorId };
  if (chance(random, 0.3)) return { kind: 'executor-shutdown', ...name };
  const attachment = stateMachine.agents.get(agentId)?.attachment ?? 0;
  const seed = Uint8Array.from({ length: 16 }, () => below(random, 256));
  return { kind: 'executor-exit', ...name, attachment, launchedRevision, waitStatus: 0, seed };
}
