export { ARCHIVE_LIMITS, MAX_UPLOAD_BYTES, type ArchiveLimits } from './archive-limits.js';
export { InvariantError, assert, must, unreachable } from './assert.js';
export { backoffMs, exactBackoffMs, nextBackoffMs, type BackoffOptions } from './backoff.js';
export {
  ByteReader,
  ByteWriter,
  MalformedError,
  compareBytes,
  concatBytes,
  equalBytes,
  shortAscii,
  utf8Decode,
  utf8Encode,
  utf8Length,
} from './bytes.js';
export { crc32c } from './crc32c.js';
export { CATALOGUE, type Certainty } from './error-catalogue.js';
export type { ErrorCode } from './error-codes.js';
export { TepuiError, errorMessage, isErrorCode, newerFormat, orElse } from './errors.js';
export { ARENA_PIECE_BYTES, Arena, ENTRY_ARENA, MESSAGE_ARENA } from './arena.js';
export { FRONT_BYTES, copyWithFront, takeFront, withFront } from './front.js';
export { LEVEL_OF, PREVIOUS_RELEASE, PROTOCOL_OF, SUPERVISOR_EXPIRY } from './gates.js';
export { hash64, type Hash64 } from './hash64.js';
export {
  ORCHESTRATOR_ID,
  ORCHESTRATOR_NAME,
  ORCHESTRATOR_PRINCIPAL,
  memberOf,
  nodeId,
  type AgentId,
  type Brand,
  type ClusterId,
  type ExecutorId,
  type FrameworkId,
  type MemberId,
  type NodeId,
  type OfferId,
  type SessionId,
  type TaskId,
} from './ids.js';
export {
  REGISTRY_NAME,
  imageReferenceOf,
  namesRegistry,
  registryAddressOf,
  type ImageReference,
} from './image-reference.js';
export { registryTokenExpiryMs } from './registry-tokens.js';
export {
  COMMON_CAPABILITIES,
  describeAccess,
  isCommonHostPath,
  isEmptyAccess,
  isPathWithin,
  mergeAccess,
  missingAccess,
  type HostAccess,
} from './host-access.js';
export {
  FLOATING_LABELS,
  vrrpRouterId,
  ipv4ToNumber,
  numberToIpv4,
  parseSubnet,
  subnetHas,
  subnetsOverlap,
} from './ipv4.js';
export {
  CONTAINER_HOSTNAME,
  DEFAULT_CAPABILITIES,
  HOST_GATEWAY,
  isOptionFault,
  parseAddedCapability,
  parseCapability,
  parseExtraHost,
  parseGroup,
  parseImageUser,
  parseSignal,
  parseTmpfs,
  sysctlNamespace,
  type ExtraHost,
  type OptionFault,
  type Tmpfs,
} from './docker-options.js';
export { KeyedQueue } from './keyed-queue.js';
export { describePathProblem, pathFault, pathProblem, type PathProblem } from './node-path.js';
export { PathTrie } from './path-trie.js';
export type { Clock, Logger, Random, TimerHandle, Timers, Timing } from './ports.js';
export { BoundedQueue } from './queue.js';
export { TurnBudget, type SliceQueue } from './turn-budget.js';
export { SeededRandom, below, between, chance, pick, randomHex } from './random.js';
export { afterAbout, repeat } from './repeat.js';
export { SlidingList } from './sliding-list.js';
export type { SnapshotChunk } from './snapshot-chunk.js';
export { placeOf, type RecordPlace } from './record-place.js';
export {
  DELETED,
  KEY_AT,
  NAME_AT,
  beginItem,
  isDeletion,
  itemEnd,
  nameEnd,
  recordAt,
  type RecordRun,
} from './record-run.js';
export { bytesOf, compareWords, copyWords, wordsOf } from './words.js';
export { appendAt, groupBy, index, unindex } from './set-index.js';
export { scrubbedJson } from './scrub.js';
export * from './text/index.js';
export { findTrailer, withTrailer } from './trailer.js';
export { Shares } from './shares.js';
export { TEAM_SHARES, TeamTally, type TeamShare } from './team-shares.js';
export { remembered } from './remembered.js';
export { usualOwnerOf } from './usual-ports.js';
export { precomputed } from './precomputed.js';
export { DEFAULT_USER_LABEL } from './default-user.js';
export * from './shared-constants.js';
