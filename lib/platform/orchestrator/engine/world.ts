// The copy of the replicated state that steps and the API read: the orchestrator's records and tasks, and the agents.
import { index, unindex, type ErrorCode, type HostAccess } from '../../../base/primitives/index.js';
import type { AgentCapacity, Resources } from '../../../base/resources/index.js';
import type { TeamReservation } from '../../../cluster/master/index.js';
import { acmeSecrets, secretReferences, type Spec } from '../../../workloads/spec/index.js';
import type { AgentSilence, api, mesos } from '../../../protocol/wire/index.js';
import { Balancers } from './balancers.js';
import { decodeRecord, ownerOfKey, type Owner } from './records.js';
import { Stopwatch } from './stopwatch.js';

export interface TaskFacts {
  readonly id: string;
  readonly agentId: string;
  readonly role: string;
  readonly resources: Resources;
  readonly state: mesos.TaskState;
  readonly terminal: boolean;
  readonly launchedMs: number;
  /** Time of the last status update. */
  readonly stateMs: number;
  readonly killRequested: boolean;
  /** The result of the health check. Null before the first result, and if the task has no health check. */
  readonly healthy: boolean | null;
  /** Whether the readiness check passes; null before its first result, and without a check. */
  readonly checkPassed: boolean | null;
  /** The HTTP status code that the last readiness check got. Null without an HTTP check or an answer. */
  readonly checkStatus: number | null;
  /** The names of the ports that its port check has found open. */
  readonly openPorts?: readonly string[];
  /** The names of the ports on which the task listens only on loopback. They are not published. */
  readonly loopbackPorts?: readonly string[];
  /** The task's address in a container network, or null in the host's network. */
  readonly address: string | null;
  readonly exit: { readonly code: number } | { readonly signal: number } | null;
  readonly reason: mesos.TaskStatusReason | null;
  readonly message: string;
  /** Set once the agent has had to restart the task's process in place. */
  readonly restarts?: RestartFacts | null;
  /** The digest of the task's image, once the agent has reported it. */
  readonly imageDigest?: string;
  /** The paths at which the image declares a volume, but nothing is mounted. */
  readonly unkeptVolumes?: readonly string[];
  /** The image's environment variables that the task's port variables override. */
  readonly replacedVariables?: readonly string[];
  /** Set while the agent downloads the task's image or files. A value above 0 means that the download made progress at `stateMs`. */
  readonly pullSteps?: number;
  readonly architectureWarning?: string;
  /** Set while the task is ready to start, but its agent waits for the orchestrator to release it. `address` is known by then. */
  readonly prepared?: api.StatusDetailsPrepared;
}

/** The digest of each image, by the image's name in the spec. */
export type Digests = Readonly<Record<string, string>>;

export interface RestartFacts {
  /** How often the process has exited. The count rises at the exit, not at the next start. */
  readonly count: number;
  /** While the process backs off, the time of its next start, by the agent's clock. */
  readonly dueMs?: number;
  /** Whether the process has exited and is yet to be started again. */
  readonly down: boolean;
  /** How the process last ended. */
  readonly message: string;
  readonly exitStatus?: number;
}

/** What the orchestrator knows of an agent. A removed agent has no such entry. */
export interface EngineAgent {
  readonly id: string;
  readonly hostname: string;
  /** The agent's IP address, or its host name if no address is known. */
  readonly ip: string;
  readonly attributes: Readonly<Record<string, string>>;
  /** The region of the agent's fault domain, or an empty string without one. */
  readonly region: string;
  readonly zone: string;
  /** All of the agent's resources, including reservations and volumes. */
  readonly resources: Resources;
  /** The reservations among `resources` that belong to a team. Absent if there are none. */
  readonly teamReservations?: readonly TeamReservation[];
  readonly status: 'connected' | 'disconnected' | 'unreachable';
  readonly mode: 'active' | 'deactivated' | 'draining';
  /** Set from the agent's announcement that its host shuts down until the agent is back. `mode` is `draining` meanwhile. */
  readonly shutdown?: { readonly sinceMs: number } | undefined;
  /** The agent's protocol level. See `Register.protocol` in agent.proto. */
  readonly protocol?: number;
  /** The host paths, devices and privileges that the agent allows containers. Absent if it last registered with 0.2.0. */
  readonly hostAccess?: HostAccess;
  /** Why the agent cannot start tasks, such as a full disk. */
  readonly fault?: string | undefined;
  /** Whether the agent has joined the cluster network, and any `fault` that prevents it. Absent while that network is off. */
  readonly network?: { readonly joined: boolean; readonly fault: string; readonly gateway?: string };
  /** Set while the masters do not hear from the agent. It appears some seconds before `status` becomes `unreachable`. */
  readonly silence?: AgentSilence;
  /** Whether the agent can hold copies of volumes. Absent until the agent has reported that. */
  readonly copyHost?: api.CopyHost;
}

