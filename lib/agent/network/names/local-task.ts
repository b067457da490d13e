import { ORCHESTRATOR_ID } from '../../../base/index.js';
import { JOB_LABEL, SERVICE_LABEL } from '../../../wire/index.js';
import type { Container } from '../../isolation/types.js';
import type { LocalTask } from './view.js';

/** The role is the one that the masters allocated to. Labels count only from the orchestrator, which writes its own last. */
export function localTask(container: Container, address: string): LocalTask {
  const info = container.task ?? container.executor;
  const resources = [info, ...container.tasks()].flatMap((one) => one?.resources ?? []);
  const role = resources.find((one) => one.allocation_info?.role !== undefined)?.allocation_info?.role ?? '';
  const labels = container.frameworkId === ORCHESTRATOR_ID ? (info?.labels?.labels ?? []) : [];
  const own = labels.findLast(({ key }) => key === SERVICE_LABEL || key === JOB_LABEL);
  const name = own === undefined ? '' : `${own.key === JOB_LABEL ? 'job:' : ''}${own.value}`;
  return { id: container.executorId, address, role, name };
}
