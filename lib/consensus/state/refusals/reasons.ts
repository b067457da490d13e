// The reasons for which apply refuses a command that a session may carry, with their error codes and their texts.
// Sessions store a reason's name and arguments, so those must never change. The texts may be reworded freely.
import { describePathProblem, type ErrorCode, type PathProblem } from '../../../base/primitives/index.js';
import { describeSubject as what, type Subject } from './subjects.js';

const CHARACTERS: Readonly<Record<number, string>> = { 0x2f: 'a slash', 0x5c: 'a backslash' };

/** The arguments of each reason. */
export interface ReasonArguments {
  // Sizes and ids.
  textTooLong: [subject: Subject, length: number, limit: number];
  tooLong: [subject: Subject, id: string, length: number, limit: number];
  tooMany: [subject: Subject, count: number, limit: number];
  tooManyKinds: [subject: Subject, id: string, count: number, limit: number];
  emptyId: [subject: Subject, id: string];
  idCharacter: [subject: Subject, character: number, at: number];
  emptyMesosId: [subject: Subject];
  mesosIdCharacter: [subject: Subject, id: string, character: number, at: number];
  // Sessions and growth.
  acknowledgesAhead: [below: number, sequence: number];
  tooManyResults: [session: string, kept: number, limit: number];
  stateTooLarge: [mb: number];
  teamBytes: [mb: number];
  teamRecords: [count: number];
  tooManyRecords: [count: number, limit: number];
  lowDisks: [...masters: (string | number)[]];
  // Frameworks.
  unknownFramework: [id: string];
  frameworkRemoved: [id: string];
  failedOver: [];
  subscribedAgain: [id: string];
  subscriptionOfOldTerm: [term: number, now: number];
  builtInId: [id: string];
  builtInTeardown: [id: string];
  identityChanged: [field: string, from: string, to: string];
  noRole: [];
  emptyRole: [];
  unsortedRoles: [];
  foreignRole: [role: string];
  foreignSuppressedRole: [role: string];
  // Agents and offers.
  unknownAgent: [id: string];
  agentRemoved: [id: string];
  agentUnreachable: [id: string];
  agentInactive: [id: string, mode: string];
  offersOfOldTerm: [term: number, now: number];
  offersOfOldSubscription: [];
  offersTaken: [];
  // Tasks and executors.
  noTasks: [];
  agentFull: [agent: string, space: number, count: number];
  unacknowledgedTasks: [framework: string, count: number];
  taskExists: [task: string];
  wrongAgent: [task: string, agent: string];
  noResources: [task: string];
  agentTooOld: [task: string, host: string];
  agentLacksRootInImages: [task: string, host: string];
  emptyGroup: [];
  duplicateInGroup: [task: string];
  overlapsGroup: [task: string];
  overlapsExecutor: [task: string];
  executorDiffers: [executor: string];
  shortage: [subject: Subject, id: string, missing: string, left: string];
  indivisible: [subject: Subject, id: string, part: string, whole: string];
  unknownTask: [framework: string, task: string];
  taskEnded: [task: string];
  negativeGrace: [ms: number];
  unknownUpdate: [task: string];
  // Reservations and volumes.
  reservesForOtherRole: [role: string];
  operationExists: [id: string];
  unknownOperationStatus: [id: string];
  changesAmount: [];
  volumeInUse: [volume: string];
  volumeExists: [role: string, id: string];
  agentLacksVolumes: [host: string];
  reservationShare: [team: string, resource: string, heldMilli: number, shareMilli: number];
  // Records.
  badNamespace: [];
  recordVersion: [namespace: string, key: string, version: number, expected: number];
  writeOfOldTerm: [term: number, now: number];
  // Znodes.
  badPath: [kind: PathProblem['kind'], at: number, character: number];
  badParent: [];
  pathTooLong: [bytes: number, limit: number];
  dataTooLong: [bytes: number, limit: number];
  noNode: [path: string];
  noParent: [path: string];
  noAncestor: [path: string];
  nodeExists: [path: string];
  rootExists: [];
  undeletable: [path: string];
  notEmpty: [path: string, children: number];
  nodeVersion: [version: number, expected: number];
  forbidden: [permission: string, path: string];
  badAcl: [];
  authTooLong: [letters: number, operations: number];
  badTtl: [ms: number, limit: number];
  needlessTtl: [mode: string];
  ephemeral: [path: string];
  ephemeralParent: [path: string];
  ephemeralWithoutSession: [];
  tooManyEphemerals: [count: number, limit: number];
  nodeQuota: [path: string, wanted: number, limit: number];
  byteQuota: [path: string, wanted: number, limit: number];
  // Transactions, fences and locks.
  znodeSessionLost: [session: string];
  tooManyParents: [limit: number];
  fenceGone: [path: string];
  fenceRecreated: [path: string, found: number, expected: number];
  fenceWaits: [path: string];
  tooManySiblings: [limit: number];
  tooManyContenders: [limit: number];
  lockAcl: [];
  lockLost: [path: string, token: number];
  schedulerWaits: [path: string];
  notACall: [kind: string];
  semaphoreLimit: [found: number, wanted: number];
  subtreePolicy: [path: string];
  subtreeAcl: [path: string];
}