/** Returns a key, on one line, that is equal for all reservations of one principal in one role. */
export function reserverKey({ role, principal }: { role: string; principal: string | null }): string {
  return JSON.stringify([role, principal]);
}

/** Whether the agent stopped the task without a kill request, because the host shut down. */
export function endedWithHost({ state, reason, killRequested }: TaskFacts): boolean {
  return state === 'TASK_KILLED' && reason === 'REASON_AGENT_DRAINING' && !killRequested;
}

/** Whether the agent's host is gone: neither the masters nor other hosts reach it. */
export function isGone(agent: EngineAgent | null): boolean {
  return agent?.silence?.peers === 'unreached';
}

/** Whether the agent is removed, unreachable or gone. A disconnected agent is not lost: it may be restarting or changing masters. */
export function isLost(agent: EngineAgent | null): boolean {
  return agent === null || agent.status === 'unreachable' || isGone(agent);
}

export function isHeard(agent: EngineAgent | null): boolean {
  return agent?.status === 'connected' && agent.silence === undefined;
}

export function takesTasks(agent: EngineAgent | null): boolean {
  return isHeard(agent) && agent?.mode === 'active' && agent.fault === undefined;
}

/** Returns why the agent cannot hold volumes with copies, as a phrase to follow its name. Null if it can. */
export function whyNoCopies(agent: EngineAgent | null): string | null {
  if (agent?.copyHost === undefined) return 'has not said that it can hold copies';
  return agent.copyHost.fault === '' ? null : `cannot hold copies: ${agent.copyHost.fault}`;
}

/** The CPU use of a command task or a pod between the last two samples, and its memory use at the last one. */
export interface TaskUsageSample {
  /** When the leader asked for the earlier of the two samples. */
  readonly sinceMs: number;
  readonly cpus: number;
  readonly memMb: number;
}

/** How the last attempt at a `Delivery` ended. */
export interface DeliveryOutcome {
  readonly id: string;
  readonly fault: string | null;
  readonly code?: ErrorCode | undefined;
}

/** The fields of a record's value that the engine reads. */
export interface RecordClaim {
  /** The record's tasks. The engine kills tasks that no record claims. */
  readonly taskIds?: readonly string[];
  /** The agent of the record's tasks. A change of that agent steps the service or job. Placement counts the record as one task. */
  readonly agentId?: string;
  /** The priority of the record's tasks, which higher priorities may preempt. Without it the tasks are never preempted. */
  readonly priority?: number;
  /** Whether any task that needs the resources may preempt the record's tasks, even one without `preempt`. */
  readonly givesWay?: true;
  /** The host ports that the record's tasks use, and that are not among the agent's resources. */
  readonly directPorts?: readonly api.TaskLaunchDirectPort[];
  /** The hash of the spec's version that the record's tasks run. Placement uses it to spread each version on its own. */
  readonly hash?: string;
  /** Names the record's gang. A job's records with the same value are preempted together or not at all. */
  readonly gang?: string;
  /** When a job's task was launched. With the job's `timeLimit`, it gives the latest time at which the task ends. */
  readonly atMs?: number;
  /** The id of the record's task that is a load balancer. It is stored so that the next leader awaits its confirmations too. */
  readonly balancerTaskId?: string;
}

