import type { TaskView, StateMachine } from '../../../consensus/state/index.js';
import { mesosCodecs } from '../../../protocol/wire/index.js';
import { frameworkInfoOf } from '../mesos/index.js';
import type { AgentStream } from './stream.js';
import { borrowedUses, volumeUses } from './volumes.js';

/** Sends a task's launch to its agent, with the details of its framework, executor and volumes that the agent needs. */
export function sendLaunch(
  stateMachine: StateMachine,
  stream: AgentStream,
  { frameworkId, agentId, executorId, spec, launchedRevision, resources, group, role }: TaskView,
): void {
  const { agents, frameworks, executors } = stateMachine;
  const framework = frameworks.get(frameworkId);
  const executor = executorId === null ? null : executors.get({ agentId, frameworkId, executorId });
  const task = mesosCodecs.taskInfo.decode(spec);
  const agent = agents.get(agentId);
  stream.write({
    kind: 'launch',
    frameworkId,
    task,
    revision: launchedRevision,
    frameworkUser: framework?.user ?? '',
    framework: framework && frameworkInfoOf(framework),
    volumes: [...volumeUses(agent, resources), ...borrowedUses(agent, { frameworkId, role }, task)],
    executorVolumes: [
      ...volumeUses(agent, executor?.resources ?? []),
      ...borrowedUses(agent, { frameworkId, role }, task.executor),
    ],
    // Only HTTP frameworks, which have a stream id, get TASK_STARTING. Existing gRPC frameworks have never been sent
    // that state.
    reportStarting: framework !== null && framework.streamId !== '',
    executorRevision: executor?.launchedRevision ?? 0,
    group: group ?? '',
    role,
  });
}
