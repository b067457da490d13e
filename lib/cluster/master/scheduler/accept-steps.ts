// Splits an ACCEPT's operations into steps that succeed or fail individually. A step is one task, one task group, or
// one other operation.
import { TepuiError, type FrameworkId } from '../../../base/primitives/index.js';
import { isBuiltInFramework, type AcceptOperation } from '../../../consensus/state/index.js';
import { withTaskLaunch, type Delegated, type mesos } from '../../../protocol/wire/index.js';
import { authorizeConversion, type ConversionKind } from '../access/conversions.js';
import { randomBytes16, type MasterContext } from '../context.js';
import type { ContentCheck } from './authorize-content.js';
import { authorizeStep } from './authorize.js';
import type { SchedulerCallJob } from './job.js';
import { convertOperationOf } from './operations.js';
import { stepInOwnNetwork } from './own-network.js';
import { hasAdminsUser, uidForLaunch } from './owner-uids.js';
import type { AcceptStep } from './step.js';
import { groupTasksOf } from './task-groups.js';
import { acceptTaskOf } from './task-specs.js';

export function stepsOf(operations: readonly mesos.OfferOperation[]): AcceptStep[] {
  return operations.flatMap((operation): AcceptStep[] => {
    const { type, launch, launch_group: group } = operation;
    if (type === 'LAUNCH') return (launch?.task_infos ?? []).map((info) => ({ kind: 'task', info }));
    if (type !== 'LAUNCH_GROUP') return [{ kind: 'operation', operation }];
    return group?.task_group.tasks?.length ? [{ kind: 'group', group }] : [];
  });
}

export function taskInfosOf(step: AcceptStep): readonly mesos.TaskInfo[] {
  if (step.kind === 'operation') return [];
  return step.kind === 'task' ? [step.info] : (step.group.task_group.tasks ?? []);
}

/** Validates and authorizes a step. Returns it as an operation of the `accept` command, or returns the error. */
export function validateStep(
  context: MasterContext,
  { frameworkId, access }: SchedulerCallJob,
  step: AcceptStep,
  content: ContentCheck,
): AcceptOperation | TepuiError {
  try {
    const { stateMachine } = context.replica;
    const framework = stateMachine.frameworks.get(frameworkId);
    const stored = isBuiltInFramework(frameworkId)
      ? withEncodedLaunches(step)
      : stepInOwnNetwork({ stateMachine, access, frameworkId, roles: framework?.roles ?? [] }, step);
    const operation = operationOf(context, frameworkId, stored);
    if (operation.type !== 'convert' || step.kind !== 'operation') {
      const uidOf = (owner: string): number => uidForLaunch(context, owner);
      return authorizeStep(
        access,
        framework,
        step,
        operation,
        { uidOf, hasAdminsUser: (task) => hasAdminsUser(context, frameworkId, task) },
        content,
      );
    }
    const kind = step.operation.type as ConversionKind;
    // `checkOwnFramework` has refused the call of an unknown framework, unless the caller may act for all frameworks.
    const { converted } = operation;
    const owned =
      framework === null ? converted : authorizeConversion(context.replica, access, kind, null, operation);
    if (kind === 'DESTROY') context.checkDestroy?.(operation.consumed);
    return { ...operation, converted: owned };
  } catch (error) {
    if (error instanceof TepuiError) return error;
    throw error;
  }
}

function withEncodedLaunches(step: AcceptStep): AcceptStep {
  const encoded = <T extends mesos.TaskInfo | mesos.ExecutorInfo>(info: Delegated<T>): T =>
    info.launch === undefined ? info : withTaskLaunch(info, info.launch);
  if (step.kind === 'operation') return step;
  if (step.kind === 'task') return { kind: 'task', info: encoded(step.info) };
  const tasks = taskInfosOf(step).map(encoded);
  return { kind: 'group', group: { executor: encoded(step.group.executor), task_group: { tasks } } };
}

function operationOf(context: MasterContext, frameworkId: FrameworkId, step: AcceptStep): AcceptOperation {
  if (step.kind === 'group') return { type: 'group', tasks: groupTasksOf(step.group, frameworkId) };
  if (step.kind === 'task') return { type: 'launch', tasks: [acceptTaskOf(step.info, frameworkId)] };
  const framework = context.replica.stateMachine.frameworks.get(frameworkId);
  return convertOperationOf(step.operation, framework, randomBytes16(context));
}
