import { ADMIN_LAUNCH } from './history-guard.js';
import { appendAt } from '../../base/primitives/index.js';
import {
  ACTION_NAMES,
  ACTIONS,
  isAction,
  targetKindsOf,
  type Action,
  type DefaultAudience,
} from './actions.js';
import { DEFAULT_ROLE, SELF, isException, isListed, matchesPattern } from './patterns.js';
import {
  SCHEDULERS_PATH,
  isBelowSchedulers,
  schedulersPathOf,
  teamSchedulersPathOf,
} from './scheduler-paths.js';
import type { Target, TargetKind } from './target.js';
import { ADMINS, NOBODY, teamBehind } from './uid-owners.js';
import { countsAsRoot, parseUid } from './unix-users.js';

/**
 * A rule allows its actions on the targets that match all of its lists. An absent or empty list restricts nothing. An
 * item that ends with `*` matches any suffix, and an item that starts with `-` is an exception.
 */
export interface AuthorizationRule {
  /** Names of actions, patterns such as `task.*`, or the sets `read-only`, `operator` and `framework`. */
  readonly actions: readonly string[];
  readonly roles?: readonly string[];
  /**
   * The accounts of the hosts that the rule covers, and other owners of uids, such as `team:shop`. The rule also covers
   * the caller's own user, unless the list excepts `nobody`. If the list is absent, code may run only as that user.
   */
  readonly users?: readonly string[];
  readonly frameworks?: readonly string[];
  readonly owners?: readonly string[];
  readonly names?: readonly string[];
  readonly secrets?: readonly string[];
  /**
   * Paths of znodes. Each path also covers all znodes below it. The znodes of schedulers are covered only by a path below
   * `/tepui-schedulers`, unless the principal has `principal.impersonate`.
   */
  readonly paths?: readonly string[];
  readonly privileged?: boolean;
  /** If true, the rule allows any user, including root, for a target that is `imageOnly`, regardless of `users`. */
  readonly rootInImages?: boolean;
  /**
   * If true, the rule does not match targets that belong to a package (`Target.ofPackage`). Only built-in policies have
   * this key.
   */
  readonly exceptPackages?: boolean;
  /**
   * If true, the rule allows changing a secret only if the caller could launch every workload that reads the secret.
   * Only built-in policies have this key.
   */
  readonly checksReaders?: boolean;
  /** If true, the rule does not match the roles in `Target.teamRoles`. Only built-in policies have this key. */
  readonly exceptTeamRoles?: boolean;
}

export const RULE_KEYS = {
  role: 'roles',
  user: 'users',
  framework: 'frameworks',
  owner: 'owners',
  name: 'names',
  secret: 'secrets',
  path: 'paths',
} as const;

const KINDS = Object.keys(RULE_KEYS) as TargetKind[];
export const RUNS_CODE: readonly Action[] = ['task.launch', 'task.exec'];
/**
 * Pairs of actions in which the first implies the second. The first action is useless without the second, and the
 * second has no target that a rule could restrict.
 */
const INCLUDES: readonly (readonly [Action, Action])[] = [
  ['framework.call', 'session.open'],
  ['tree.write', 'session.open'],
  ['service.write', 'spec.apply'],
  ['job.write', 'spec.apply'],
  ['service.write', 'spec.parse'],
  ['job.write', 'spec.parse'],
  ['task.launch', 'upload.write'],
];

function granted(...grants: DefaultAudience[]): Action[] {
  return ACTION_NAMES.filter((action) => grants.includes(ACTIONS[action].grant));
}

const ACTION_SETS: ReadonlyMap<string, readonly Action[]> = new Map([
  ['read-only', granted('read-only')],
  ['operator', granted('read-only', 'operator')],
  [
    'framework',
    [
      'framework.call',
      'framework.read',
      'framework.teardown',
      'role.read',
      'task.launch',
      'task.read',
      'task.kill',
      'sandbox.read',
      'reservation.create',
      'reservation.delete',
      'volume.create',
      'volume.update',
      'volume.delete',
    ],
  ],
]);

