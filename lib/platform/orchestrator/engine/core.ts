// The interface between the engine and the cores of services and jobs.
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
 * Works out what one service or job needs next. It keeps no state, so a new leader goes on where the last one stopped.
 * It is called when a record, task or agent of the owner has changed, which includes its own writes, and never while
 * the effects of its last step are under way. So a claimed task that the world lacks was never launched and never will
 * be, unless an earlier step saw it end.
 */
export type WorkloadCore = (name: string, world: World, nowMs: number) => EngineStep;

export interface EngineStep {
  /** Committed together, and only if none of these records has changed since the step. */
  readonly writes?: readonly Write[];
  /** Task ids, killed once the writes are committed. A kill may outlive its leader, so it must never be regretted. */
  readonly kills?: readonly string[];
  /** They stand until the next step. */
  readonly wants?: readonly Want[];
  /** They stand until the next step too. At most one of them is granted between two steps. */
  readonly gangs?: readonly GangWant[];
  /** It has left ended tasks for the next step, so their updates must not be acknowledged yet. */
  readonly partial?: boolean;
  readonly wakeAtMs?: number | null;
  /** Also step when one of these changes. `agents` stands for any agent. */
  readonly watches?: readonly WatchSubject[];
  /** Steps the owners that watch `alerts:` and this owner. */
  readonly alerts?: boolean;
  /** It uses `World.capacities`, so from now on each round begins with a survey. */
  readonly readsCapacities?: boolean;
  /** Agents whose usage the engine samples, stepping the owner after each sample. */
  readonly measures?: readonly string[];
  /** They stand until the next step, and the owner is stepped after each attempt. See `World.delivery`. */
  readonly deliveries?: readonly Delivery[];
  /** Keys of the owner's records that constraints and spreads do not count. */
  readonly uncounted?: ReadonlySet<string>;
  /** Tasks that have failed, or have run well, since the last step. They count once the writes are committed. */
  readonly outcomes?: readonly { readonly agentId: string; readonly ok: boolean }[];
}

/** New files for a running instance, a probe of its ports, the pull of its successor's images, or the release of a held task. It may arrive more than once. */
export interface Delivery {
  readonly instanceId: string;
  /** Differs for other content. */
  readonly id: string;
  readonly agentId: string;
  /** One for each task that has such files. It renders templates, and may throw. */
  readonly rewrites: () => readonly api.RewriteCall[];
}

/** The rest of a call that only asks something of a task's agent. */
export const NO_REWRITE: Omit<api.RewriteCall, 'task_id'> = {
  revision: 0,
  files: [],
  secrets: false,
  signal: '',
};

export interface Write {
  readonly key: string;
  /** Null deletes the record. */
  readonly value: object | null;
}

/** Resources that an owner wants on one agent. */
export interface Want {
  /** The engine sets the group to the owner. */
  readonly request: Omit<PlacementRequest, 'id' | 'group' | 'role'> & {
    readonly role: string;
    readonly clusterNetwork?: true;
    /** The agent must be able to hold volumes with copies. */
    readonly holdsCopies?: true;
    readonly prefer?: NonNullable<ExtendedPlacementRequest['prefer']>;
    /** What the agent's configuration must allow. */
    readonly hostAccess?: HostAccess;
    /** The record that the grant writes must have them as `RecordClaim.directPorts`. */
    readonly directPorts?: readonly api.TaskLaunchDirectPort[];
    /** The agent protocol that a key of the spec needs. */
    readonly needs?: { readonly protocol: number; readonly key: string };
  };
  /** For a want that reserves: the request is met from unreserved resources, and these are obtained with them. */
  readonly reserved?: Resources;
  /** It uses up one of a few attempts, so a single failure on an agent outweighs every preference for it. */
  readonly isRetry?: boolean;
  /** Recent failures on an agent do not count against that agent. */
  readonly ignoresFailures?: boolean;
  /** The owner can do without it, and wants it only on these agents. If none has space, it does not count as waiting. */
  readonly optionalOn?: ReadonlySet<string>;
  /** Spreads count only the records with this `hash`, so that instances about to be replaced do not skew them. */
  readonly hash?: string;
  /** Constraints too count only those, because two versions are kept up side by side. */
  readonly amongEquals?: boolean;
  /** For a run that has had no task yet: when it began to wait. Gangs that came later keep nothing from it. */
  readonly queuedMs?: number | undefined;
  /**
   * Called at most once, in no particular order among the wants of a step. The writes are committed with those of the
   * step, and of two writes of one key the later counts. Only then are the operations sent.
   */
  grant(grant: PlacementGrant): {
    readonly writes: readonly Write[];
    readonly operations: readonly mesos.OfferOperation[];
  };
}

export interface PlacementGrant {
  readonly agent: EngineAgent;
  readonly role: string;
  /** A host port for each of the request's. */
  readonly ports: readonly number[];
  /** Eight random hexadecimal digits, for ids. */
  readonly unique: string;
  readonly nowMs: number;
  /** The time for templates, if it is less than their limit. A grant that needs more throws DEADLINE. */
  readonly renderMs?: number;
  /** Draws plain resources from what was granted, and returns them with their reservations. */
  take(wanted: Resources): Resources;
}

