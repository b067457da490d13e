import { ORCHESTRATOR_ID } from '../../../base/primitives/index.js';
import { ownerName } from '../../../protocol/wire/index.js';
import type { Container } from '../../tasks/isolation/types.js';
import type { TaskNameIdentity, LocalTask } from './view.js';

/**
 * Returns a container's role and service name. Only the orchestrator's task info is trusted: another framework's task
 * has no name, and only the role that the masters sent.
 */
export function taskNameIdentity(container: Container): TaskNameIdentity {
  if (container.frameworkId !== ORCHESTRATOR_ID) return { role: container.role ?? '', name: '' };
  const info = container.task ?? container.executor;
  const role = container.role ?? info?.resources?.[0]?.allocation_info?.role ?? '';
  return { role, name: ownerName(container.launch) };
}

export function localTask(container: Container, address: string): LocalTask {
  const isInternal = container.launch.network?.internal === true;
  const mpi = container.launch.barrier?.mpi === true;
  return {
    id: container.executorId,
    address,
    ...taskNameIdentity(container),
    ...(isInternal && { isInternal }),
    ...(mpi && { mpi }),
  };
}