export function restrictedKinds(rule: AuthorizationRule): TargetKind[] {
  return KINDS.filter((kind) => (rule[RULE_KEYS[kind]]?.length ?? 0) > 0);
}

/**
 * Returns whether the rule allows users only inside images: it has `rootInImages`, and `users: ['-*']` excludes every
 * user on the host.
 */
export function allowsOnlyImages({ rootInImages, users = [] }: AuthorizationRule): boolean {
  return rootInImages === true && users.length === 1 && users[0] === '-*';
}

/**
 * Returns whether the rules allow both root in images and running code on the host. Together these rights lead to root
 * on the host, because a host process can pass a file descriptor of the host's files to root in a container.
 */
export function mixesImagesAndHost(rules: readonly AuthorizationRule[]): boolean {
  const running = rules.filter((rule) => actionsOf(rule).some((action) => RUNS_CODE.includes(action)));
  return running.some((rule) => rule.rootInImages === true) && !running.every(allowsOnlyImages);
}

/** Returns whether a rule allows launching in the role by its name or a prefix, rather than as one of all roles. */
export function namesLaunchRole(rules: readonly AuthorizationRule[], role: string): boolean {
  return rules.some(
    (rule) =>
      isListed(rule.roles ?? [], (item) => item !== '*' && matchesPattern(item, role)) &&
      actionsOf(rule).includes('task.launch'),
  );
}

/** Returns the actions that an action name, a pattern or the name of a set stands for. */
export function actionsNamed(text: string): readonly Action[] {
  if (isAction(text)) return [text];
  return ACTION_SETS.get(text) ?? ACTION_NAMES.filter((action) => matchesPattern(text, action));
}

/**
 * Returns the actions that the rule covers. A rule with restrictions covers only the actions to which one of its
 * restrictions applies. For example, `*` restricted to one role must not allow saving snapshots.
 */
export function actionsOf(rule: AuthorizationRule): Action[] {
  const kinds = restrictedKinds(rule);
  const named = [...new Set(rule.actions.flatMap(actionsNamed))];
  if (kinds.length === 0) return named;
  // A list of users widens what may be launched instead of narrowing it. So if the rule has other lists, only those
  // select the actions.
  const selecting = kinds.length > 1 ? kinds.filter((kind) => kind !== 'user') : kinds;
  return named.filter((action) => targetKindsOf(action).some((kind) => selecting.includes(kind)));
}

interface TeamRules {
  readonly team?: string | undefined;
  readonly rules: readonly AuthorizationRule[];
}

/** The rules of one principal, indexed by action. */
export class Permissions {
  /** Whether a policy allows reading any znode, not counting the principal's own schedulers. */
  readonly readsTree: boolean;
  private readonly rules: Map<Action, AuthorizationRule[]> = new Map();
  /** The principal's name, or an empty string for an anonymous caller. */
  readonly self: string;
  private limited: string | null | undefined;
  /** The principal's teams, each with the rules of the policy that names it. */
  private readonly teams: readonly { readonly uidOwner: string; readonly permissions: Permissions }[];

  constructor(rules: readonly AuthorizationRule[], self: string, policies: readonly TeamRules[] = []) {
    this.self = self;
    this.teams = policies.flatMap((one) =>
      one.team ? { uidOwner: `team:${one.team}`, permissions: new Permissions(one.rules, self) } : [],
    );
    for (const rule of rules) for (const action of actionsOf(rule)) this.add(action, rule);
    this.readsTree = this.rules.has('tree.read');
    if (this.rules.has('framework.call')) {
      for (const action of ['tree.read', 'tree.write'] as const)
        this.add(action, {
          actions: [action],
          paths: [schedulersPathOf(self), ...this.teamNames().map(teamSchedulersPathOf)],
        });
    }
    const implied = granted('public');
    if (self !== '' || rules.length > 0) implied.push(...granted('authenticated'));
    if (rules.length > 0) implied.push(...granted('any-policy'));
    for (const [action, included] of INCLUDES) if (this.rules.has(action)) implied.push(included);
    for (const action of implied) this.add(action, { actions: [action] });
  }

