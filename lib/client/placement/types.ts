import type { Offer } from '../mesos.js';

/** What constraints can ask about an agent. Plain data, so that a framework can store it with each task. */
export interface AgentFacts {
  readonly id: string;
  readonly hostname: string;
  readonly region?: string | undefined;
  readonly zone?: string | undefined;
  /** Numbers, ranges and sets are text here, as in `3`, `[1-9]` and `{a,b}`. */
  readonly attributes: Readonly<Record<string, string>>;
}

export type ConstraintOperator = 'UNIQUE' | 'CLUSTER' | 'GROUP_BY' | 'LIKE' | 'UNLIKE' | 'MAX_PER' | 'IS';

/** A hard rule, as in Marathon. */
export interface Constraint {
  /** `hostname`, `@hostname`, `@region`, `@zone`, or the name of an attribute. */
  readonly field: string;
  readonly operator: ConstraintOperator;
  readonly value?: string | undefined;
}

/** Prefers the agents that match; a negative weight avoids them. Weights go from -100 to 100, default 50. */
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

/** Prefers the values of a field that have the fewest tasks of the request's group. */
export interface Spread {
  readonly field: string;
  /** What each task that is already there costs. Default 50. */
  readonly weight?: number | undefined;
}

export interface Footprint {
  readonly cpus: number;
  readonly memMb: number;
  /** Other scalar resources by name, such as `{ disk: 512 }`. */
  readonly scalars?: Readonly<Record<string, number>> | undefined;
  /** Host ports. In a request, 0 stands for any port. */
  readonly ports?: readonly number[] | undefined;
}

/** One task that is to be placed. */
export interface PlacementRequest extends Footprint {
  readonly id: string;
  /** Constraints and spreads count the tasks of one group, such as a service. Default: the id. */
  readonly group?: string | undefined;
  /** Use only offers to this role. */
  readonly role?: string | undefined;
  /** Use only this agent. */
  readonly agentId?: string | undefined;
  /** Do not use this agent, which the task is to leave. */
  readonly exceptAgentId?: string | undefined;
  /** The ids of persistent volumes that the offer must hold. */
  readonly volumes?: readonly string[] | undefined;
  /** Higher priorities are placed first, and may preempt lower ones. Default 0. */
  readonly priority?: number | undefined;
  /** False: it waits rather than preempt. */
  readonly preempt?: boolean | undefined;
  readonly constraints?: readonly Constraint[] | undefined;
  readonly affinities?: readonly Affinity[] | undefined;
  readonly spread?: readonly Spread[] | undefined;
  /** Prefer full agents or empty ones. Default `spread`. */
  readonly strategy?: 'binpack' | 'spread' | undefined;
}

/** A request with the preferences that only the orchestrator has. */
export interface LeaningRequest extends PlacementRequest {
  /** The group whose tasks spreads count, if that is not the one that constraints count. */
  readonly spreadGroup?: string;
  /** Prefer the agent with the fewest tasks of `spreadGroup`, before the emptiest. */
  readonly apart?: boolean;
  /** A further group whose tasks are never its victims. */
  readonly spares?: string;
  /** These agents go before emptier ones. With `strongly`, also before those that spreads and affinities prefer. */
  readonly prefer?: { readonly agentIds: ReadonlySet<string>; readonly strongly: boolean };
  /** By agent id: how often it has failed there. */
  readonly avoid?: ReadonlyMap<string, number>;
  /** One object for requests that differ only in their ids. They must name a role, and no spread may have a negative weight. */
  readonly alike?: object | undefined;
}

/** A task that was launched and has not ended. */
export interface PlacedTask extends Footprint {
  readonly id: string;
  readonly group: string;
  readonly agent: AgentFacts;
  readonly priority?: number | undefined;
  /** Default true. */
  readonly preemptible?: boolean | undefined;
  /** It is being killed: its resources will be free soon, so nothing else is preempted for them. */
  readonly stopping?: boolean | undefined;
}

/** An agent as a plug-in sees it, with the assignments made so far. */
export interface AgentLoad {
  readonly agent: AgentFacts;
  /** What is left of the offers, by resource name (`cpus`, `mem`, …). */
  free(name: string): number;
  /** What the known tasks use. */
  used(name: string): number;
  tasksOf(group: string): number;
}

/** How well an agent that can take the request suits it, from 0 to 1. */
export type Fitness = (request: PlacementRequest, load: AgentLoad) => number;

/** A hard rule of the framework's own: null if the agent may take the request, else the reason. */
export type PlacementRule = (request: PlacementRequest, load: AgentLoad) => string | null;

export interface PlacementInput<R extends PlacementRequest = PlacementRequest> {
  readonly offers: readonly Offer[];
  /** Within one priority, earlier requests are placed first. */
  readonly requests: readonly R[];
  readonly running?: readonly PlacedTask[];
  /** Added to each agent's score. The request's `strategy` has the weight 10. */
  readonly fitness?: readonly { readonly score: Fitness; readonly weight: number }[];
  readonly rules?: readonly PlacementRule[];
  /** Choose victims for requests that do not fit. */
  readonly preempt?: boolean;
  /** By group: how many more of its tasks may be preempted. Default: any number. */
  readonly disruptionBudgets?: ReadonlyMap<string, number>;
}

/** What to launch with one ACCEPT. */
export interface Assignment<R extends PlacementRequest = PlacementRequest> {
  readonly agent: AgentFacts;
  /** All offers of the agent to one role. */
  readonly offerIds: readonly string[];
  /** Those offers as one, for `taskInfos`. */
  readonly offer: Offer;
  /** `ports` has a port for each of the request's, in their order. */
  readonly tasks: readonly { readonly request: R; readonly ports: readonly number[] }[];
}

export interface WaitReason {
  /** Such as `not enough mem` or `constraint hostname UNIQUE`. */
  readonly reason: string;
  /** Each agent counts once, for the first reason that rules it out. */
  readonly agents: number;
}

/** A reason with what a program needs to tell it from others. */
export interface Obstacle extends WaitReason {
  /** `rule`: one of the caller's. */
  readonly kind: 'constraint' | 'resource' | 'volume' | 'rule' | 'other';
  /** The one that is lacking. */
  readonly resource?: string;
  /** Of a rule: an agent that it has ruled out. */
  readonly agentId?: string;
}

export interface Waiting<R extends PlacementRequest = PlacementRequest> {
  readonly request: R;
  /** The most frequent first. Empty if no agent is known. */
  readonly reasons: readonly WaitReason[];
  /** The request fits on this agent once the victims, and the tasks that are stopping there, have ended. */
  readonly preemption?: { readonly agentId: string; readonly victims: readonly PlacedTask[] };
}

export interface Placement<R extends PlacementRequest = PlacementRequest> {
  readonly assignments: readonly Assignment<R>[];
  readonly waiting: readonly Waiting<R>[];
  /** The ids of the offers that no assignment uses. */
  readonly unusedOfferIds: readonly string[];
}
