// The interface between the engine and the cores: the pure functions that decide each step of a service or job.
import type {
  LaunchGrant,
  ApiIdentity,
  AuthorizationRule,
  UNRESTRICTED,
} from '../../../protocol/auth/index.js';
import type { HostAccess } from '../../../base/primitives/index.js';
import type { ExtendedPlacementRequest, PlacementRequest } from '../../../client/placement/index.js';
import type { Resources } from '../../../base/resources/index.js';
import type { api, mesos } from '../../../protocol/wire/index.js';
import type { Owner } from './records.js';
import type { EngineAgent, World } from './world.js';

/**
 * A pure function that works out what one service or job needs next. It keeps no state, so a new leader continues where the last
 * one stopped. The engine calls it after a change of the service's or job's records, tasks or agents, but never while the last
 * step's effects are under way. So if a record lists a task that the world lacks, that task has either ended earlier or will never
 * be launched.
 */
export type WorkloadCore = (name: string, world: World, nowMs: number) => EngineStep;

export interface EngineStep {
  /** The records to write. They are committed together, and only if none of them has changed since the step. */
  readonly writes?: readonly Write[];
  /** The tasks to kill once the writes are committed. A kill may arrive after a change of leader, and must still be right then. */
  readonly kills?: readonly string[];
  /** The requests of this service or job for resources. They stay in force until its next step. */
  readonly wants?: readonly Want[];
  /** The job's requests for gangs, in force until its next step. At most one is granted between two steps. */
  readonly gangs?: readonly GangWant[];
  /** Whether the step left some ended tasks unrecorded. The engine then delays acknowledging their status updates. */
  readonly partial?: boolean;
  readonly wakeAtMs?: number | null;
  /** What else causes a step of this service or job when it changes, besides its own records, tasks and agents. */
  readonly watches?: readonly WatchSubject[];
  /** Whether to wake the services and jobs that watch only this one's alerts, through a subject such as `alerts:service/db`. */
  readonly alerts?: boolean;
  /** Whether the step reads `World.capacities`. If so, the engine refreshes them from the allocator before each later round. */
  readonly readsCapacities?: boolean;
  /** The ids of the agents on which the engine samples tasks' CPU and memory use. Each sample causes a step. */
  readonly measures?: readonly string[];
  /** The calls to make to instances' agents, in force until the next step. `World.delivery` has the result of each. */
  readonly deliveries?: readonly Delivery[];
  /** The keys of the records whose tasks placement leaves out when it counts tasks for constraints and spreads. */
  readonly uncounted?: ReadonlySet<string>;
  /** The agent of each task that has failed, or has run well, since the last step. Placement avoids agents with failures. */
  readonly outcomes?: readonly { readonly agentId: string; readonly ok: boolean }[];
}

/** A call to an instance's agent that rewrites files, probes ports, pulls images or starts a prepared task. It may be repeated. */
export interface Delivery {
  readonly instanceId: string;
  /** Identifies what is delivered. After a success, the call is repeated only if this id changes. */
  readonly id: string;
  readonly agentId: string;
  /** Returns one call for each affected task. It renders templates, and may throw. */
  readonly rewrites: () => readonly api.RewriteCall[];
}

/** The fields of a `RewriteCall` that changes no file and sends no signal. */
export const NO_REWRITE: Omit<api.RewriteCall, 'task_id'> = {
  revision: 0,
  files: [],
  secrets: false,
  signal: '',
};

export interface Write {
  readonly key: string;
  /** The record's new value, or null to delete the record. */
  readonly value: object | null;
}