/** Equal members that get their resources together, or not at all. Their records name the gang in `RecordClaim.gang`. */
export interface GangWant {
  /** The number of the job's run. */
  readonly run: number;
  /** Of one member. Its `needs` must keep members from agents that cannot hold a task. */
  readonly request: Want['request'];
  readonly count: number;
  /** All members go to agents with one value of this field. */
  readonly within?: string | undefined;
  /** Its age in the queue. It comes from a record, so that it outlives the leader. */
  readonly queuedMs: number;
  /** See `Want.isRetry`. */
  readonly isRetry?: boolean;
  /** As `Want.grant`. The writes of all members are one commit. */
  grant(grant: GangGrant): {
    readonly writes: readonly Write[];
    /** By rank. Empty to launch nothing. */
    readonly operations: readonly (readonly mesos.OfferOperation[])[];
  };
}

export interface GangGrant {
  /** By rank. Ranks on one agent are consecutive. */
  readonly members: readonly PlacementGrant[];
  /** A further port on the agent of rank 0. It is not among that member's `ports`, but its `take` has it. */
  readonly masterPort: number;
}

/** What the caller who wrote a spec may launch. It is no part of the spec, so a change of it restarts nothing. */
export type SpecGrant = RestrictedGrant | typeof UNRESTRICTED;

export interface RestrictedGrant extends LaunchGrant {
  readonly principal: string;
  /** Present if the spec has a dump, unless release 0.3.0 stored it. */
  readonly dumpAuthor?: DumpAuthor;
  /** The hashes of earlier versions that the author could not launch, and that would get the files which this one writes. */
  readonly noRollbackTo?: readonly string[];
}

/** What the author of a dump could launch, write and exec into when it applied the spec. */
export interface DumpAuthor {
  readonly principal: string;
  readonly rules: readonly AuthorizationRule[];
  /** The author's team in the volume's role, or its principal. Absent if release 0.5.0 or an earlier one stored the rules. */
  readonly uidOwner?: string | undefined;
  /** The tokens of the volume's users (the key `api`) whose rights the author had. */
  readonly apis?: readonly ApiIdentity[];
}

/** A service as it was when a writer of the spec was last allowed to read it. */
export interface Readable {
  readonly name: string;
  readonly role: string;
}

/** The main record of a service or job. The API writes it. */
export interface Desired<Spec> {
  readonly spec: Spec;
  readonly grant: SpecGrant;
  /** Absent if release 0.2.0 or an earlier one stored the spec: its containers keep no_new_privs, as they were promised. */
  readonly mayGainPrivileges?: true | undefined;
  /** The name of the package's installation whose uid its tasks get. Absent if release 0.5.0 or an earlier one stored the spec. */
  readonly installation?: string | undefined;
  /** What its `lookups` may see. */
  readonly readable?: readonly Readable[] | undefined;
  /** 1, 2, 3, … */
  readonly version: number;
  /** Who maintains the spec; empty for `tepui apply`. */
  readonly manager: string;
  readonly createdMs: number;
  readonly updatedMs: number;
  /** The request that set `updatedMs`. Absent if the orchestrator did. */
  readonly changeId?: string;
  /** The client's id of that request, if it was an apply. */
  readonly requestId?: string | undefined;
  /** The core stops the tasks, and then deletes the owner's records. */
  readonly deleted?: true;
}

/** The record `#waiting`, which the engine keeps for an owner whose wants no agent can meet. */
export interface WaitingRecord {
  readonly sinceMs: number;
  /**
   * `room`: no agent can take one of the wants. `refusal`: a launch was refused. Absent if they only wait for their
   * turn.
   */
  readonly obstacle?: 'room' | 'refusal';
  readonly reasons: readonly { readonly reason: string; readonly count: number }[];
  /** Why the agents did not take the first of those wants, when `reasons` last changed. */
  readonly refused?: { readonly atMs: number; readonly refusals: readonly AgentRefusal[] };
  /** The owner's gangs in the queue. */
  readonly gangs?: readonly QueueEntry[];
  /** The jobs whose gangs keep resources that its wants could use. Reasons name none, since other teams read them. */
  readonly keptFor?: readonly Owner[];
}

/** See `QueuedGang` in jobs.proto. */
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
  /** See `AgentRefusal` in orchestrator.proto. */
  readonly kind: 'constraint' | 'resource' | 'reservation' | 'quota' | 'closed' | 'other';
  readonly resource?: string | undefined;
  readonly reason: string;
  readonly agents: number;
  /** Some of them. */
  readonly agentIds: readonly string[];
}

export const WAITING_PART = 'waiting';

/** What a step can watch: every change of an owner, only its steps with `alerts`, the agents, or the confirmations of load balancers. */
export type WatchSubject = Owner | `alerts:${Owner}` | 'agents' | 'balancers';
