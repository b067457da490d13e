// Describes services' tasks as targets for the access rules of `task.exec` and `sandbox.read`.
import {
  NOBODY,
  UNRESTRICTED,
  toLaunchGrant,
  type AuthorGrant,
  type LaunchRights,
  type Target,
} from '../../../protocol/auth/index.js';
import {
  ORCHESTRATOR_ID,
  ORCHESTRATOR_NAME,
  ORCHESTRATOR_PRINCIPAL,
  type TaskId,
} from '../../../base/primitives/index.js';
import { taskTarget } from '../../../cluster/master/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import {
  IMAGE_ONLY_LAUNCH,
  findAuthorizedLaunch,
  type AuthorizedLaunch,
} from '../../../protocol/wire/index.js';

export interface TaskRights extends AuthorizedLaunch {
  readonly role: LaunchRights['role'];
  readonly inImage?: boolean | undefined;
}

/** Returns the rights that a task would be launched with, given its container's needs and what the spec's author may launch. */
export function plannedRights(
  { role, user, uidOwner, privileged, imageOnly }: LaunchRights,
  given: AuthorGrant,
): TaskRights {
  const grant = toLaunchGrant(given);
  if (uidOwner !== undefined) return { role, user: NOBODY, uidOwner, privileged, grant };
  return {
    role,
    ...(grant.imageUsers?.includes(user)
      ? IMAGE_ONLY_LAUNCH
      : { user, privileged, grant, inImage: imageOnly }),
  };
}

/** Returns the rights that a task was launched with, which it keeps whoever applies its service later. Null for an unknown task. */
export function launchedRights(stateMachine: StateMachine, taskId: string): TaskRights | null {
  const task = stateMachine.tasks.get(ORCHESTRATOR_ID, taskId as TaskId);
  if (task === null) return null;
  const { user = '', privileged = false, inImage } = taskTarget(stateMachine, task);
  return {
    role: task.role,
    inImage,
    ...(findAuthorizedLaunch(task.spec) ?? { user, privileged, grant: toLaunchGrant(UNRESTRICTED) }),
  };
}

export function serviceTaskTarget({
  role,
  user,
  uidOwner,
  privileged,
  imageOnly,
  inImage,
}: TaskRights): Target {
  return {
    frameworkId: ORCHESTRATOR_ID,
    framework: ORCHESTRATOR_NAME,
    owner: ORCHESTRATOR_PRINCIPAL,
    role,
    user,
    ...(uidOwner !== undefined && { uidOwner }),
    ...(user === NOBODY && inImage === true && { inImage }),
    privileged,
    imageOnly: imageOnly === true,
  };
}
