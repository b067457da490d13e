import { ORCHESTRATOR_ID } from '../../../base/primitives/index.js';
import { ownerName } from '../../../protocol/wire/index.js';
import type { Container } from '../../tasks/isolation/types.js';
import type { TaskNameIdentity, LocalTask } from './view.js';

/** Only the orchestrator is believed. The role of another framework's task is empty unless the masters have told it. */
export function identityOf(container: Container): TaskNameIdentity {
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
    ...identityOf(container),
    ...(isInternal && { isInternal }),
    ...(mpi && { mpi }),
  };
}
