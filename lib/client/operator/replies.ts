// Converts the replies of operator.proto to the SDK's released shapes: keys in camelCase, null for an absent value, and
// `kind` for a oneof.
import type { AgentId, ClusterId, FrameworkId, MemberId, TaskId } from '../../base/primitives/index.js';
import { required, type api } from '../../protocol/wire/index.js';
import { camel, type Camel } from './camel.js';

/** A protobuf message with camelCase keys, in which the fields of `Own` replace the fields of the same name. */
type SdkShape<Message, Own = unknown> = Own & {
  readonly [K in keyof Omit<Camel<Message>, keyof Own>]: Readonly<Camel<Message>[K]>;
};

/** Converts a message like `camel`, and casts the result to `Shape`, whose ids have branded types. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- it stands for a cast
export function toSdkShape<Shape>(message: object): Shape {
  return camel(message) as Shape;
}

/** A master's Raft role. It is `unreachable` if the master did not reply. */
export type MemberRole = 'leader' | 'follower' | 'candidate' | 'learner' | 'recovering' | 'unreachable';

/** The status of one master. `Member` in operator.proto describes the fields. */
export type MemberStatus = SdkShape<
  api.Member,
  {
    readonly id: MemberId;
    /**
     * The master's HTTP address as `host:port`, or null if it has no such listener. `grpc`, `peer` and `zk` are alike.
     */
    readonly http: string | null;
    readonly grpc: string | null;
    readonly peer: string | null;
    readonly zk: string | null;
    /** The further ZooKeeper ports without and with TLS, or null if the master has no such port. */
    readonly zkPlain: string | null;
    readonly zkTls: string | null;
    readonly role: MemberRole;
    /** The master's counts of stalls and lost leaderships. Null unless the master itself reported this status. */
    readonly interruptions: Interruptions | null;
  }
>;

/**
 * How often a master stalled or gave up the leadership since its process started. operator.proto describes the fields.
 */
export type Interruptions = SdkShape<api.Interruptions>;
/**
 * An active alarm, such as `diverged` when the masters' copies of the state differ. operator.proto describes the
 * fields.
 */
export type Alarm = SdkShape<
  api.Alarm,
  { readonly values: readonly { readonly member: MemberId; readonly digest: string }[] }
>;
/** The metadata of a snapshot file. `SnapshotFacts` in operator.proto describes the fields. */
export type WireSnapshotFacts = SdkShape<api.SnapshotFacts, { readonly clusterId: ClusterId }>;
/** The last restore of the running cluster from a snapshot. operator.proto describes the fields. */
export type Restored = SdkShape<api.Restored, { readonly snapshot: WireSnapshotFacts }>;
/** A `Scheduler`, as operators see it. `SchedulerSummary` in schedulers.proto describes the fields. */
export type SchedulerSummary = SdkShape<
  api.SchedulerSummary,
  {
    /**
     * An `idle` scheduler has no replica and no open task. A `paused` one launches nothing, after a restore or the removal
     * of its framework, until a program starts or submits.
     */
    readonly state: 'running' | 'idle' | 'paused' | 'finished' | 'removing';
    /** The names of at most 100 replicas: the active one, and then the standbys. */
    readonly replicas: readonly string[];
    /** The counts of tasks and the reasons why tasks wait. */
    readonly progress: SdkShape<api.SchedulerProgress>;
  }
>;

export function schedulerSummaryOf(summary: api.SchedulerSummary): SchedulerSummary {
  const shape = toSdkShape<SchedulerSummary>(summary);
  // The keys of labels are the user's, so they keep their spelling.
  return shape.settings === undefined
    ? shape
    : { ...shape, settings: { ...shape.settings, labels: summary.settings!.labels } };
}

export type RestoreReply = api.RestoreReply;

export type StatusReply = SdkShape<
  api.StatusReply,
  {
    readonly clusterId: ClusterId | null;
    readonly self: MemberStatus | null;
    readonly members: readonly MemberStatus[];
    readonly leader: MemberId | null;
    readonly alarms: readonly Alarm[];
    readonly restored: Restored | null;
  }
>;

export function toStatusReply(reply: api.StatusReply): StatusReply {
  if (reply.restored) required(reply.restored.snapshot, 'restored.snapshot');
  const status = toSdkShape<StatusReply>(reply);
  return {
    ...status,
    clusterId: status.clusterId || null,
    leader: status.leader || null,
    self: reply.self ? toMemberStatus(reply.self) : null,
    members: reply.members.map(toMemberStatus),
    restored: status.restored ?? null,
  };
}

