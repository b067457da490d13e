import type { ExecutorId, TaskId } from '../../../lib/base/index.js';
import { parseResources } from '../../../lib/resources/index.js';
import type { Accept, AcceptExecutor, AcceptTask } from '../../../lib/state/index.js';
import { A1, F1, bytes } from './driver.js';

export const ALL_RESOURCES = parseResources('cpus:4;mem:4096;ports:[1-10]');

export function executor(
  id: string,
  resources: string = 'mem:32',
  spec: string = 'executor',
): AcceptExecutor {
  return { executorId: id as ExecutorId, resources: parseResources(resources), spec: bytes(spec) };
}

export function acceptTask(
  id: string,
  resources: string = 'cpus:1',
  runBy: AcceptExecutor | null = null,
): AcceptTask {
  return {
    taskId: id as TaskId,
    agentId: A1,
    name: id,
    resources: parseResources(resources),
    spec: bytes(id),
    killGraceMs: 3000,
    protocol: 0,
    executor: runBy,
  };
}

export function accept(tasks: readonly AcceptTask[], over: Partial<Accept> = {}): Accept {
  return {
    kind: 'accept',
    frameworkId: F1,
    agentId: A1,
    role: 'batch',
    term: 1,
    subscription: 1,
    offered: ALL_RESOURCES,
    rules: 'mesos',
    operations: [{ type: 'launch', tasks }],
    ...over,
  };
}
