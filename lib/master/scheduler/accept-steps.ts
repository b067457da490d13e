// An ACCEPT as a list of steps, each of which succeeds or fails by itself: one task, or one other operation.
import { TepuiError, type FrameworkId } from '../../base/index.js';
import type { AcceptOperation } from '../../state/index.js';
import type { mesos } from '../../wire/index.js';
import { randomBytes16, type MasterContext } from '../context.js';
import { convertOperationOf } from './operations.js';
import { acceptTaskOf } from './task-specs.js';

export type Step =
  | { readonly kind: 'task'; readonly info: mesos.TaskInfo; readonly grouped: boolean }
  | { readonly kind: 'operation'; readonly operation: mesos.OfferOperation };

export function stepsOf(operations: readonly mesos.OfferOperation[]): Step[] {
  return operations.flatMap((operation): Step[] => {
    const { type, launch, launch_group: group } = operation;
    if (type !== 'LAUNCH' && type !== 'LAUNCH_GROUP') return [{ kind: 'operation', operation }];
    const infos = type === 'LAUNCH' ? launch?.task_infos : group?.task_group.tasks;
    return (infos ?? []).map((info) => ({ kind: 'task', info, grouped: type === 'LAUNCH_GROUP' }));
  });
}

/** The step as the `accept` command carries it, or what is wrong with it. */
export function validated(
  context: MasterContext,
  frameworkId: FrameworkId,
  step: Step,
): AcceptOperation | TepuiError {
  try {
    if (step.kind === 'operation') {
      const framework = context.replica.machine.frameworks.get(frameworkId);
      return convertOperationOf(step.operation, framework, randomBytes16(context));
    }
    if (step.grouped) throw new TepuiError('UNSUPPORTED', 'LAUNCH_GROUP is not supported by this release');
    return { type: 'launch', tasks: [acceptTaskOf(step.info, frameworkId)] };
  } catch (error) {
    if (error instanceof TepuiError) return error;
    throw error;
  }
}
