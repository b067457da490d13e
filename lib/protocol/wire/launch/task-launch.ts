// A TaskLaunch is encoded as an extension field inside its TaskInfo or ExecutorInfo, so it is stored, sent and logged
// together with that message.
import type { LaunchGrant } from '../../auth/index.js';
import { ORCHESTRATOR_ID } from '../../../base/primitives/index.js';
import type * as api from '../generated/tepui.js';
import type * as mesos from '../mesos/index.js';
import { UPLOAD_DIRECTORY, findStoredUpload } from '../mesos/upload-uri.js';
import { unknownFieldsOf, withUnknownFields } from '../message/protobuf.js';
import { INSTRUCTION_LABELS, launchFromLabels } from '../compat/release-0-2.js';
import { decodeTaskSpec, findAuthorizedLaunch, type AuthorizedLaunch } from './authorized-launch.js';
import { taskInfoExtension, taskLaunch } from './codecs.js';
import { OWNER_LABELS, label } from './labels.js';

type Info = mesos.TaskInfo | mesos.ExecutorInfo;

/**
 * A task or executor with the extra fields that the orchestrator or a scheduler's engine passes to its master
 * in-process. Clients cannot set these fields, because no decoder produces them.
 */
export type Delegated<T extends Info> = T & {
  readonly launch?: api.TaskLaunch;
  /** The launch grant of the caller who applied the spec. */
  readonly grant?: LaunchGrant;
};

let empty: api.TaskLaunch | undefined;

/** Returns a TaskLaunch with all fields at their defaults, which requests no special handling. */
export function emptyLaunch(): api.TaskLaunch {
  return (empty ??= taskLaunch.decode(new Uint8Array()));
}

/** A task with `work` also gets the field `Delegated.launch`, by which the master knows that no client wrote it. */
export function withTaskLaunch<T extends Info>(info: T, launch: api.TaskLaunch): T {
  const marked = launch.work === undefined ? info : { ...info, launch };
  return withUnknownFields(marked, taskInfoExtension.encode({ launch }));
}

/**
 * Reads the inputs and outputs of a scheduler's task. Returns null for any other task, whatever fields its framework
 * sent: masters store a framework's unknown fields, but write the trailer themselves.
 */
export function readTaskWork(
  authorized: AuthorizedLaunch | null | undefined,
  info: mesos.TaskInfo | null | undefined,
): api.TaskLaunchWork | null {
  const extension = authorized?.scheduled && info ? unknownFieldsOf(info) : undefined;
  return (extension && taskInfoExtension.decode(extension).launch?.work) ?? null;
}

/** Like `readTaskWork`, for the `spec` of a task in the masters' state. */
export function findTaskWork(spec: Uint8Array): api.TaskLaunchWork | null {
  const authorized = findAuthorizedLaunch(spec);
  return authorized?.scheduled ? readTaskWork(authorized, decodeTaskSpec(spec)) : null;
}

/** The files that a task's agent may read from the masters' store, by their paths in the sandbox. */
export type StoredInputs = Pick<api.TaskLaunchWork, 'inputs' | 'team'>;

/** Reads the inputs of a scheduler's task, or a stored upload that the masters have checked. Otherwise returns null. */
export function readStoredInputs(
  authorized: AuthorizedLaunch | null | undefined,
  info: mesos.TaskInfo | null | undefined,
): StoredInputs | null {
  const team = authorized?.uploadTeam;
  if (team === undefined) return readTaskWork(authorized, info);
  const upload = findStoredUpload(info?.command);
  return upload && { inputs: { [UPLOAD_DIRECTORY]: upload }, team };
}

/** Like `readStoredInputs`, for the `spec` of a task in the masters' state. */
export function findStoredInputs(spec: Uint8Array): StoredInputs | null {
  return readStoredInputs(findAuthorizedLaunch(spec), decodeTaskSpec(spec));
}

/**
 * Reads the TaskLaunch of a task or executor. For every framework except the orchestrator the result is empty, whatever
 * fields or labels the framework sent.
 */
export function readTaskLaunch(frameworkId: string, info: Info | null | undefined): api.TaskLaunch {
  if (frameworkId !== ORCHESTRATOR_ID || !info) return emptyLaunch();
  const extension = unknownFieldsOf(info);
  const launch = extension && taskInfoExtension.decode(extension).launch;
  return launch ?? { ...emptyLaunch(), ...launchFromLabels(info.labels) };
}

/** Returns the labels that users see on a task: their own, and the one that names the task's service or job. */
export function visibleLabels(own: readonly mesos.Label[], { service, job }: api.TaskLaunch): mesos.Label[] {
  return [
    ...own.filter(({ key }) => !INSTRUCTION_LABELS.has(key)),
    ...label(OWNER_LABELS.service, service),
    ...label(OWNER_LABELS.job, job),
  ];
}

/** Returns the name of the task's service, `job:NAME` for a job, or an empty string if the task belongs to neither. */
export function ownerName({ service, job }: api.TaskLaunch): string {
  return job === undefined ? (service ?? '') : `job:${job}`;
}
