import type { Offer } from '../framework/mesos.js';

/**
 * The properties of an agent that constraints can test. They are plain data, so that a framework can store them with
 * each task.
 */
export interface AgentFacts {
  readonly id: string;
  readonly hostname: string;
  readonly region?: string | undefined;
  readonly zone?: string | undefined;
  /** The agent's attributes. Numbers, ranges and sets are given as text, such as `3`, `[1-9]` and `{a,b}`. */
  readonly attributes: Readonly<Record<string, string>>;
}

export type ConstraintOperator = 'UNIQUE' | 'CLUSTER' | 'GROUP_BY' | 'LIKE' | 'UNLIKE' | 'MAX_PER' | 'IS';

/** A rule that an agent must meet, as in Marathon. docs/reference/placement.md explains the operators. */
export interface Constraint {
  /** The agent's field to test: `hostname`, `@hostname`, `@region`, `@zone`, or the name of an attribute. */
  readonly field: string;
  readonly operator: ConstraintOperator;
  readonly value?: string | undefined;
}

/**
 * A preference for the agents that match. A negative weight avoids those agents instead. Weights range from -100 to
 * 100, and the default is 50.
 */
export type Affinity =
  | {
      readonly field: string;
      readonly operator: 'IS' | 'LIKE' | 'UNLIKE';
      readonly value: string;
      readonly weight?: number | undefined;
    }
  | {
      /** Matches the agents that run a task of this group. */
      readonly group: string;
      readonly weight?: number | undefined;
    };

/** A preference for the values of a field, such as racks, that have the fewest tasks of the request's group. */
export interface Spread {
  readonly field: string;
  /** The points that an agent loses for each task of the group at its value of the field. Default: 50. */
  readonly weight?: number | undefined;
}

/** The resources of one task. `cpus` is in processors, and `memMb` is in megabytes. */
export interface Footprint {
  readonly cpus: number;
  readonly memMb: number;
  /** Other scalar resources by name, such as `{ disk: 512 }`. */
  readonly scalars?: Readonly<Record<string, number>> | undefined;
  /** The task's host ports. In a request, 0 stands for any free port. */
  readonly ports?: readonly number[] | undefined;
}

/** One task that is to be placed. */
export interface PlacementRequest extends Footprint {
  readonly id: string;
  /** The group, such as a service, whose tasks the constraints and spreads count. Default: the request's id. */
  readonly group?: string | undefined;
  /** Restricts the request to offers for this role. */
  readonly role?: string | undefined;
  /** Restricts the request to this agent. */
  readonly agentId?: string | undefined;
  /** Excludes this agent, for a task that is being moved away from it. */
  readonly exceptAgentId?: string | undefined;
  /** The ids of persistent volumes that the offer must hold. */
  readonly volumes?: readonly string[] | undefined;
  /** Requests with a higher priority are placed first, and may preempt tasks with a lower priority. Default: 0. */
  readonly priority?: number | undefined;
  /** Set to false to make this request wait instead of preempting, even if `PlacementInput.preempt` is true. */
  readonly preempt?: boolean | undefined;
  readonly constraints?: readonly Constraint[] | undefined;
  readonly affinities?: readonly Affinity[] | undefined;
  readonly spread?: readonly Spread[] | undefined;
  /** `binpack` prefers the fullest agents, and `spread` prefers the emptiest. Default: `spread`. */
  readonly strategy?: 'binpack' | 'spread' | undefined;
}

/** A request with the additional preferences that only the built-in orchestrator uses. */
export interface ExtendedPlacementRequest extends PlacementRequest {
  /** The group whose tasks the spreads count, if it differs from `group`, whose tasks the constraints count. */
  readonly spreadGroup?: string;
  /** Prefers the agent with the fewest tasks of `spreadGroup`, even over an emptier agent. */
  readonly apart?: boolean;
  /** A group, besides the request's own, whose tasks this request never preempts. */
  readonly spares?: string;
  /**
   * Prefers these agents over emptier ones. With `strongly`, it also prefers them over the agents that spreads and
   * affinities favour.
   */
  readonly prefer?: { readonly agentIds: ReadonlySet<string>; readonly strongly: boolean };
  /** The agents to avoid, by id, each with the number of times that this task has failed there. */
  readonly avoid?: ReadonlyMap<string, number>;
  /**
   * A key object that requests share if they differ only in their ids, so that the placer can reuse their scores. Such
   * requests must name a role, and none of their spreads may have a negative weight.
   */
  readonly alike?: object | undefined;
}