export type ReasonName = keyof ReasonArguments;
export type ReasonText<Name extends ReasonName> = (...values: ReasonArguments[Name]) => string;

export const REASONS: { readonly [Name in ReasonName]: readonly [ErrorCode, ReasonText<Name>] } = {
  textTooLong: [
    'TOO_LARGE',
    (subject, length, limit) => `${what(subject)} has ${length} bytes; the limit is ${limit}`,
  ],
  tooLong: [
    'TOO_LARGE',
    (subject, id, length, limit) => `${what(subject, id)} has ${length} bytes; the limit is ${limit}`,
  ],
  tooMany: [
    'TOO_LARGE',
    (subject, count, limit) => `too many ${what(subject)}: ${count}; the limit is ${limit}`,
  ],
  tooManyKinds: [
    'TOO_LARGE',
    (subject, id, count, limit) =>
      `${what(subject, id)} has ${count} kinds of resources; the limit is ${limit}`,
  ],
  emptyId: ['INVALID_ARGUMENT', (subject) => `${what(subject)} must not be empty, "." or ".."`],
  idCharacter: [
    'INVALID_ARGUMENT',
    (subject, _character, at) =>
      `${what(subject)} contains a space, slash, backslash or control character at position ${at + 1}; remove it`,
  ],
  emptyMesosId: ['INVALID_ARGUMENT', (subject) => `${what(subject)} must not be empty, "." or ".."`],
  mesosIdCharacter: [
    'INVALID_ARGUMENT',
    (subject, id, character, at) =>
      `${what(subject)} ${JSON.stringify(id)} contains ${CHARACTERS[character] ?? 'a control character'} at position ${at + 1}; remove it`,
  ],
  acknowledgesAhead: [
    'INVALID_ARGUMENT',
    (below, sequence) => `acknowledges ${below} in sequence ${sequence}`,
  ],
  tooManyResults: [
    'SESSION_LIMIT',
    (session, kept, limit) => `session ${session} keeps ${kept} answers; the limit is ${limit}`,
  ],
  stateTooLarge: [
    'GROWTH_REFUSED',
    (mb) =>
      `The cluster's state would exceed the ${mb} MB that the masters' memory allows, so new work is refused. Delete data, or raise memoryBudgetMb on every master.`,
  ],
  teamBytes: [
    'QUOTA_EXCEEDED',
    (mb) =>
      `Your team or scheduler has filled its ${mb} MB of the masters' state. Delete znodes, tasks, secrets or specs that it no longer needs, or raise memoryBudgetMb on every master.`,
  ],
  teamRecords: [
    'QUOTA_EXCEEDED',
    (count) => `Your team has its share of ${count} records of this kind in the masters' state. Remove some.`,
  ],
  tooManyRecords: [
    'GROWTH_REFUSED',
    (count, limit) =>
      `the cluster's state has ${count} records and its limit is ${limit}, so new work is refused. Delete znodes or other data`,
  ],
  lowDisks: ['GROWTH_REFUSED', (...masters) => lowDisks(masters)],
  unknownFramework: ['UNKNOWN_FRAMEWORK', (id) => `framework ${id} is not known`],
  frameworkRemoved: ['FRAMEWORK_REMOVED', (id) => `framework ${id} has been removed`],
  failedOver: ['FRAMEWORK_DISCONNECTED', () => 'Framework failed over'],
  subscribedAgain: ['STALE_CONNECTION', (id) => `framework ${id} has subscribed anew since`],
  subscriptionOfOldTerm: [
    'NOT_LEADER',
    () => 'the subscription was not applied, because a leader was elected after it was proposed. Try again',
  ],
  builtInId: ['INVALID_ARGUMENT', (id) => `${id} is the id of the built-in framework; use another`],
  builtInTeardown: ['INVALID_ARGUMENT', (id) => `${id} is built in; delete its services and jobs instead`],
  identityChanged: [
    'INVALID_ARGUMENT',
    (field, from, to) =>
      `framework_info.${field} cannot change from ${JSON.stringify(from)} to ${JSON.stringify(to)}; keep it, or subscribe as a new framework`,
  ],
  noRole: ['INVALID_ARGUMENT', () => 'a framework needs a role'],
  emptyRole: ['INVALID_ARGUMENT', () => 'a role must not be empty'],
  unsortedRoles: ['INVALID_ARGUMENT', () => 'roles must be sorted, each once'],
  foreignRole: [
    'INVALID_ARGUMENT',
    (role) =>
      `the role ${role} is not one of the framework's roles. Add it to the roles of the FrameworkInfo`,
  ],
  foreignSuppressedRole: [
    'INVALID_ARGUMENT',
    (role) =>
      `the suppressed role ${role} is not one of the framework's roles. Add it to the roles of the FrameworkInfo`,
  ],
  unknownAgent: ['UNKNOWN_AGENT', (id) => `agent ${id} is not registered`],
  agentRemoved: ['AGENT_REMOVED', (id) => `agent ${id} was removed`],
  agentUnreachable: ['AGENT_UNREACHABLE', (id) => `agent ${id} is unreachable`],
  agentInactive: ['INVALID_OFFER', (id, mode) => `agent ${id} is ${mode}`],
  offersOfOldTerm: [
    'INVALID_OFFER',
    () => 'the offers are invalid, because a leader was elected after they were made. Wait for new offers',
  ],
  offersOfOldSubscription: [
    'INVALID_OFFER',
    () => 'the framework has subscribed again since the offers were made',
  ],
  offersTaken: ['INVALID_OFFER', () => 'the offered resources are no longer free'],
  noTasks: ['INVALID_ARGUMENT', () => 'a launch without tasks'],
  agentFull: [
    'TOO_LARGE',
    (agent, space, count) => `agent ${agent} has room for ${space} more tasks, not ${count}`,
  ],
  unacknowledgedTasks: [
    'TOO_LARGE',
    (framework, count) =>
      `framework ${framework} has ${count} terminal tasks with unacknowledged status updates. Acknowledge them before launching more tasks`,
  ],
  taskExists: ['TASK_EXISTS', (task) => `task ${task} exists; use another task_id`],
  wrongAgent: [
    'INVALID_ARGUMENT',
    (task, agent) => `agent_id of task ${task} must be ${agent}, as in the offers`,
  ],
  noResources: ['INVALID_ARGUMENT', (task) => `task ${task} asks for no resources`],
  agentTooOld: [
    'UNSUPPORTED',
    (task, host) => `task ${task} uses a feature that agent ${host} lacks; upgrade agent ${host} to run it`,
  ],
  agentLacksRootInImages: [
    'UNSUPPORTED',
    (task, host) => `task ${task} uses rootInImages; upgrade agent ${host} to run it`,
  ],
  emptyGroup: ['INVALID_ARGUMENT', () => 'a task group needs a task'],
  duplicateInGroup: ['INVALID_ARGUMENT', (task) => `the group has two tasks with the id ${task}`],
  overlapsGroup: ['INVALID_ARGUMENT', (task) => `the resources of task ${task} overlap others of its group`],
  overlapsExecutor: [
    'INVALID_ARGUMENT',
    (task) => `the resources of task ${task} overlap those of its executor`,
  ],
  executorDiffers: [
    'INVALID_ARGUMENT',
    (executor) =>
      `executor ${executor} runs on this agent with another ExecutorInfo or role; send the same, or use another executor_id`,
  ],
  shortage: [
    'INSUFFICIENT_RESOURCES',
    (subject, id, missing, left) =>
      `${what(subject, id)} needs ${missing} more than is available (${left || 'nothing'})`,
  ],
  indivisible: [
    'INVALID_ARGUMENT',
    (subject, id, part, whole) => `${what(subject, id)} names ${part}, a part of ${whole}; take it whole`,
  ],
  unknownTask: ['UNKNOWN_TASK', (framework, task) => `framework ${framework} has no task ${task}`],
  taskEnded: ['TASK_ENDED', (task) => `task ${task} has already ended`],
  negativeGrace: ['INVALID_ARGUMENT', (ms) => `a grace of ${ms} ms`],
  unknownUpdate: [
    'UNKNOWN_UPDATE',
    (task) =>
      `the uuid is not that of the oldest unacknowledged update of task ${task}. Acknowledge each update once, and in order`,
  ],
  reservesForOtherRole: [
    'INVALID_ARGUMENT',
    (role) => `a framework reserves only for the role of its offers, ${role}`,
  ],
  operationExists: ['INVALID_ARGUMENT', (id) => `operation ${id} exists; use another id`],
  unknownOperationStatus: [
    'UNKNOWN_UPDATE',
    (id) => `operation ${id} has no unacknowledged status with this uuid`,
  ],
  changesAmount: ['INVALID_ARGUMENT', () => 'the operation would change the amount of a resource'],
  volumeInUse: ['INVALID_ARGUMENT', (volume) => `volume ${volume} is in use; stop its tasks first`],
  volumeExists: [
    'INVALID_ARGUMENT',
    (role, id) => `role ${role} has a volume ${id} on this agent; use another id`,
  ],
  reservationShare: [
    'QUOTA_EXCEEDED',
    (team, resource, held, share) =>
      `${team} would reserve ${held / 1000} ${resource}, and its share is ${share / 1000}; unreserve some, or ask an admin for the action role.reserve`,
  ],
  agentLacksVolumes: ['UNSUPPORTED', (host) => `upgrade agent ${host} to create volumes on it`],
  badNamespace: ['INVALID_ARGUMENT', () => 'a namespace has 1 to 63 lowercase letters, digits and dashes'],
  recordVersion: [
    'BAD_VERSION',
    (namespace, key, version, expected) =>
      `${namespace} ${key} has version ${version}, not ${expected}; read it again`,
  ],
  writeOfOldTerm: [
    'NOT_LEADER',
    () => 'the write was not applied, because a leader was elected after it was proposed. Try again',
  ],
  badPath: ['BAD_ARGUMENTS', (kind, at, character) => describePathProblem({ kind, at, character })],
  badParent: ['BAD_ARGUMENTS', () => 'a path must start with / and hold no NUL'],
  pathTooLong: ['TOO_LARGE', (bytes, limit) => `a path of ${bytes} bytes; the limit is ${limit}`],
  dataTooLong: ['TOO_LARGE', (bytes, limit) => `${bytes} bytes of data; the limit is ${limit}`],
  noNode: ['NO_NODE', (path) => `${path} does not exist`],
  noParent: ['NO_NODE', (path) => `the parent of ${path} does not exist`],
  noAncestor: ['NO_NODE', (path) => `${path} does not exist, and the caller may not create it`],
  nodeExists: ['NODE_EXISTS', (path) => `${path} exists`],
  rootExists: ['NODE_EXISTS', () => 'the root always exists'],
  undeletable: ['BAD_ARGUMENTS', (path) => `${path === '/' ? 'the root' : path} cannot be deleted`],
  notEmpty: ['NOT_EMPTY', (path, children) => `${path} has ${children} children`],
  nodeVersion: [
    'BAD_VERSION',
    (version, expected) =>
      `the znode has version ${version}, but the request expected ${expected}. Read it again`,
  ],
  forbidden: ['NO_AUTH', (permission, path) => `no permission to ${permission} ${path}`],
  badAcl: [
    'INVALID_ACL',
    () =>
      'the ACL is empty, has an unknown scheme or an invalid id, or uses `auth` although the client is not authenticated',
  ],
  authTooLong: [
    'INVALID_ACL',
    (letters, operations) => `\`auth\` stands for ${letters} letters in ${operations} operations`,
  ],
  badTtl: ['BAD_ARGUMENTS', (ms, limit) => `a time to live of ${ms} ms; 1 to ${limit} are allowed`],
  needlessTtl: ['BAD_ARGUMENTS', (mode) => `a time to live for a node of mode ${mode}`],
  ephemeral: ['BAD_VERSION', (path) => `${path} is ephemeral`],
  ephemeralParent: ['NO_CHILDREN_FOR_EPHEMERALS', (path) => `the parent of ${path} is ephemeral`],
  ephemeralWithoutSession: ['BAD_ARGUMENTS', () => 'an ephemeral node needs a session to belong to'],
  tooManyEphemerals: [
    'GROWTH_REFUSED',
    (count, limit) =>
      `the session has ${count} ephemeral znodes; the limit is ${limit}, and lower with long paths. Delete some, or use another session`,
  ],
  nodeQuota: [
    'QUOTA_EXCEEDED',
    (path, wanted, limit) =>
      `the write would bring ${path} and its descendants to ${wanted} nodes, above the hard quota of ${limit}`,
  ],
  byteQuota: [
    'QUOTA_EXCEEDED',
    (path, wanted, limit) =>
      `the write would bring ${path} and its descendants to ${wanted} bytes of data, above the hard quota of ${limit}`,
  ],
  znodeSessionLost: ['ZNODE_SESSION_LOST', (session) => `znode session ${session} has ended`],
  tooManyParents: ['TOO_LARGE', (limit) => `a transaction creates at most ${limit} parents`],
  fenceGone: ['FENCED', (path) => `${path} does not exist`],
  fenceRecreated: [
    'FENCED',
    (path, found, expected) => `${path} was created at revision ${found}, not ${expected}`,
  ],
  fenceWaits: ['FENCED', (path) => `${path} still waits for its lock`],
  tooManySiblings: [
    'TOO_LARGE',
    (limit) => `the locks of a transaction's fences and semaphores have over ${limit} children`,
  ],
  tooManyContenders: ['TOO_LARGE', (limit) => `the lock has ${limit} contenders, the most there may be`],
  lockAcl: [
    'NO_AUTH',
    () =>
      "the lock's ACL must let the caller create, delete and read; a new lock inherits its parent's ACL, so create the lock's znode with an ACL of its own",
  ],
  lockLost: ['LOCK_LOST', (path, token) => `the scheduler's lock ${path} with token ${token} is gone`],
  schedulerWaits: ['LOCK_LOST', (path) => `the scheduler's contender ${path} still waits for its lock`],
  notACall: ['INVALID_ARGUMENT', (kind) => `${kind} cannot carry a transaction`],
  semaphoreLimit: [
    'INVALID_ARGUMENT',
    (found, wanted) =>
      `the semaphore's contenders have the limit ${found}, not ${wanted}; use the same limit, or wait until they have all left`,
  ],
  subtreePolicy: [
    'PERMISSION_DENIED',
    (path) => `the caller's policies do not let it delete ${path}, which is in the subtree`,
  ],
  subtreeAcl: [
    'NO_AUTH',
    (path) => `the ACL of ${path} does not let the caller read and delete its children`,
  ],
};

/** `masters` holds each master's id, followed by its free megabytes, or by -1 if those are unknown. */
function lowDisks(masters: readonly (string | number)[]): string {
  const facts: string[] = [];
  for (let i = 0; i < masters.length; i += 2) {
    const amount = masters[i + 1] === -1 ? 'too little' : `only ${masters[i + 1]} MB of`;
    facts.push(`${masters[i]} has ${amount} free disk`);
  }
  const where = facts.length === 1 ? 'its data directory' : 'their data directories';
  return `Master ${facts.join(' and master ')}, so new work is refused. Free some space in ${where}.`;
}