/** A request of a service or job for resources on one agent. */
export interface Want {
  /** The resources and placement rules. The engine adds the placer's `id` and `group`. */
  readonly request: Omit<PlacementRequest, 'id' | 'group' | 'role'> & {
    readonly role: string;
    readonly clusterNetwork?: true;
    /** The agent must be able to hold volumes with copies. */
    readonly holdsCopies?: true;
    readonly prefer?: NonNullable<ExtendedPlacementRequest['prefer']>;
    /** The host paths, devices and privileges that the agent's configuration must allow. */
    readonly hostAccess?: HostAccess;
    /** Host ports that are not among the agent's resources. The record that `grant` writes must list them in `directPorts`. */
    readonly directPorts?: readonly api.TaskLaunchDirectPort[];
  };
  /**
   * The reserved resources to obtain, besides the unreserved ones for `request`. Present, though possibly empty, if the launch uses
   * or makes a reservation.
   */
  readonly reserved?: Resources;
  /** Whether the launch uses up one of a job's limited attempts. An agent with even one recent failure is then a last resort. */
  readonly isRetry?: boolean;
  /** Whether placement ignores the recent failures on each agent. */
  readonly ignoresFailures?: boolean;
  /** Makes the request optional and limits it to these agents. If none has space, it is not reported as waiting. */
  readonly optionalOn?: ReadonlySet<string>;
  /** The hash of the version to launch. Spreads count only instances with this hash, and ignore those being replaced. */
  readonly hash?: string;
  /** Whether constraints, too, count only the records with this `hash`, because two versions run side by side. */
  readonly amongEquals?: boolean;
  /** When a job's run that has not started began to wait. The run can go ahead of gangs that were queued later. */
  readonly queuedMs?: number | undefined;
  /**
   * Turns the granted resources into writes and offer operations. It is called at most once, in
   * no particular order among a step's wants. The writes are committed with the step's, and the
   * later of two writes of one key counts. The operations are sent only after that commit.
   */
  grant(grant: PlacementGrant): {
    readonly writes: readonly Write[];
    readonly operations: readonly mesos.OfferOperation[];
  };
}

export interface PlacementGrant {
  readonly agent: EngineAgent;
  readonly role: string;
  /** One host port for each port of the request. */
  readonly ports: readonly number[];
  /** Eight random hexadecimal digits, for ids. */
  readonly unique: string;
  readonly nowMs: number;
  /** The time allowed for rendering the launch's templates. Rendering that takes longer throws DEADLINE. */
  readonly renderMs?: number;
  /** Takes `wanted` out of the granted resources, and returns those resources with their reservations. */
  take(wanted: Resources): Resources;
}

/** A request for equal tasks that get their resources together, or not at all. Their records set `RecordClaim.gang`. */
export interface GangWant {
  /** The number of the job's run. */
  readonly run: number;
  /** The request of one member. Its `needs` must rule out agents too old to prepare a task and start it later. */
  readonly request: Want['request'];
  readonly count: number;
  /** An agent field, such as `rack`, whose value must be the same on the agents of all members. */
  readonly within?: string | undefined;
  /** When the gang joined the queue. The time comes from a record, so it survives a change of leader. */
  readonly queuedMs: number;
  /** Whether the launch uses up one of a job's limited attempts. An agent with even one recent failure is then a last resort. */
  readonly isRetry?: boolean;
  /** Turns the granted resources into writes and offer operations. The writes of all members form one commit. */
  grant(grant: GangGrant): {
    readonly writes: readonly Write[];
    /** The operations of each member, by rank. Empty to launch nothing. */
    readonly operations: readonly (readonly mesos.OfferOperation[])[];
  };
}

export interface GangGrant {
  /** The agent, ports and resources of each member, by rank. Ranks on one agent are consecutive. */
  readonly members: readonly PlacementGrant[];
  /** The port at which the ranks meet (`MASTER_PORT`). It is among rank 0's granted resources, but not in its `ports`. */
  readonly masterPort: number;
}

/** What the author of a spec may launch. The grant is not part of the spec, so changing it restarts nothing. */
export type SpecGrant = RestrictedGrant | typeof UNRESTRICTED;

export interface RestrictedGrant extends LaunchGrant {
  readonly principal: string;
  /** The rights under which the spec's backup dump command runs. Absent without a dump, or if release 0.3.0 stored the spec. */
  readonly dumpAuthor?: DumpAuthor;
  /** The hashes of earlier versions that no rollback may deploy, since they have more rights than this spec's author. */
  readonly noRollbackTo?: readonly string[];
}