export interface StoredRecord<T = object> {
  readonly key: string;
  /** The revision of the record's last write. */
  readonly version: number;
  readonly value: T;
}

export interface World {
  /**
   * When a snapshot of the masters' state was last restored, or undefined if never. After an offline restore or a lossy recovery
   * the time is unknown. The value is then far in the future, and readers use the moment at which they first see it.
   */
  readonly restoredMs: number | undefined;
  /** The first revision after the last restore or recovery. A record with a lower version may have lost later writes. */
  readonly historyStart: number;
  /** The unused resources of each agent. They stay current only with `EngineStep.readsCapacities`, and the API's views lack them. */
  readonly capacities?: { of(agentId: string): AgentCapacity | null } | undefined;
  readonly balancers: Pick<Balancers, 'has' | 'list'>;
  /** Returns how long this leader's orchestrator has been running. In the API's views of the world it returns Infinity. */
  ledMs(nowMs: number): number;
  /**
   * Returns how long ago the orchestrator wrote the timestamp `stampMs`, even if the wall clock has stepped since. An earlier
   * leader's timestamps are only as good as its clock. Do not use it for tasks' timestamps, which stay in the future after a fast
   * clock is set back.
   */
  ageMs(stampMs: number, nowMs: number): number;
  /** Returns the record, or null. Its value is the same object until the record changes. */
  record<T extends object>(key: string): StoredRecord<T> | null;
  /** Returns the records of a service or job whose key begins with `OWNER#prefix`, in no particular order. */
  parts<T extends object>(owner: Owner, prefix: string): StoredRecord<T>[];
  /** Returns every service and job that has a record. */
  owners(): Owner[];
  task(id: string): TaskFacts | null;
  agent(id: string): EngineAgent | null;
  agents(): EngineAgent[];
  /** Returns the `teamReservations` of all agents, without duplicates. */
  teamReservations(): readonly TeamReservation[];
  /** Returns the keys of the records whose `agentId` is this agent. */
  keysOn(agentId: string): string[];
  /** Returns the latest usage of a task, or of a pod by its executor id. Null unless a step asked to measure its agent. */
  usage(id: string): TaskUsageSample | null;
  /** Returns how the instance's last delivery ended. Null if the last step asked for none, or the agent is still working on it. */
  delivery(instanceId: string): DeliveryOutcome | null;
  /** Describes for whom this leader preempted the task, without giving a name, as in `a job of priority 90`. */
  preemptor?(taskId: string): string | undefined;
  /** Returns a number that changes each time the secret is set, but not when keys are rotated. Null if there is no such secret. */
  secretVersion(name: string): number | null;
}

/** Changes of the replicated state. Null stands for what no longer exists. */
export interface Changes {
  readonly records: readonly (readonly [key: string, version: number, value: Uint8Array | null])[];
  readonly tasks: readonly (readonly [id: string, facts: TaskFacts | null])[];
  readonly agents: readonly (readonly [id: string, facts: EngineAgent | null])[];
  readonly secrets?: readonly (readonly [name: string, version: number | null])[];
  readonly restoredMs?: number | undefined;
  readonly historyStart?: number | undefined;
}

/** A `World` that `Changes` keep current. It also works out which services and jobs each change concerns. */
export class Mirror implements World {
  private readonly records: Map<Owner, Map<string, StoredRecord<RecordClaim>>> = new Map();
  private readonly taskFacts: Map<string, TaskFacts> = new Map();
  private readonly agentFacts: Map<string, EngineAgent> = new Map();
  /** By task id, the keys of the records that claim the task. `residents` has the keys of the records that name each agent. */
  private readonly claims: Map<string, Set<string>> = new Map();
  private readonly residents: Map<string, Set<string>> = new Map();
  /** The ids of the live tasks that are expected to end: those that belong to a job or are being killed. */
  private readonly leaving: Set<string> = new Set();
  private readonly secrets: Map<string, number> = new Map();
  private reservations: TeamReservation[] | null = null;
  readonly deliveries: Map<string, DeliveryOutcome> = new Map();
  readonly balancers: Balancers = new Balancers();
  /** By id of a preempted task, who preempted it, as in `a job of priority 90`. */
  readonly preemptors: Map<string, string> = new Map();
  readonly stopwatch: Stopwatch = new Stopwatch(() => this.stamps());
  usages: ReadonlyMap<string, TaskUsageSample> = new Map();
  restoredMs: number | undefined;
  historyStart = 0;
  capacities: World['capacities'];

