import type { Access } from '../../auth/index.js';
import type { FrameworkId, TaskId } from '../../base/index.js';
import { seesFramework, seesTask } from '../../master/index.js';
import type { Machine } from '../../state/index.js';
import type { Event } from './event.js';

/** Whether the caller may read the subject of an event. */
export function seesEvent(
  access: Access,
  machine: Machine,
  event: Pick<Event, 'kind' | 'id' | 'role' | 'frameworkId' | 'launchedMs'>,
): boolean {
  const { kind, id, role = '' } = event;
  if (kind === 'cluster') return true;
  if (access.allowsAll(`${kind}.read`)) return true;
  if (kind === 'agent') return access.allows('agent.read', {});
  if (kind === 'service' || kind === 'job') return access.allows(`${kind}.read`, { role, name: id });
  const frameworkId = (event.frameworkId ?? id) as FrameworkId;
  const framework = machine.frameworks.get(frameworkId);
  if (kind === 'framework') return framework !== null && seesFramework(access, machine, framework);
  const task = machine.tasks.get(frameworkId, id as TaskId);
  if (task !== null && task.launchedMs === event.launchedMs) return seesTask(access, machine, task);
  // The user of a forgotten task is unknown, so a rule that restricts users does not match.
  const ofFramework = framework && { framework: framework.name, owner: framework.principal };
  return access.allows('task.read', { role, frameworkId, ...ofFramework });
}
