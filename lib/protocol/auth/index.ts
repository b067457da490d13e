export { ANONYMOUS, FULL_ACCESS, stringsIn, type Access, type Principal } from './access.js';
export { accountNamed, accountOf, schedulerOwnerAt, shareNameOf, znodeAccount } from './accounts.js';
export { ACTION_NAMES, ACTIONS, isAction, targetKindsOf, type Action } from './actions.js';
export { parseAuthorization, type ParsedAuthorization } from './authorization-header.js';
export { BUILT_IN_POLICIES, HOST_LOCK, HOST_PRINCIPAL_PREFIX, isBoundTo, type Policy } from './policies.js';
export type {
  AccessQuestion,
  Authenticated,
  Authenticator,
  Authorizer,
  Credentials,
} from './module-types.js';
export { findExcess } from './delegation.js';
export {
  Permissions,
  RULE_KEYS,
  RUNS_CODE,
  mixesImagesAndHost,
  namesLaunchRole,
  type AuthorizationRule,
} from './rules.js';
export { hostUserHint, rootInImagesHint, teamRoleHint } from './hints.js';
export { describeTarget, type ApiIdentity, type Target } from './target.js';
export { TOKEN_DIGEST, matchesHash, hashSecret, newToken, tokenIdOf } from './tokens.js';
export { checkPrincipalName, describeFault, policyFault } from './validate.js';
export { SELF, matchesPattern } from './patterns.js';
export { MESOS_ACL_KINDS, importMesosAcls, type MesosAcls, type MesosEntity } from './mesos-acls.js';
export {
  UNRESTRICTED,
  checkLaunch,
  launchGrant,
  combinedGrant,
  intersectGrants,
  grantAllows,
  isLimited,
  mayLaunch,
  mayUseHostNetwork,
  rulesAllowing,
  toLaunchGrant,
  type AuthorGrant,
  type LaunchRights,
  type LaunchGrant,
} from './launch.js';
export { countsAsRoot, userFault, parseUid } from './unix-users.js';
export { REBOOT_LOCK_HOLDER_PREFIX, describeLockHolder, namesLockHolder } from './host-lock.js';
export {
  ADMIN_LAUNCH,
  HISTORY_ROLE,
  HISTORY_SERVERS_SECRET,
  isHistorySecret,
  isAdminOnly,
} from './history-guard.js';
export {
  SCHEDULERS_PATH,
  isBelowSchedulers,
  parseSchedulerPath,
  schedulerPathOf,
  schedulersPathOf,
  teamSchedulerPathOf,
  teamSchedulersPathOf,
} from './scheduler-paths.js';
export {
  ADMINS,
  DEFAULT_UIDS,
  NOBODY,
  installationOwner,
  takesOwnerUid,
  teamBehind,
  type UidRange,
} from './uid-owners.js';
export { checkIfVisible, describeUnknownTarget, knowsTarget } from './disclosure.js';