/** A task that was launched and has not ended. */
export interface PlacedTask extends Footprint {
  readonly id: string;
  readonly group: string;
  readonly agent: AgentFacts;
  readonly priority?: number | undefined;
  /** Whether a request with a higher priority may preempt this task. Default: true. */
  readonly preemptible?: boolean | undefined;
  /** True if the task is being killed. Its resources count as free soon, so no other task is preempted to gain them. */
  readonly stopping?: boolean | undefined;
}

/** An agent as a fitness function or a rule sees it, including the assignments made so far. */
export interface AgentLoad {
  readonly agent: AgentFacts;
  /** Returns how much of a resource, such as `cpus` or `mem`, is left in the agent's offers. */
  free(name: string): number;
  /** Returns how much of a resource the running and newly assigned tasks use on the agent. */
  used(name: string): number;
  /** Returns how many running and newly assigned tasks of a group the agent has. */
  tasksOf(group: string): number;
}

/** Scores an agent that can take the request, from 0 for the worst to 1 for the best. */
export type Fitness = (request: PlacementRequest, load: AgentLoad) => number;

/**
 * A custom rule that can exclude agents. It returns null if the agent may take the request, or else the reason why not.
 */
export type PlacementRule = (request: PlacementRequest, load: AgentLoad) => string | null;

/** The argument of `place`. */
export interface PlacementInput<R extends PlacementRequest = PlacementRequest> {
  readonly offers: readonly Offer[];
  /** The tasks to place. Among requests with the same priority, earlier ones are placed first. */
  readonly requests: readonly R[];
  /** The framework's tasks that have not ended. Constraints, spreads and preemption take them into account. */
  readonly running?: readonly PlacedTask[];
  /**
   * Custom scoring functions. Each result is multiplied by its weight and added to the agent's score. For comparison, a
   * request's `strategy` has the weight 10.
   */
  readonly fitness?: readonly { readonly score: Fitness; readonly weight: number }[];
  readonly rules?: readonly PlacementRule[];
  /**
   * Set to true to choose tasks to kill for requests that do not fit. The caller must kill the victims that
   * `Waiting.preemption` lists.
   */
  readonly preempt?: boolean;
  /** For each group, how many more of its tasks may be preempted. Default: any number. */
  readonly disruptionBudgets?: ReadonlyMap<string, number>;
}

/** The tasks to launch on one agent, with one ACCEPT call. */
export interface Assignment<R extends PlacementRequest = PlacementRequest> {
  readonly agent: AgentFacts;
  /** The ids of all of the agent's offers for one role. Pass them to `Framework.accept`. */
  readonly offerIds: readonly string[];
  /** The offers in `offerIds` merged into one. Pass it to `taskInfos`. */
  readonly offer: Offer;
  /** The placed requests. `ports` has one host port for each port that the request asked for, in the same order. */
  readonly tasks: readonly { readonly request: R; readonly ports: readonly number[] }[];
}

/** One reason why agents could not take a request. */
export interface WaitReason {
  /** The reason as text, such as `not enough mem` or `constraint hostname UNIQUE`. */
  readonly reason: string;
  /**
   * The number of agents that this reason ruled out. Each agent counts only under the first reason that applies to it.
   */
  readonly agents: number;
}

/** A `WaitReason` with extra fields that let a program classify it. */
export interface PlacementObstacle extends WaitReason {
  /** The kind of the reason. `rule` means one of the caller's `rules`. */
  readonly kind: 'constraint' | 'resource' | 'volume' | 'rule' | 'other';
  /** For the kind `resource`, the name of the resource that is lacking. */
  readonly resource?: string;
  /** For the kind `rule`, one of the agents that the rule excluded. */
  readonly agentId?: string;
}

/** A request that could not be placed. `describeWait` formats it. */
export interface Waiting<R extends PlacementRequest = PlacementRequest> {
  readonly request: R;
  /** Why the agents could not take the request, most frequent reason first. The list is empty if no agent is known. */
  readonly reasons: readonly WaitReason[];
  /**
   * Present if the request will fit on this agent once the `victims`, and the tasks that are already stopping there,
   * have ended.
   */
  readonly preemption?: { readonly agentId: string; readonly victims: readonly PlacedTask[] };
}

/** The result of `place`. */
export interface Placement<R extends PlacementRequest = PlacementRequest> {
  readonly assignments: readonly Assignment<R>[];
  readonly waiting: readonly Waiting<R>[];
  /** The ids of the offers that no assignment uses. */
  readonly unusedOfferIds: readonly string[];
}
