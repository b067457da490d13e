export {
  AGENT_PROTOCOL,
  agentInfoExtension,
  agentService,
  relayedCall,
  type RelayedCall,
  type WireAgentMessage,
  type AgentMethods,
  type AgentRegistered,
  type WireRunExit,
  type WireFrameworkMessage,
  type ExecutorRun,
  type WireMasterMessage,
  type RegisterAgent,
  type WireStatusUpdate,
  type WireTaskExit,
  type WireTaskRef,
  type WireTaskReport,
  type VolumeDirectory,
  type VolumeUse,
} from './services/agent.js';
export type { MessageCodec } from './codec.js';
export { errorFromRefusal, refusalOf, type ReadConsistency, type WireRefusal } from './services/common.js';
export { FrameSplitter, type FrameVisitor } from './frames/frame-splitter.js';
export { FrameBatch, decodeFrames, type NumberedFrame } from './frames/frames.js';
export { framesWithLength, encodeWithLength } from './frames/frames-message.js';
export {
  CLIENT_MESSAGE_LIMIT_BYTES,
  CLIENT_REPLY_LIMIT_BYTES,
  FRAME_BATCH_BYTES,
  FRAME_LIMIT_BYTES,
  PEER_MESSAGE_LIMIT_BYTES,
  PEER_WINDOW_BYTES,
  RELAY_CHUNK_BYTES,
  TRASH_PAGE_ENTRIES,
  VOLUME_PART_BYTES,
  CLIENT_WINDOW_BYTES,
  DOWNLOAD_WINDOW_BYTES,
} from './limits.js';
export { mesosCodecs, mesosJson, type MesosCodecs, type MesosMessages } from './mesos/mesos-codecs.js';
export {
  decodeCall,
  decodeMesos,
  encodeMesos,
  negotiateRequest,
  negotiateResponse,
  type MesosMediaType,
  type Negotiation,
} from './mesos/mesos-http.js';
export {
  legacyPartJson,
  operatorJsonPieces,
  operatorProtobufParts,
  type LegacyParts,
  type OperatorMessages,
} from './mesos/mesos-operator.js';
export { isListing, type Lazy, type Listing } from './message/listing.js';
export { toMilliseconds, toNanoseconds } from './mesos/mesos-time.js';
export type * as executor from './mesos/generated/executor.js';
export {
  TASK_STATE_NUMBERS,
  TASK_STATUS_REASON_NUMBERS,
  TASK_STATUS_SOURCE_NUMBERS,
} from './mesos/generated/numbers.js';
export type * as maintenance from './mesos/generated/maintenance.js';
export type * as master from './mesos/generated/master.js';
export type * as quota from './mesos/generated/quota.js';
export type * as mesos from './mesos/index.js';
export type {
  EstimatedContainer,
  Estimator,
  EstimatorInput,
  Launch,
  LaunchAdditions,
  LaunchHook,
  Quantities,
  SortCandidate,
  Sorter,
} from './module-types.js';
export type { Bidi, GrpcMethod, ServerStreaming, GrpcService, CallShape, Unary } from './methods.js';
export {
  PEER_PROTOCOL,
  SNAPSHOT_VERSION,
  inboundMessage,
  outboundMessage,
  peerService,
} from './services/peer.js';
export type { Hello, Inbound, Outbound, SnapshotPart, SnapshotProgress } from './generated/peer.js';
export type * as peer from './generated/peer.js';
export { clientDescriptors, commentedSchemas } from './schema-files.js';
export type { FieldKind } from './message/layout.js';
export { fileModeText } from './mesos/file-mode.js';
export type * as agent from './mesos/generated/agent.js';
export {
  agentReply,
  agentRequest,
  largeAgentRequest,
  volumeAnswer,
  volumeCall,
  rewriteCall,
} from './services/relay.js';
export { RecordIoReader, recordIo } from './mesos/record-io.js';
export {
  schedulerService,
  type SchedulerMethods,
  type SchedulerReply,
  type SchedulerRequest,
} from './services/scheduler.js';
export { MESOS_VERSION, mesosVersion } from './mesos/mesos-version.js';
export {
  DEFAULT_COPIES_PORT,
  DEFAULT_VXLAN_PORT,
  ENCRYPTION_PROBE,
  NETWORK_PLAN,
  NETWORK_PROBE,
  type NetworkProbe,
} from './services/network.js';
export {
  BRIDGE_NETWORK,
  CLUSTER_NETWORK,
  parseContainerNetwork,
  type NetworkSpec,
  type PortMapping,
} from './containers/network.js';
export {
  REGISTRY_NAME,
  imageReferenceOf,
  namesRegistry,
  type ImageReference,
} from '../../base/primitives/index.js';
export { IMAGE_PROBE, INIT_PROBE, addsCapabilities } from './containers/parameters.js';
export { parseContainerSpec, hasImage, registryAuthsOf, type ValidatedContainer } from './containers/spec.js';
export {
  isSecretVolume,
  secretName,
  secretNamesOf,
  secretUsesOf,
  type SecretUse,
} from './mesos/secret-uses.js';
export { agentCallAction } from './mesos/agent-actions.js';
export type {
  AgentAccessQuestion,
  AgentAnswer,
  AgentQuestion,
  Question,
  SecretQuestion,
  TaskOrExecutor,
} from './services/agent-questions.js';
export {
  IMAGE_ONLY_LAUNCH,
  decodeTaskSpec,
  findAuthorizedLaunch,
  withAuthorizedLaunch,
  type AuthorizedLaunch,
} from './launch/authorized-launch.js';
export {
  restartPolicyOf,
  restartReportOf,
  restartsMessage,
  type RestartPolicy,
  type RestartReport,
} from './launch/restarts.js';
export { taskProducts } from './launch/codecs.js';
export { readStatusDetails, withStatusDetails, withoutProducts } from './launch/status-details.js';
export {
  emptyLaunch,
  findStoredInputs,
  findTaskWork,
  ownerName,
  readTaskLaunch,
  readStoredInputs,
  readTaskWork,
  type StoredInputs,
  visibleLabels,
  withTaskLaunch,
  type Delegated,
} from './launch/task-launch.js';
export { splitPodTask } from './mesos/pod-volumes.js';
export { systemMetrics } from './mesos/system-metrics.js';
export type * as api from './generated/tepui.js';
export * from './generated/services.js';
export { methodJson, ownCodec, type Given, type MethodJson } from './generated-service.js';
export { UndecodedRequest, requestFor, takingSameAs, takingUndecoded } from './undecoded.js';
export { MOST_STANDBY_IMAGES, STANDBY_IMAGES, imageKey } from './services/standby-images.js';
export { SHUTDOWN_PLAN } from './services/shutdown-plan.js';
export { COPY_STEP_BYTES, copyHeadroomBytes, copySpaceBytes } from './copy-space.js';
export { COPY_PLAN, LEASE_GRANTS, LEASE_REQUESTS } from './services/copies.js';
export { hostReport } from './services/host-report.js';
export { FINDING_CODES } from './services/finding-codes.js';
export { checkPassed, describeCheck } from './mesos/check-status.js';
export { checkSize, decodeError } from './codec.js';
export { HARD_LIMIT_FACTOR } from './limits.js';
export { LONGEST_LINE_BYTES, endOfLine } from './log-lines.js';
export { required, unknownOneofError } from './message/values.js';
export {
  WATCH_CREDIT,
  ZNODE_BATCH_BYTES,
  ZNODE_REPLY,
  ZNODE_REQUEST_STREAM,
  ZnodeBatch,
  ZnodeRequestReader,
  apiRefusal,
  encodeRefusal,
} from './services/znode-batches.js';
export { checkFieldCount } from './message/field-count.js';
export { methodLayouts } from './protos.js';
export { exitStatusFromMessage } from './mesos/exit-status-from-message.js';
export { isHostFileUri } from './mesos/host-file-uri.js';
export {
  SOFTWARE_CHECKSUM,
  SOFTWARE_PART_BYTES,
  platformName,
  softwareChecksum,
  softwareUri,
} from './mesos/software-uri.js';
export { REPOSITORY_PART_BYTES } from './services/repository-parts.js';
export { storedFileOf, type StoredFile } from './mesos/stored-file.js';
export {
  UPLOAD_DIRECTORY,
  UPLOAD_ID,
  UPLOAD_LIMITS,
  findStoredUpload,
  hasUpload,
  storedUploadUri,
  uploadUri,
} from './mesos/upload-uri.js';
export type { NamesQuestion } from './services/agent-questions.js';
export { CATALOGUE_CHANGE, NAME_RECORDS } from './services/names.js';
export { SHARED_VOLUME_SUFFIX, isSharedVolumeId } from './mesos/shared-volume-id.js';
export { CLAIM_IDS, isDnsClaim, shortPath, type ClaimOrder } from './claim-ids.js';
export type { AgentSilence } from './silence.js';
export {
  TASK_DIRECTORIES,
  scheduledTaskCodec,
  schedulerHeadCodec,
  schedulerProgressCodec,
  taskRecordCodec,
} from './services/scheduler-records.js';
export { retryAdviceFor, retryAdviceOf, schedulerRetryAdviceOf, type RetryAdvice } from './services/retry.js';
export {
  withHiddenCommandValues,
  withHiddenProgram,
  withHiddenSecrets,
  withHiddenTaskLabels,
} from './mesos/hidden-values.js';
export { API_SECRET, API_VARIABLES } from './launch/api-access.js';
