import type { LaunchGrant } from '../../auth/index.js';
import { TepuiError, findTrailer, withTrailer } from '../../../base/primitives/index.js';
import type * as api from '../generated/tepui.js';
import type * as mesos from '../mesos/index.js';
import { mesosCodecs } from '../mesos/mesos-codecs.js';
import { unpackAuthorization } from '../compat/release-0-2.js';
import { launchAuthorization } from './codecs.js';

/**
 * The rights that a master checked when it accepted a launch. They are stored as a trailer after the encoded TaskInfo,
 * so they are replicated with the task. Tasks that release 0.1.0 launched have no trailer.
 */
export interface AuthorizedLaunch {
  /** The task's Unix user, or an empty string if the agent or the image chooses the user. */
  readonly user: string;
  /** Whether the task's container is privileged. */
  readonly privileged: boolean;
  readonly grant: LaunchGrant;
  /**
   * Set if only `rootInImages` allowed the launch. The task may then run as any user inside its image, but may run
   * nothing on the host.
   */
  readonly imageOnly?: true;
  /** Present if the task runs under the uid of a team, principal or installation. `user` is then `nobody`. */
  readonly uidOwner?: string | undefined;
  /** The uid and gid of `uidOwner`. */
  readonly uid?: number | undefined;
  /** Set if the masters launched the task for a scheduler. Only then does its `TaskLaunch.work` count. */
  readonly scheduled?: true;
  /** The caller's team, if the masters have checked that the caller holds the task's stored upload. */
  readonly uploadTeam?: string;
}

/** The trailer of a launch that only `rootInImages` allows. It names no user and grants nothing else. */
export const IMAGE_ONLY_LAUNCH: AuthorizedLaunch = {
  user: '',
  privileged: false,
  grant: { root: false, privileged: false },
  imageOnly: true,
};

export function withAuthorizedLaunch(spec: Uint8Array, launch: AuthorizedLaunch): Uint8Array {
  const message: api.LaunchAuthorization = {
    user: launch.user,
    privileged: launch.privileged,
    root_granted: launch.grant.root,
    privileges_granted: launch.grant.privileged,
    image_only: launch.imageOnly === true,
    ...(launch.uid !== undefined && { uid_owner: launch.uidOwner ?? '', uid: launch.uid }),
    ...(launch.scheduled && { scheduled: true }),
    ...(launch.uploadTeam !== undefined && { upload_team: launch.uploadTeam }),
  };
  return withTrailer(spec, encodeAuthorization(message));
}

export function findAuthorizedLaunch(spec: Uint8Array): AuthorizedLaunch | null {
  const content = findTrailer(spec)?.content;
  if (content === undefined) return null;
  const message = decodeAuthorization(content);
  return {
    user: message.user,
    privileged: message.privileged,
    grant: { root: message.root_granted, privileged: message.privileges_granted },
    ...(message.image_only && { imageOnly: true }),
    ...(message.uid !== undefined && { uidOwner: message.uid_owner, uid: message.uid }),
    ...(message.scheduled === true && { scheduled: true }),
    ...(message.upload_team !== undefined && { uploadTeam: message.upload_team }),
  };
}

/** Caches the last encoded authorization, because the tasks of one framework nearly always have the same one. */
let latest: { readonly message: api.LaunchAuthorization; readonly bytes: Uint8Array } | undefined;

function encodeAuthorization(message: api.LaunchAuthorization): Uint8Array {
  if (latest === undefined || !hasSameFields(message, latest.message))
    latest = { message, bytes: launchAuthorization.encode(message) };
  return latest.bytes;
}

function hasSameFields<T extends object>(one: T, other: T): boolean {
  for (const key in one) if (one[key] !== other[key]) return false;
  for (const key in other) if (!(key in one)) return false;
  return true;
}

function decodeAuthorization(content: Uint8Array): api.LaunchAuthorization {
  try {
    return unpackAuthorization(content) ?? launchAuthorization.decode(content);
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    // Release 0.1.0 stored any bytes that a framework had appended to the task. Treat an unreadable
    // trailer as one that grants nothing.
    return launchAuthorization.decode(new Uint8Array());
  }
}

/**
 * Decodes a stored task without its trailer, as the framework sent it. Returns null for a task in the history of
 * finished tasks, which keeps only the trailer.
 */
export function decodeTaskSpec(spec: Uint8Array): mesos.TaskInfo | null {
  const end = findTrailer(spec)?.start ?? spec.length;
  return end === 0 ? null : mesosCodecs.taskInfo.decode(spec.subarray(0, end));
}