  /** Applies the changes. Returns the services and jobs that they concern, and the live tasks that no record lists. */
  apply(changes: Changes): { readonly owners: Set<Owner>; readonly orphans: string[] } {
    const { records, tasks, agents } = changes;
    this.restoredMs = changes.restoredMs ?? this.restoredMs;
    this.historyStart = changes.historyStart ?? this.historyStart;
    const changed = new Set<Owner>();
    const touched = new Set<string>();
    for (const [key, version, bytes] of records) {
      for (const id of this.record<RecordClaim>(key)?.value.taskIds ?? []) touched.add(id);
      this.put(key, bytes && { key, version, value: decodeRecord(bytes) });
      changed.add(ownerOfKey(key));
    }
    for (const [id, facts] of tasks) {
      if (facts === null) this.taskFacts.delete(id);
      else this.taskFacts.set(id, facts);
      touched.add(id);
      for (const key of this.claims.get(id) ?? []) changed.add(ownerOfKey(key));
    }
    for (const [id, facts] of agents) {
      if (facts?.teamReservations ?? this.agent(id)?.teamReservations) this.reservations = null;
      if (facts === null) this.agentFacts.delete(id);
      else this.agentFacts.set(id, facts);
      for (const key of this.residents.get(id) ?? []) changed.add(ownerOfKey(key));
    }
    for (const owner of this.putSecrets(changes.secrets ?? [])) changed.add(owner);
    const unclaimed = [...touched].flatMap((id) => (this.claims.has(id) ? [] : (this.task(id) ?? [])));
    for (const { id, terminal } of unclaimed) if (terminal) this.taskFacts.delete(id);
    for (const id of touched) {
      if (!this.taskFacts.has(id)) this.preemptors.delete(id);
      if (this.isLeaving(id)) this.leaving.add(id);
      else this.leaving.delete(id);
    }
    const orphans = unclaimed.filter(({ terminal, killRequested }) => !terminal && !killRequested);
    return { owners: changed, orphans: orphans.map(({ id }) => id) };
  }

  preemptor(taskId: string): string | undefined {
    return this.preemptors.get(taskId);
  }

  ledMs(nowMs: number): number {
    return this.stopwatch.ledMs(nowMs);
  }

  ageMs(stampMs: number, nowMs: number): number {
    return this.stopwatch.ageMs(stampMs, nowMs);
  }

  record<T extends object>(key: string): StoredRecord<T> | null {
    return (this.records.get(ownerOfKey(key))?.get(key) as StoredRecord<T> | undefined) ?? null;
  }

  parts<T extends object>(owner: Owner, prefix: string): StoredRecord<T>[] {
    const start = `${owner}#${prefix}`;
    const all = [...(this.records.get(owner)?.values() ?? [])];
    return all.filter(({ key }) => key.startsWith(start)) as StoredRecord<T>[];
  }

  owners(): Owner[] {
    return [...this.records.keys()];
  }

  task(id: string): TaskFacts | null {
    return this.taskFacts.get(id) ?? null;
  }

  agent(id: string): EngineAgent | null {
    return this.agentFacts.get(id) ?? null;
  }

  agents(): EngineAgent[] {
    return [...this.agentFacts.values()];
  }

  teamReservations(): readonly TeamReservation[] {
    if (this.reservations !== null) return this.reservations;
    const all = this.agents().flatMap((agent) => agent.teamReservations ?? []);
    return (this.reservations = [...new Map(all.map((one) => [reserverKey(one), one])).values()]);
  }

  keysOn(agentId: string): string[] {
    return [...(this.residents.get(agentId) ?? [])];
  }

  usage(id: string): TaskUsageSample | null {
    return this.usages.get(id) ?? null;
  }

