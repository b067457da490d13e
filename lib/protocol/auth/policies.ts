import type { Principal } from './access.js';
import { SELF, isListed, matchesPattern } from './patterns.js';
import type { AuthorizationRule } from './rules.js';

export interface Policy {
  readonly name: string;
  readonly description?: string;
  /** The principals that have this policy. A token that names the policy has it too. */
  readonly principals?: readonly string[];
  readonly groups?: readonly string[];
  /** The callers that have this policy share this team's Unix user. Absent or empty if the policy names no team. */
  readonly team?: string | undefined;
  readonly rules: readonly AuthorizationRule[];
}

/**
 * The prefix of the name in a client certificate that was signed on a master's host, directly with the CA's key. The
 * API cannot issue such a certificate, because it refuses names with a colon.
 */
export const HOST_PRINCIPAL_PREFIX = 'host:';

/**
 * The path of the znode that serves as a lock, so that only one host at a time reboots, upgrades or leaves. Every
 * release must use the same path.
 */
export const HOST_LOCK = '/tepui-host-lock';

/**
 * The name of the built-in policy for deployments. Custom policies cannot have a colon in their names, so it cannot
 * clash with a policy that was stored under an earlier release.
 */
const DEPLOY_POLICY = 'tepui:deploy';

export const BUILT_IN_POLICIES: readonly Policy[] = [
  {
    name: 'read-only',
    description:
      'See everything but sandboxes, the variables, files and commands of specs, tokens, policies and snapshots.',
    rules: [{ actions: ['read-only'] }],
  },
  {
    name: 'operator',
    description: "Run the cluster from day to day, but run code only as the caller's own Unix user.",
    rules: [{ actions: ['operator'] }],
  },
  {
    name: 'framework',
    description:
      "Run frameworks in any role but other teams', as the caller's own Unix user, and see only their tasks.",
    rules: [
      { actions: ['framework'], owners: [SELF], exceptTeamRoles: true },
      { actions: ['reservation.create', 'volume.create'], exceptTeamRoles: true },
      { actions: ['task.launch', 'agent.read', 'role.read'] },
    ],
  },
  {
    name: DEPLOY_POLICY,
    description:
      'Build and deploy images with their volumes and secrets, but change no package and run nothing on a host itself.',
    rules: [
      { actions: ['task.launch', 'sandbox.read'], users: ['-*'], rootInImages: true },
      {
        actions: [
          'service.read',
          'job.read',
          'task.read',
          'framework.read',
          'agent.read',
          'role.read',
          'registry.push',
        ],
      },
      // The owner restricts imports to the volumes of services, and excludes the volumes of other frameworks.
      { actions: ['volume.import'], owners: ['tepui:orchestrator'], exceptPackages: true },
      { actions: ['job.write'], exceptPackages: true },
      // The load balancer and the registry are excluded, because all projects depend on them and this policy could not
      // reinstall them.
      { actions: ['service.*'], names: ['*', '-lb/*', '-registry/*'], exceptPackages: true },
      { actions: ['secret.*'], secrets: ['*', '-packages/*'], exceptPackages: true, checksReaders: true },
    ],
  },
  {
    name: 'agent',
    description: 'Connect as an agent without a certificate.',
    rules: [{ actions: ['agent.register'] }],
  },
  {
    name: 'admin',
    description: 'Do everything.',
    rules: [{ actions: ['*'] }, { actions: ['task.launch', 'task.exec'], users: ['*'], privileged: true }],
  },
];

/**
 * Returns whether the policy names the principal or one of its groups. An anonymous caller never matches, and the
 * certificate of a master or agent matches `principals` only by its exact name, not by a pattern.
 */
export function isBoundTo({ principals = [], groups = [] }: Policy, principal: Principal): boolean {
  const { kind, name } = principal;
  if (kind === 'anonymous') return false;
  const isHost = kind === 'certificate' && /^(agent|master):/.test(name);
  return (
    isListed(principals, (item) => (isHost ? item === name : matchesPattern(item, name))) ||
    isListed(groups, (item) => principal.groups.some((group) => matchesPattern(item, group)))
  );
}
