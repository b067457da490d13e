import { SELF } from './patterns.js';

/** The identity of a task's token, from the key `api` of its spec. */
export interface ApiIdentity {
  readonly principal: string;
  readonly policies: readonly string[];
}

/**
 * The object to which an action applies. Set every field that the action's row in `ACTIONS` names, because a rule that
 * restricts a field does not match a target without that field. The empty target `{}` is therefore allowed only by
 * rules without restrictions.
 */
export interface Target {
  /** The role or roles of the target. If there are several, the caller must be allowed each of them. */
  readonly role?: string | readonly string[];
  /** The Unix user. An empty string lets the agent or the image choose the user, and counts as root. */
  readonly user?: string;
  /**
   * Present if the task runs under the uid of a team, principal or installation, such as `team:shop`. `user` is then
   * `nobody`. For a launch, it is `$self`.
   */
  readonly uidOwner?: string | undefined;
  /** Whether the task runs in an image. For a launch, it must also be `imageOnly`. */
  readonly inImage?: boolean | undefined;
  /** The framework's name. An item of a rule's `frameworks` can match either this name or `frameworkId`. */
  readonly framework?: string;
  readonly frameworkId?: string;
  /** The principal of the framework, reservation or volume; empty if it has none. */
  readonly owner?: string;
  /**
   * Set for a reservation or volume of a team that the caller is not in. Only a rule that lists its `owner` by name
   * matches it, unless the caller may export every volume.
   */
  readonly heldByOtherTeam?: boolean;
  /** Those of the roles that the caller would newly enter, and that policies give to other teams. */
  readonly teamRoles?: readonly string[];
  /** The name of a service or job. */
  readonly name?: string;
  readonly secret?: string;
  /** The path of a znode. */
  readonly path?: string;
  /**
   * Whether the container can exceed its user's rights, because it is privileged, adds capabilities or mounts host
   * paths.
   */
  readonly privileged?: boolean;
  /**
   * Whether a rule with `rootInImages` applies. For a launch, this means an unprivileged container that has an image
   * and fetches no file from the host. For an existing task, it means that the task was launched under `rootInImages`.
   */
  readonly imageOnly?: boolean;
  /**
   * Whether the service, job or volume to be changed belongs to a package. For a secret, whether a package reads it.
   */
  readonly ofPackage?: boolean;
  /**
   * Asks whether the caller may change the secret no matter which workloads read it. Rules with `checksReaders` do not
   * match such a target.
   */
  readonly anyReader?: boolean;
  /**
   * Present if the task gets a token. Whoever launches the task or runs a command in it must have all rights of that
   * token. `Access` checks this, and rules ignore it.
   */
  readonly api?: ApiIdentity | undefined;
  /** The id of the task, agent, token or other object, for error messages and the audit log. Rules ignore it. */
  readonly id?: string;
  /**
   * Set if every field comes from the caller's own request, so that a refusal may repeat them. Otherwise a refusal
   * describes only a target that the caller may read. Rules ignore it.
   */
  readonly requested?: boolean;
  /** Set if the call changes the work of another team, which the audit log records whatever the action. Rules ignore it. */
  readonly ofOtherTeam?: boolean;
}

export type TargetKind = 'role' | 'user' | 'framework' | 'owner' | 'name' | 'secret' | 'path';

const SHOWN = ['id', 'name', 'role', 'user', 'framework', 'owner', 'secret', 'path'] as const;
const MAX_SHOWN_LENGTH = 200;

/** Describes the target in one line, such as `role "web", user "root"`. */
export function describeTarget(target: Target): string {
  const parts = SHOWN.flatMap((key) => {
    const value = target[key];
    if (value === undefined) return [];
    if (key === 'user' && target.uidOwner !== undefined && target.uidOwner !== SELF)
      return [`user ${JSON.stringify(target.uidOwner.slice(0, MAX_SHOWN_LENGTH))}`];
    if (key === 'user' && value === '') return ['no user named, which counts as root'];
    return [`${key} ${JSON.stringify(value.toString().slice(0, MAX_SHOWN_LENGTH))}`];
  });
  return [
    ...parts,
    ...(target.privileged === true ? ['privileged'] : []),
    ...(target.heldByOtherTeam === true ? ['which belongs to another team'] : []),
    ...(target.ofPackage === true ? ['which belongs to a package'] : []),
  ].join(', ');
}