  allows(action: Action, target?: Target): boolean {
    const rules = this.rules.get(action);
    if (rules === undefined) return false;
    if (target === undefined) return true;
    const covered = (role: string | undefined): boolean =>
      rules.some((rule) => this.covers(rule, action, target, role));
    const { role } = target;
    if (typeof role !== 'object') return covered(role);
    if (role.length > 0) return role.every(covered);
    // An empty list is a framework without roles. Allow its owner, and callers with a matching rule that does not
    // restrict roles.
    return (this.self !== '' && target.owner === this.self) || covered(undefined);
  }

  /** Returns the uid owner of each of the principal's teams. */
  teamNames(): string[] {
    return this.teams.map(({ uidOwner }) => uidOwner);
  }

  /** A member of several teams launches for the first team whose own policy allows launching in these roles. */
  uidOwnerIn(role: string | readonly string[]): string {
    const { teams } = this;
    const target = { role, user: NOBODY, uidOwner: SELF };
    const team = teams.find(({ permissions }) => permissions.allows('task.launch', target)) ?? teams[0];
    return team?.uidOwner ?? `principal:${this.self}`;
  }

  /** See `Access.limitedTeam`. */
  limitedTeam(): string | null {
    if (this.limited === undefined)
      this.limited = this.allows('task.launch', ADMIN_LAUNCH) ? null : this.uidOwnerIn([]);
    return this.limited;
  }

  teamsAllowing(action: Action): string[] {
    const allowing = this.teams.filter(({ permissions }) => permissions.allows(action));
    return [...allowing.map(({ uidOwner }) => uidOwner), `principal:${this.self}`];
  }

  /** Returns the principal's rules, reduced to the actions that can put code into a service's tasks. */
  launchRules(): AuthorizationRule[] {
    return (['task.launch', 'secret.use', 'task.exec', 'service.write'] as const).flatMap((action) =>
      (this.rules.get(action) ?? []).map((rule) => ({ ...rule, actions: [action] })),
    );
  }

  /** Returns the lists of paths of the rules that allow the action. An empty list stands for all paths. */
  pathsOf(action: Action): (readonly string[])[] {
    return (this.rules.get(action) ?? []).map(({ paths = [] }) => paths);
  }

  /** Returns the rules that allow the action, including those that other actions imply. */
  rulesOf(action: Action): readonly AuthorizationRule[] {
    return this.rules.get(action) ?? [];
  }

  /** Returns the principal's teams as owners of uids, such as `team:shop`. */
  teamOwners(): string[] {
    return this.teams.map(({ uidOwner }) => uidOwner);
  }

  private add(action: Action, rule: AuthorizationRule): void {
    appendAt(this.rules, action, rule);
  }

  private covers(rule: AuthorizationRule, action: Action, target: Target, role: string | undefined): boolean {
    if (rule.exceptPackages === true && target.ofPackage === true) return false;
    if (rule.checksReaders === true && target.anyReader === true) return false;
    if (rule.exceptTeamRoles === true && target.teamRoles?.includes(role!) === true) return false;
    if (target.heldByOtherTeam === true && !this.reachesOtherTeam(rule, action, target)) return false;
    if (target.path !== undefined && this.isKeptFromSchedulers(rule, action, target.path)) return false;
    const allowsAnyUser =
      rule.rootInImages === true && target.imageOnly === true && target.privileged !== true;
    if (RUNS_CODE.includes(action) && !allowsAnyUser) {
      if (rule.privileged !== true && target.privileged === true) return false;
      if ((rule.users?.length ?? 0) === 0 && !this.needsNoAccount(target)) return false;
    }
    return targetKindsOf(action).every((kind) => {
      if (kind === 'user' && allowsAnyUser) return true;
      const list = rule[RULE_KEYS[kind]];
      if (list === undefined || list.length === 0 || (list.includes('*') && !list.some(isException)))
        return true;
      if (kind === 'user' && target.uidOwner !== undefined) return this.listsOwner(list, target.uidOwner);
      const value = kind === 'role' ? role : target[kind];
      if (value === undefined || (kind === 'user' && mayBeExcepted(list, value))) return false;
      return isListed(list, (item) => this.fits(item, kind, value, target));
    });
  }

