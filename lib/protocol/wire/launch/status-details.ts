// StatusDetails are encoded as an extension field inside their TaskStatus, so masters store and forward them
// with it.
import { KEPT_STATUS_BYTES, ORCHESTRATOR_ID } from '../../../base/primitives/index.js';
import type * as api from '../generated/tepui.js';
import type * as mesos from '../mesos/index.js';
import { mesosCodecs } from '../mesos/mesos-codecs.js';
import { dropUnknownFields, unknownFieldsOf, withUnknownFields } from '../message/protobuf.js';
import { taskStatusExtension } from './codecs.js';
import { detailsFromLabels, statusLabels } from './labels.js';

/**
 * Adds `details` to a task's status: as labels, and for the orchestrator's tasks also as an extension field. The labels
 * are always added, because the manual documents some of them. A scheduler's task gets the extension only for its
 * `produced`, at any size, since its engine reads the pending update and not the kept status.
 */
export function withStatusDetails(
  frameworkId: string,
  status: mesos.TaskStatus,
  details: api.StatusDetails,
): mesos.TaskStatus {
  const labels = statusLabels(details);
  const labelled = labels.length === 0 ? status : { ...status, labels: { labels } };
  if (frameworkId !== ORCHESTRATOR_ID && details.produced === undefined) return labelled;
  const typed = withUnknownFields(labelled, taskStatusExtension.encode({ details }));
  if (details.produced !== undefined) return typed;
  // Leave out the extension field if it makes the status too large for the masters to keep. The labels hold the same
  // details.
  return mesosCodecs.taskStatus.encode(typed).length > KEPT_STATUS_BYTES ? labelled : typed;
}

/**
 * Reads the details of a status from its extension field, or else from its labels. Use it only for the tasks of the
 * orchestrator and of schedulers, because a custom executor controls the whole content of its statuses.
 */
export function readStatusDetails(status: Partial<mesos.TaskStatus>): api.StatusDetails {
  const extension = unknownFieldsOf(status);
  return (extension && taskStatusExtension.decode(extension).details) ?? detailsFromLabels(status.labels);
}

/**
 * Returns a task's status as callers with only `task.read` may see it. The extension field of a scheduler's task has its
 * value and its standard error. Only the orchestrator's tasks keep that field.
 */
export function withoutProducts<T extends Partial<mesos.TaskStatus>>(frameworkId: string, status: T): T {
  if (frameworkId === ORCHESTRATOR_ID || unknownFieldsOf(status) === undefined) return status;
  const copy = { ...status };
  dropUnknownFields(copy);
  return copy;
}
