import type {
  Alarm,
  AgentSummary,
  ClusterStatus,
  FrameworkSummary,
  Interruptions,
  MemberStatus,
  NamedAmount,
  NonScalarResource,
  Restored,
  TaskSummary,
} from '../../client/index.js';

/** JSON shapes of the commands' answers. They stay as they are for ever; fields may be added. */

export interface MemberJson {
  readonly id: string;
  readonly pid: number | null;
  readonly http: string | null;
  readonly grpc: string | null;
  readonly peer: string | null;
  readonly zk: string | null;
  readonly zkPlain: string | null;
  readonly zkTls: string | null;
  readonly role: string;
  readonly voter: boolean;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly healthy: boolean;
  /** What the member's process did to itself since its start; null: it did not answer. */
  readonly interruptions: Interruptions | null;
  /** The version and commit, such as `0.2.0+1a2b3c4d`; null: unknown. */
  readonly release: string | null;
  readonly commandLevel: number | null;
}

export interface AlarmJson {
  readonly kind: string;
  readonly index: number;
  readonly values: readonly { readonly member: string; readonly digest: string }[];
}

export interface RestoredJson {
  readonly restore: string;
  readonly restoredAtMs: number;
  /** SHA-256 of the snapshot file. */
  readonly sha256: string;
  readonly snapshotClusterId: string;
  readonly snapshotCreatedAtMs: number;
  readonly snapshotRevision: number;
  readonly formerRevision: number;
}

export interface StatusJson {
  readonly clusterId: string | null;
  readonly leader: string | null;
  readonly term: number;
  /** The highest that a master has applied, or null if none is known. */
  readonly revision: number | null;
  readonly members: readonly MemberJson[];
  readonly alarms: readonly AlarmJson[];
  /** The last time that the running cluster was taken back to a snapshot. */
  readonly restored: RestoredJson | null;
  readonly warnings: readonly { readonly member: string; readonly text: string }[];
}

export function memberJson(member: MemberStatus): MemberJson {
  const { id, pid, http, grpc, peer, zk, role, voter, lastIndex, commitIndex, appliedIndex, healthy } =
    member;
  const { interruptions, zkPlain, zkTls } = member;
  const known = pid === 0 ? null : pid;
  const place = { id, pid: known, http, grpc, peer, zk, zkPlain, zkTls, role, voter };
  const build = { release: member.release || null, commandLevel: member.commandLevel || null };
  return { ...place, lastIndex, commitIndex, appliedIndex, healthy, interruptions, ...build };
}

function alarmJson({ kind, index, values }: Alarm): AlarmJson {
  return { kind, index, values: values.map(({ member, digest }) => ({ member, digest })) };
}

function restoredJson({ restore, snapshot, restoredAtMs, formerRevision }: Restored): RestoredJson {
  const { file: sha256, clusterId, createdAtMs, revision } = snapshot;
  return {
    restore,
    restoredAtMs,
    sha256,
    snapshotClusterId: clusterId,
    snapshotCreatedAtMs: createdAtMs,
    snapshotRevision: revision,
    formerRevision,
  };
}

export function statusJson(status: ClusterStatus): StatusJson {
  const { clusterId, leader, term, members, alarms, warnings } = status;
  const lists = { members: members.map(memberJson), alarms: alarms.map(alarmJson) };
  const restored = status.restored === null ? null : restoredJson(status.restored);
  return { clusterId, leader, term, revision: status.revision || null, ...lists, restored, warnings };
}

export interface AgentJson {
  readonly id: string;
  readonly name: string;
  readonly hostname: string;
  readonly state: string;
  readonly mode: string;
  readonly total: AmountsJson;
  readonly used: AmountsJson;
  readonly totalNonScalar: NonScalars;
  readonly usedNonScalar: NonScalars;
  readonly notEnforced: readonly string[];
  readonly warnings: readonly string[];
  readonly tasks: number;
  readonly http: string | null;
  readonly master: string;
  /** At its last registration; null: unknown. */
  readonly release: string | null;
  readonly protocol: number | null;
}

export interface FrameworkJson {
  readonly id: string;
  readonly name: string;
  readonly state: string;
  readonly roles: readonly string[];
  readonly used: AmountsJson;
  readonly activeTasks: number;
  readonly failoverTimeoutMs: number;
  readonly master: string;
}

export interface TaskJson {
  readonly id: string;
  readonly name: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly state: string;
  readonly reason: string;
  readonly message: string;
  readonly resources: AmountsJson;
  readonly nonScalar: NonScalars;
  readonly unacknowledgedUpdates: number;
  readonly launchedIndex: number;
  readonly launchedAtMs: number;
}

/** Scalars by resource name; `mem` and `disk` in megabytes. */
export type AmountsJson = Readonly<Record<string, number>>;

export function amounts(list: readonly NamedAmount[]): AmountsJson {
  return Object.fromEntries(list.map(({ name, value }) => [name, value]));
}

/** Ranges and sets by resource name, in Mesos's syntax. */
export type NonScalars = Readonly<Record<string, string>>;

function nonScalars(list: readonly NonScalarResource[]): NonScalars {
  return Object.fromEntries(list.map(({ name, text }) => [name, text]));
}

export function agentJson(agent: AgentSummary): AgentJson {
  const { id, name, hostname, state, mode, total, used, tasks, http, master, notEnforced, warnings } = agent;
  const resources = {
    total: amounts(total),
    used: amounts(used),
    totalNonScalar: nonScalars(agent.totalNonScalar),
    usedNonScalar: nonScalars(agent.usedNonScalar),
  };
  const { release, protocol } = agent;
  const build = { release: release || null, protocol: release === '' && protocol === 0 ? null : protocol };
  return {
    id,
    name,
    hostname,
    state,
    mode,
    ...resources,
    tasks,
    http,
    master,
    notEnforced,
    warnings,
    ...build,
  };
}

export function frameworkJson(framework: FrameworkSummary): FrameworkJson {
  const { id, name, state, roles, used, activeTasks, failoverTimeoutMs, master } = framework;
  return { id, name, state, roles, used: amounts(used), activeTasks, failoverTimeoutMs, master };
}

export function taskJson(task: TaskSummary): TaskJson {
  const { id, name, frameworkId, agentId, state, reason, message, resources } = task;
  const { unacknowledgedUpdates, launchedIndex, launchedAtMs } = task;
  const head = { id, name, frameworkId, agentId, state, reason, message, resources: amounts(resources) };
  return {
    ...head,
    nonScalar: nonScalars(task.nonScalar),
    unacknowledgedUpdates,
    launchedIndex,
    launchedAtMs,
  };
}
