import type { LaunchGrant } from '../../auth/index.js';
import { findTrailer, utf8Encode, withTrailer } from '../../base/index.js';
import type * as mesos from './index.js';
import { mesosCodecs } from './mesos-codecs.js';

/**
 * What the master that accepted a launch has checked. It is the trailer of the stored TaskInfo, so it is replicated with the
 * task, and reaches the agent through masters that do not know it. Launches at masters below command level 13 have none.
 */
export interface AuthorizedLaunch {
  /** Empty if the agent or the image chooses. */
  readonly user: string;
  /** Whether the task's container is. */
  readonly privileged: boolean;
  readonly grant: LaunchGrant;
  /** Only `rootInImages` allows it: it may have any user in its image, and none on the host. */
  readonly imageOnly?: true;
}

export const PROTOCOL_OF_ROOT_IN_IMAGES = 3;

/** It names no user and grants nothing, so an agent of 0.2.0, which does not know `imageOnly`, refuses the task. */
export const IMAGE_ONLY_LAUNCH: AuthorizedLaunch = {
  user: '',
  privileged: false,
  grant: { root: false, privileged: false },
  imageOnly: true,
};

/** A task of the orchestrator has the grant of whoever applied its spec. No message of a client decodes to this field. */
export type DelegatedTask = mesos.TaskInfo & { readonly grant?: LaunchGrant };

/** The bits of the first byte. The user follows. */
const [PRIVILEGED, ROOT_GRANTED, PRIVILEGES_GRANTED, IMAGE_ONLY] = [1, 2, 4, 8];

export function withAuthorizedLaunch(spec: Uint8Array, launch: AuthorizedLaunch): Uint8Array {
  const { user, privileged, grant, imageOnly } = launch;
  const bits =
    (privileged ? PRIVILEGED : 0) |
    (grant.root ? ROOT_GRANTED : 0) |
    (grant.privileged ? PRIVILEGES_GRANTED : 0) |
    (imageOnly ? IMAGE_ONLY : 0);
  return withTrailer(spec, utf8Encode(String.fromCharCode(bits) + user));
}

export function findAuthorizedLaunch(spec: Uint8Array): AuthorizedLaunch | null {
  const content = findTrailer(spec)?.content;
  if (content === undefined) return null;
  const has = (bit: number): boolean => ((content[0] ?? 0) & bit) !== 0;
  return {
    user: new TextDecoder().decode(content.subarray(1)),
    privileged: has(PRIVILEGED),
    grant: { root: has(ROOT_GRANTED), privileged: has(PRIVILEGES_GRANTED) },
    ...(has(IMAGE_ONLY) && { imageOnly: true }),
  };
}

/** A task's spec as its framework sent it. Null once the task is in the history, which keeps only the trailer. */
export function decodeTaskSpec(spec: Uint8Array): mesos.TaskInfo | null {
  const end = findTrailer(spec)?.start ?? spec.length;
  return end === 0 ? null : mesosCodecs.taskInfo.decode(spec.subarray(0, end));
}
