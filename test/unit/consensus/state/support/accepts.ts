import type { ExecutorId, TaskId } from '../../../../../lib/base/primitives/index.js';
import {
  parseMesosResources,
  parseResources,
  type ResourceConversion,
  type MesosResource,
} from '../../../../../lib/base/resources/index.js';
import type {
  Accept,
  AcceptExecutor,
  AcceptTask,
  ConvertOperation,
} from '../../../../../lib/consensus/state/index.js';
import { A1, F1, bytes, uuid } from './driver.js';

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

/** Returns the resources with a dynamic reservation for each of `roles`, each refining the one before. */
export function reserved(text: string, ...roles: readonly string[]): MesosResource[] {
  const reservations = roles.map((role) => ({ type: 'DYNAMIC', role }) as const);
  return parseMesosResources(text).map((resource) => ({ ...resource, reservations }));
}

export function volume(
  id: string,
  megabytes: number,
  role: string = 'batch',
  more: Partial<MesosResource> = {},
): MesosResource {
  const disk = { persistence: { id }, volume: { container_path: 'data', mode: 'RW' } } as const;
  return { ...reserved(`disk:${megabytes}`, role)[0]!, disk, ...more };
}

export function operation(
  conversion: ResourceConversion,
  operationId: string | null = null,
): ConvertOperation {
  const feedback = operationId === null ? null : { operationId, uuid: uuid(5), spec: bytes('operation') };
  return { type: 'convert', ...conversion, reserves: false, feedback };
}