  private reachesOtherTeam(
    { owners = [] }: AuthorizationRule,
    action: Action,
    { owner = '' }: Target,
  ): boolean {
    return ACTIONS[action].on !== 'resource' || owners.includes(owner) || this.allows('volume.export', {});
  }

  /** Returns whether the target runs as the principal's own user, or as `nobody` inside an image. */
  private needsNoAccount({ user, uidOwner, inImage }: Target): boolean {
    return uidOwner === undefined ? user === NOBODY && inImage === true : this.isOwn(uidOwner);
  }

  private isOwn(uidOwner: string): boolean {
    const team = teamBehind(uidOwner);
    return (
      team === SELF || team === `principal:${this.self}` || this.teams.some((one) => one.uidOwner === team)
    );
  }

  private listsOwner(users: readonly string[], uidOwner: string): boolean {
    if (uidOwner === ADMINS) return isListed(users, (item) => matchesPattern(item, NOBODY));
    if (this.isOwn(uidOwner)) return isListed([NOBODY, ...users], (item) => matchesPattern(item, NOBODY));
    // A pattern for accounts, such as `team*`, must not match `team:shop`.
    return isListed(users, (item) => (item === '*' || item.includes(':')) && matchesPattern(item, uidOwner));
  }

  /** A rule for the whole tree does not reach into other principals' schedulers, or let anyone tamper with their parent. */
  private isKeptFromSchedulers({ paths = [] }: AuthorizationRule, action: Action, path: string): boolean {
    if (path === SCHEDULERS_PATH ? action === 'tree.read' : !isBelowSchedulers(path)) return false;
    if (this.rules.has('principal.impersonate')) return false;
    return !paths.some((item) => isBelowSchedulers(item) && `${path}/`.startsWith(`${item}/`));
  }

  private fits(item: string, kind: TargetKind, value: string, target: Target): boolean {
    if (item === SELF) return value !== '' && value === this.self;
    switch (kind) {
      case 'role':
        return item === DEFAULT_ROLE ? value === '*' : matchesPattern(item, value);
      case 'user':
        return matchesPattern(parseUid(item) === null ? item : normalizeUser(item), normalizeUser(value));
      case 'framework':
        return matchesPattern(item, value) || item === target.frameworkId;
      case 'path':
        return item === '/' || value === item || value.startsWith(`${item}/`);
      default:
        return matchesPattern(item, value);
    }
  }
}

/**
 * Normalizes a user as far as is possible without asking its host: every spelling of root becomes `root`, and a uid
 * loses its sign and leading zeros.
 */
function normalizeUser(user: string): string {
  return countsAsRoot(user) ? 'root' : (parseUid(user)?.toString() ?? user);
}

/**
 * Returns whether `user` is a uid that may belong to a user whom the list excepts by name. For example, `['*', '-bin']`
 * must not allow bin's uid, which only the host knows. So a list with such an exception allows only the uids that it
 * lists explicitly.
 */
function mayBeExcepted(users: readonly string[], user: string): boolean {
  const isName = (text: string): boolean => !countsAsRoot(text) && parseUid(text) === null;
  if (countsAsRoot(user) || isName(user) || users.includes(normalizeUser(user))) return false;
  return users.some((item) => isException(item) && isName(item.slice(1)));
}