  delivery(instanceId: string): DeliveryOutcome | null {
    return this.deliveries.get(instanceId) ?? null;
  }

  secretVersion(name: string): number | null {
    return this.secrets.get(name) ?? null;
  }

  get size(): number {
    return this.records.size + this.taskFacts.size;
  }

  tasks(): TaskFacts[] {
    return [...this.taskFacts.values()];
  }

  /** The tasks that are expected to end: those of jobs, and those of a record with a task that is being killed. */
  leavingTasks(): TaskFacts[] {
    const ids = new Set([...this.leaving].flatMap((id) => this.claimOf(id)?.value.taskIds ?? []));
    return [...ids].flatMap((id) => this.task(id) ?? []);
  }

  /** The live tasks of the records that name this agent. */
  tasksOn(agentId: string): TaskFacts[] {
    const ids = new Set(
      this.keysOn(agentId).flatMap((key) => this.record<RecordClaim>(key)!.value.taskIds ?? []),
    );
    return [...ids].flatMap((id) => this.task(id) ?? []).filter(({ terminal }) => !terminal);
  }

  /** Returns the record that lists the task in its `taskIds`, or null. */
  claimOf(taskId: string): StoredRecord<RecordClaim> | null {
    const [key] = this.claims.get(taskId) ?? [];
    return key === undefined ? null : this.record(key);
  }

  private isLeaving(taskId: string): boolean {
    const task = this.task(taskId);
    if (task === null || task.terminal) return false;
    const [key = ''] = this.claims.get(taskId) ?? [];
    return task.killRequested || !key.startsWith('service/');
  }

  /** Stores the secrets' versions, and returns the services and jobs that use a changed secret in any version of their spec. */
  private putSecrets(secrets: NonNullable<Changes['secrets']>): Owner[] {
    const changed = new Set<string>();
    for (const [name, version] of secrets) {
      if (version !== this.secretVersion(name)) changed.add(name);
      if (version === null) this.secrets.delete(name);
      else this.secrets.set(name, version);
    }
    if (changed.size === 0) return [];
    const uses = ({ value: { spec } }: StoredRecord<{ readonly spec?: Spec }>): boolean =>
      spec !== undefined &&
      (secretReferences(spec).some(({ secret }) => changed.has(secret)) ||
        acmeSecrets(spec).some((secret) => changed.has(secret)));
    return [...this.records].flatMap(([owner, all]) =>
      ([...all.values()] as StoredRecord[]).some(uses) ? owner : [],
    );
  }

  private stamps(): number[] {
    const found: number[] = [];
    for (const records of this.records.values())
      for (const { value } of records.values()) collectStamps(value, found);
    return found;
  }

  private put(key: string, record: StoredRecord<RecordClaim> | null): void {
    const owner = ownerOfKey(key);
    const records = this.records.get(owner) ?? new Map<string, StoredRecord<RecordClaim>>();
    const [was, is] = [records.get(key)?.value.balancerTaskId, record?.value.balancerTaskId];
    if (is !== undefined) this.balancers.expect(is);
    else if (was !== undefined) this.balancers.forget(was);
    this.link(key, records.get(key)?.value, unindex);
    this.link(key, record?.value, index);
    if (record === null) records.delete(key);
    else records.set(key, record);
    if (records.size === 0) this.records.delete(owner);
    else this.records.set(owner, records);
  }

  private link(key: string, claim: RecordClaim | undefined, change: typeof index): void {
    for (const id of claim?.taskIds ?? []) change(this.claims, id, key);
    if (claim?.agentId !== undefined) change(this.residents, claim.agentId, key);
  }
}

/** Adds a record's timestamps to `found`. Records keep a time, or a map of times, under a key that ends in `Ms`. */
function collectStamps(value: object, found: number[], areTimes = false): void {
  for (const [key, one] of Object.entries(value)) {
    const isTime = areTimes || key.endsWith('Ms');
    if (typeof one === 'number' && isTime) found.push(one);
    else if (typeof one === 'object' && one !== null && key !== 'spec') collectStamps(one, found, isTime);
  }
}
