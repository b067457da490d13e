import type { Access } from '../../../protocol/auth/index.js';
import type { FrameworkId, TaskId } from '../../../base/primitives/index.js';
import { seesFramework, seesFrameworkRole, seesTask } from '../../../cluster/master/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { TimelineEntry } from './event.js';
import { parseRolesDetail, rolesDetail } from './roles-detail.js';

type Subject = Pick<TimelineEntry, 'kind' | 'id' | 'role' | 'frameworkId' | 'launchedMs'>;

/**
 * After this many denied tasks in one role of a framework, the role's other tasks are hidden without a check. A check is
 * slow, since it decodes the task's spec to find its user.
 */
const MOST_REFUSALS = 200;

/**
 * Returns a test of whether the caller may read an event's subject. The test caches verdicts, so use it for one request
 * only.
 */
export function visibleTo(access: Access, stateMachine: StateMachine): (event: Subject) => boolean {
  const roles = new Map<string, { readonly anyUser: boolean; refusals: number }>();
  const seesTaskEvent = ({ id, role = '', launchedMs, ...event }: Subject): boolean => {
    const frameworkId = event.frameworkId as FrameworkId;
    const key = `${role} ${frameworkId}`;
    let known = roles.get(key);
    if (known === undefined) {
      const framework = stateMachine.frameworks.get(frameworkId);
      const target = {
        role,
        frameworkId,
        ...(framework && { framework: framework.name, owner: framework.principal }),
      };
      roles.set(key, (known = { anyUser: access.allows('task.read', target), refusals: 0 }));
    }
    if (known.anyUser || known.refusals >= MOST_REFUSALS) return known.anyUser;
    const task = stateMachine.tasks.get(frameworkId, id as TaskId);
    const sees = task !== null && task.launchedMs === launchedMs && seesTask(access, stateMachine, task);
    if (!sees) known.refusals++;
    return sees;
  };
  return (event) => {
    const { kind, id, role = '' } = event;
    if (kind === 'cluster' || access.allowsAll(`${kind}.read`)) return true;
    if (kind === 'task') return seesTaskEvent(event);
    if (kind === 'agent') return access.allows('agent.read', {});
    if (kind !== 'framework') return access.allows(`${kind}.read`, { role, name: id });
    const framework = stateMachine.frameworks.get(id as FrameworkId);
    return framework !== null && seesFramework(access, stateMachine, framework);
  };
}

/** Returns the event without those roles of its framework that the caller may not see. */
export function withVisibleRoles(
  access: Access,
  stateMachine: StateMachine,
  event: TimelineEntry,
): TimelineEntry {
  if (event.kind !== 'framework' || event.event !== 'updated' || access.allowsAll('framework.read'))
    return event;
  const framework = stateMachine.frameworks.get(event.id as FrameworkId);
  const roles = parseRolesDetail(event.detail).filter(
    (role) => framework !== null && seesFrameworkRole(access, framework, role),
  );
  return { ...event, detail: roles.length === 0 ? '' : rolesDetail(roles) };
}
