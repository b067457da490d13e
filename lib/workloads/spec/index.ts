/** Defines and validates the specs of services, jobs and volumes, for the masters, the SDK and the CLI. */
export { keyed, type Problem } from '../../base/documents/index.js';
export { withoutDefaults } from './brief.js';
export { canonicalJson, instanceHash } from './canonical.js';
export type { HealthCheck, ReadinessCheck } from './checks.js';
export type { ContainerSpec } from './container.js';
export { MOST_RANKS, type GangSpec } from './gang.js';
export { inspectImage, unreadImageError, unreadImageText, type ImageInspection } from './image-inspection.js';
export type { JobInput, JobSpec } from './job.js';
export { launchProblems } from './launch.js';
export { keepsAddresses, onChangeOf } from './lookup-rules.js';
export type { LookupSpec } from './lookups.js';
export { groupOf, inGroup, instanceHostName, looksPublic, serviceLabels } from './dns-labels.js';
export {
  checkSpec,
  parseSpecIdentity,
  parseSpec,
  shapeOfKind,
  type CheckedSpec,
  type Spec,
} from './parse.js';
export {
  DEFAULT_DEADLINE,
  MOST_DEPENDENCIES,
  mostInstances,
  type ServiceInput,
  type ServiceSpec,
} from './service.js';
export { withDefaultRoles } from './default-roles.js';
export {
  decodeSpec,
  encodeSpec,
  newKeysInUse,
  withLaterDefaults,
  withoutLaterDefaults,
} from './compat/index.js';
export { specRefusals } from './refusals.js';
export { describeSchedule, type ScheduleDescription } from './schedules/describe.js';
export { pastScheduleWarnings, shareWarnings, specWarnings } from './warnings.js';
export {
  acmeSecrets,
  balancerSecrets,
  describeSecretUsers,
  secretReferences,
  takesPasswordsFrom,
  usesSecret,
} from './secrets.js';
export { RENDER_LIMIT_MS, renderSpec, type LookupEndpoint } from './templates.js';
export {
  containerPath,
  containersOf,
  findCycle,
  findCycleIn,
  findWaitCycle,
  isOneOff,
  portVariable,
  prerequisitesOf,
  requiredJobs,
} from './views.js';
export { JOB_PREFIX, sandboxPath, serviceName } from './fields.js';
export { MARATHON_ANNOTATION, marathonVariables, podVariables } from './marathon/environment.js';
export { labelRoutes, type LabelRoute } from './marathon/haproxy-labels.js';
export {
  assignedServicePort,
  hasServicePorts,
  namedServicePort,
  withoutAssignedPorts,
  type AssignedPorts,
} from './marathon/service-ports.js';
export {
  isIsoSchedule,
  lastSlot,
  parseSchedule,
  repetitionFault,
  type NextSlot,
} from './schedules/schedule.js';
export { MOST_PIDS, TUNING_KEYS, dockerKeysInUse, ulimitRange } from './docker-options.js';
export { GUARD_KEYS, parseRate } from './route-rules.js';
export { changedGuards } from './route-checks.js';
export { expandRoutes, firstRuleKey, type LbSpec, type RouteSpec } from './routes.js';
export { mayUseUnofferedHostPort } from './host-ports.js';
export {
  adminOnlyKey,
  waitsForUnreachableWriter,
  exclusiveSources,
  waitsForUnreachableTask,
  stopsBeforeSuccessor,
  unreachablePolicy,
  writtenShares,
} from './sole-users.js';
export { writesSharedVolume } from './shared-volumes.js';
export { BUNDLE_DIRECTORY, MAX_BUNDLE_BYTES } from './bundle.js';
export { faultLine, kindOf, volumeSpecOf } from './compat/volumes.js';
export type { BackupSpec } from './backup.js';
export type { VolumeInput, WorkloadVolumeSpec } from './volume.js';
export { DEFAULT_REPLACE_AFTER, hasReplicas } from './unreachable.js';
export { rebalanceObstacle, wantsRebalancing } from './rebalance.js';
export { ENTRYPOINT_WORDS, networksOpenTo, oneOffCopy, writtenEntrypoint } from './one-off-copy.js';
export { DEFAULT_MAX_LOSS, copyFields } from './copies.js';
export { networkKeysInUse } from './network-options.js';
export { absentFieldWarnings, type AbsentField } from './placement-fields.js';
export { ALIAS } from './names.js';
export type { PortSpec } from './ports.js';
export { withHiddenValues } from './hidden-values.js';
export { KEEPS_IMAGE_VOLUMES, unkeptVolumeText, unkeptVolumes } from './unkept-volumes.js';
export { localUpload } from './compat/index.js';
