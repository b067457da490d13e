// Decides whether one principal has all rights of another, so that it may hand them to a task. The comparison errs
// towards no: a single rule of the giver must cover each rule, and an exception counts as covered only if it is repeated
// or plainly concerns other names.
import { ACTION_NAMES, targetKindsOf, type Action } from './actions.js';
import { DEFAULT_ROLE, SELF, isException, isListed, matchesPattern } from './patterns.js';
import { RULE_KEYS, RUNS_CODE, type AuthorizationRule, type Permissions } from './rules.js';
import { isBelowSchedulers } from './scheduler-paths.js';
import type { TargetKind } from './target.js';
import { NOBODY } from './uid-owners.js';
import { countsAsRoot, parseUid } from './unix-users.js';

/** A rule's list, split into its ordinary items and its exceptions. An unrestricted list has the item `*`, or `/`. */
interface Items {
  readonly allowed: readonly string[];
  readonly excepted: readonly string[];
}

interface Side {
  readonly permissions: Permissions;
  readonly rule: AuthorizationRule;
}

/** Returns a right that `wanted` has and `giver` lacks, as an action or as `team:NAME`. Null if there is none. */
export function findExcess(giver: Permissions, wanted: Permissions): string | null {
  const isCovered = (action: Action, rule: AuthorizationRule): boolean =>
    giver
      .rulesOf(action)
      .some((own) => coversRule(action, { permissions: giver, rule: own }, { permissions: wanted, rule }));
  return (
    wanted.teamOwners().find((team) => !giver.teamOwners().includes(team)) ??
    // The actions that others imply come first in the list, and would say little.
    ACTION_NAMES.findLast((action) => !wanted.rulesOf(action).every((rule) => isCovered(action, rule))) ??
    null
  );
}

function coversRule(action: Action, own: Side, wanted: Side): boolean {
  for (const limit of ['exceptPackages', 'checksReaders', 'exceptTeamRoles'] as const)
    if (own.rule[limit] === true && wanted.rule[limit] !== true) return false;
  if (RUNS_CODE.includes(action) && wanted.rule.privileged === true && own.rule.privileged !== true)
    return false;
  return targetKindsOf(action).every((kind) => {
    if (kind === 'user') return coversUsers(action, own, wanted);
    const [held, asked] = [itemsOf(own, kind), itemsOf(wanted, kind)];
    return coversItems(kind, held, asked) && (kind !== 'path' || coversSchedulers(own, held, asked));
  });
}

function itemsOf({ permissions, rule }: Side, kind: TargetKind): Items {
  const list = rule[RULE_KEYS[kind]] ?? [];
  if (list.length === 0) return { allowed: [kind === 'path' ? '/' : '*'], excepted: [] };
  const named = (item: string): string => (item === SELF ? permissions.self : item);
  return {
    allowed: list.filter((item) => !isException(item)).map(named),
    excepted: list.filter(isException).map((item) => named(item.slice(1))),
  };
}

function coversItems(kind: TargetKind, held: Items, asked: Items): boolean {
  const isHarmless = (exception: string): boolean =>
    asked.excepted.includes(exception) || asked.allowed.every((item) => areDisjoint(kind, exception, item));
  return (
    asked.allowed.every((item) => held.allowed.some((own) => coversItem(kind, own, item))) &&
    held.excepted.every(isHarmless)
  );
}

function coversItem(kind: TargetKind, own: string, item: string): boolean {
  if (kind === 'path') return own === '/' || `${item}/`.startsWith(`${own}/`);
  if (own === '*' || own === item) return true;
  // A framework also matches by its id, and a user by its uid, so a prefix proves nothing for them.
  if (kind === 'framework' || kind === 'user' || item === DEFAULT_ROLE) return false;
  return own.endsWith('*') && item.startsWith(own.slice(0, -1));
}

function areDisjoint(kind: TargetKind, exception: string, item: string): boolean {
  if (kind === 'framework') return false;
  if (kind !== 'user') return !coversItem(kind, exception, item) && !coversItem(kind, item, exception);
  const isPlainName = (user: string): boolean => !user.endsWith('*') && parseUid(user) === null;
  return isPlainName(exception) && isPlainName(item) && !countsAsRoot(item) && exception !== item;
}

/** A rule for the whole tree leaves out the znodes of schedulers, unless its principal may impersonate. */
function coversSchedulers({ permissions }: Side, held: Items, asked: Items): boolean {
  if (permissions.allows('principal.impersonate')) return true;
  const reaching = held.allowed.filter(isBelowSchedulers);
  return asked.allowed
    .filter(isBelowSchedulers)
    .every((item) => reaching.some((own) => coversItem('path', own, item)));
}

function coversUsers(action: Action, own: Side, wanted: Side): boolean {
  const [heldList, askedList] = [own.rule.users ?? [], wanted.rule.users ?? []];
  const runsCode = RUNS_CODE.includes(action);
  const held = itemsOf(own, 'user');
  const hasAll =
    (heldList.length > 0 || !runsCode) && held.allowed.includes('*') && held.excepted.length === 0;
  if (hasAll || (heldList.length === 0 && !runsCode)) return true;
  if (wanted.rule.rootInImages === true && own.rule.rootInImages !== true) return false;
  const listsNobody = (list: readonly string[]): boolean =>
    isListed(list, (item) => matchesPattern(item, NOBODY));
  // A rule also covers its principal's own uid, which for another principal only a rule for all users includes.
  if (listsNobody([NOBODY, ...askedList])) {
    if (own.permissions.self !== wanted.permissions.self || !listsNobody([NOBODY, ...heldList])) return false;
  }
  const asked = itemsOf(wanted, 'user');
  // An exception for `nobody` closes the giver's own uids, which are not all the other principal's own.
  const hasSameUids =
    own.permissions.self === wanted.permissions.self &&
    own.permissions.teamOwners().every((team) => wanted.permissions.teamOwners().includes(team));
  const namesOwners = asked.allowed.some((item) => item === '*' || item.includes(':'));
  if (!hasSameUids && namesOwners && !listsNobody([NOBODY, ...heldList])) return false;
  if (runsCode && askedList.length === 0) return heldList.length === 0 || listsNobody(heldList);
  return asked.allowed.length === 0 || (heldList.length > 0 && coversItems('user', held, asked));
}
