export { Authority } from './authority.js';
export type {
  AccessHooks,
  Admission,
  AuthMode,
  AuthSettings,
  AuthenticatedCall,
  CallOutcome,
  CallRequest,
  AccessDecision,
} from './types.js';
export { authHandlers, type PrincipalWork } from './service.js';
export {
  checkFramework,
  checkTask,
  executorFilter,
  mayExecAsRoot,
  seesCommandValues,
  seesFramework,
  seesTask,
  taskTarget,
} from './targets.js';
export { seesFrameworkRole, visibleShare } from './framework-roles.js';
export { VisibleState, mapListing, type TaskSelection } from './visible-state.js';
export {
  SOFTWARE_NAMESPACE,
  UPLOAD_NAMESPACE,
  fileRefusal,
  teamOf,
  holdsFile,
  isUploadComplete,
} from './holdings.js';
export {
  imageRefusal,
  mayRunFrom,
  ownRepositoryOf,
  recordedRole,
  repositoryRoleWrite,
} from './repositories.js';
export { hostOf } from './host.js';
export {
  ACCESS_NAMESPACES,
  POLICY_NAMESPACE,
  TOKEN_NAMESPACE,
  apiGenerationOf,
  storedToken,
} from './records.js';
export { keepRevokedTokens } from './restored-tokens.js';
export { checkAgentClient } from './agent-clients.js';
export { TreeGuard, type TreeAction, type TreeCaller } from './tree-guard.js';
export { callOf, teamsOf } from './caller-access.js';
export { otherTeamsRoles } from './team-roles.js';
export { keepUids } from './uids.js';
export { storedIdentity } from './stored-identity.js';
export {
  apiAccessOf,
  endedTokenDeletions,
  findLiveTask,
  mintTaskToken,
  storedTaskToken,
} from './task-tokens.js';
export { resourceTarget } from './conversions.js';
export { namedPrincipal } from './resource-owners.js';
export { abandonmentTest, leftover, resourcesOf } from './leftovers.js';
export { teamReservationsOn, type TeamReservation } from './team-reservations.js';