function toMemberStatus(member: api.Member): MemberStatus {
  const { http, grpc, peer, zk } = member;
  const addresses = { http: http || null, grpc: grpc || null, peer: peer || null, zk: zk || null };
  const interruptions = member.interruptions ? toInterruptions(member.interruptions) : null;
  return {
    ...toSdkShape<MemberStatus>(member),
    ...addresses,
    zkPlain: member.zk_plain || null,
    zkTls: member.zk_tls || null,
    interruptions,
  };
}

/** Fixes the order of the keys, so that `--json` prints the same order whichever fields the master sent. */
function toInterruptions(given: api.Interruptions): Interruptions {
  const { loopGaps, longestLoopGapMs, doubts, diskHandOvers, quorumLosses } = camel(given);
  return { loopGaps, longestLoopGapMs, doubts, diskHandOvers, quorumLosses };
}

export type UpkeepPolicy = SdkShape<api.UpkeepPolicy>;

/** The membership and the autopilot policy after a change. operator.proto describes the fields. */
export type ChangeMembersReply = SdkShape<
  api.ChangeMembersReply,
  {
    readonly voters: readonly MemberId[];
    readonly learners: readonly MemberId[];
    readonly upkeep: UpkeepPolicy;
    /** The join token for the new master. Null unless the change was `add`. */
    readonly token: string | null;
  }
>;

export function toChangeMembersReply(reply: api.ChangeMembersReply): ChangeMembersReply {
  const { promoteAfterMs, removeDeadAfterMs, unstableLosses, unstableWindowMs } = camel(
    required(reply.upkeep, 'upkeep'),
  );
  const upkeep = { promoteAfterMs, removeDeadAfterMs, unstableLosses, unstableWindowMs };
  return { ...toSdkShape<ChangeMembersReply>(reply), upkeep, token: reply.token || null };
}

/** The leader's id and the Raft term after a transfer. `leader` is null if the answering master knows no leader yet. */
export interface TransferLeadershipReply {
  readonly leader: MemberId | null;
  readonly term: number;
}

/** A listing. It reflects all changes up to revision `index`, and may reflect later changes too. */
export interface ListReply<T> {
  readonly index: number;
  readonly items: readonly T[];
}

/** An amount of a scalar resource. `cpus` is in processors, and `mem` and `disk` are in megabytes. */
export type NamedAmount = api.Resource;
export type NonScalarResource = api.NonScalarResource;
/** An item of `Operator.agents`. operator.proto describes the fields. */
export type AgentSummary = SdkShape<api.AgentSummary, { readonly id: AgentId; readonly http: string | null }>;
/** An item of `Operator.frameworks`. operator.proto describes the fields. */
export type FrameworkSummary = SdkShape<api.FrameworkSummary, { readonly id: FrameworkId }>;
/** An item of `Operator.tasks`. operator.proto describes the fields. */
export type TaskSummary = SdkShape<
  api.TaskSummary,
  { readonly id: TaskId; readonly frameworkId: FrameworkId; readonly agentId: AgentId }
>;

export function toAgentSummary(agent: api.AgentSummary): AgentSummary {
  return { ...toSdkShape<AgentSummary>(agent), http: agent.http || null };
}

/**
 * A change at revision `index`. An event of a kind that ends in `Changed` carries the whole current summary. In an
 * event of a kind that ends in `Removed`, `value` is the id. A `heartbeat` says that all events up to `index` have been
 * sent.
 */
export interface OperatorEvent {
  readonly index: number;
  readonly event:
    | ({ readonly kind: 'agentChanged' } & AgentSummary)
    | { readonly kind: 'agentRemoved'; readonly value: string }
    | ({ readonly kind: 'frameworkChanged' } & FrameworkSummary)
    | { readonly kind: 'frameworkRemoved'; readonly value: string }
    | ({ readonly kind: 'taskChanged' } & TaskSummary)
    | { readonly kind: 'heartbeat'; readonly value: boolean };
}

/** Converts an event to the SDK's shape. Returns null for a kind of event that only a newer release knows. */
export function toOperatorEvent({ index, ...oneof }: api.OperatorEvent): OperatorEvent | null {
  if (oneof.agent_changed)
    return { index, event: { kind: 'agentChanged', ...toAgentSummary(oneof.agent_changed) } };
  const [kind, value] = Object.entries(camel(oneof))[0] ?? [];
  if (kind === undefined) return null;
  return { index, event: typeof value === 'object' ? { kind, ...value } : { kind, value } } as OperatorEvent;
}