/** The rights that the author of a spec with a backup dump command had when applying the spec. */
export interface DumpAuthor {
  readonly principal: string;
  readonly rules: readonly AuthorizationRule[];
  /** Whose uid the author's tasks get: its team in the volume's role, or its principal. Absent if stored by 0.5.0 or earlier. */
  readonly uidOwner?: string | undefined;
  /** The API identities (`api` in a spec) of the tasks that mount the volume, if the author had their rights too. */
  readonly apis?: readonly ApiIdentity[];
}

/** The name and role that a service had when an author of the spec was last allowed to read it. */
export interface Readable {
  readonly name: string;
  readonly role: string;
}

/** The main record of a service or job. The API writes it. */
export interface Desired<Spec> {
  readonly spec: Spec;
  readonly grant: SpecGrant;
  /**
   * Whether containers run without no_new_privs. Specs stored by release 0.2.0 or earlier lack this field, and keep
   * no_new_privs.
   */
  readonly mayGainPrivileges?: true | undefined;
  /** The package installation whose uid the tasks get. Absent outside packages, and in specs stored up to release 0.5.0. */
  readonly installation?: string | undefined;
  /** Whether `nobody` stands for the admins' own uid. Absent without enforced policies, and in specs stored up to release 0.6.0. */
  readonly adminsUser?: true | undefined;
  /** The services that the spec's `lookups` may read. */
  readonly readable?: readonly Readable[] | undefined;
  /** The number of this version of the spec, counted from 1. */
  readonly version: number;
  /** The name of the tool or set of specs that maintains the spec, such as `marathon`. Empty for a plain `tepui apply`. */
  readonly manager: string;
  readonly createdMs: number;
  readonly updatedMs: number;
  /** The id of the request that set `updatedMs`. Absent if the orchestrator itself made the change. */
  readonly changeId?: string;
  /** The id that the client gave to the request that set `updatedMs`, if it was an apply. */
  readonly requestId?: string | undefined;
  /** Marks the service or job for deletion. Its tasks are stopped, and then its records are deleted. */
  readonly deleted?: true;
}

/** The record `#waiting`, in which the engine says why the tasks of a service or job cannot be placed or launched. */
export interface WaitingRecord {
  readonly sinceMs: number;
  /** What blocks the tasks: one fits on no agent (`room`), or a launch was refused (`refusal`). Absent for other waits. */
  readonly obstacle?: 'room' | 'refusal';
  readonly reasons: readonly { readonly reason: string; readonly count: number }[];
  /** Why the agents could not take the first waiting task, as of the last change of `reasons`. */
  readonly refused?: { readonly atMs: number; readonly refusals: readonly AgentRefusal[] };
  /** The job's gangs that wait in the queue. */
  readonly gangs?: readonly QueueEntry[];
  /** The jobs whose queued gangs hold back resources that these tasks wait for. `reasons` omits them, as other teams read it. */
  readonly keptFor?: readonly Owner[];
}

/** A waiting gang's position in the queue, and what it lacks. See `QueuedGang` in jobs.proto. */
export interface QueueEntry {
  readonly run: number;
  readonly position: number;
  readonly queuedMs: number;
  readonly members: number;
  readonly fitting: number;
  readonly lacking: Readonly<Record<string, number>>;
  readonly kept: Readonly<Record<string, number>>;
  readonly keptAgents: number;
  readonly reason: string;
  readonly expectedMs?: number;
}

export interface AgentRefusal {
  /** The kind of rule that keeps the task off these agents. See `AgentRefusal` in orchestrator.proto. */
  readonly kind: 'constraint' | 'resource' | 'reservation' | 'quota' | 'closed' | 'other';
  readonly resource?: string | undefined;
  readonly reason: string;
  readonly agents: number;
  /** A sample of the agents that refuse for this reason. */
  readonly agentIds: readonly string[];
}

export const WAITING_PART = 'waiting';

/** What a step can watch: a service or job, only its steps that set `alerts`, all agents, or load balancers' confirmations. */
export type WatchSubject = Owner | `alerts:${Owner}` | 'agents' | 'balancers';
