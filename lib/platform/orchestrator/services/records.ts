// The records of a service. The API writes the main record and the versions; the core writes the rest.
import type { Desired, SpecGrant } from '../engine/core.js';
import { ownerOf, partKey, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import type { JobIdentity } from '../jobs/records.js';
import type { PortCheck } from '../launch/checks.js';
import type { Share } from '../volumes/core/share.js';
import type { AssignedPorts, LookupEndpoint, ServiceSpec } from '../../../workloads/spec/index.js';
import { type ClaimOrder, type api } from '../../../protocol/wire/index.js';

/** A spec as it was deployed. The current one is in the main record, and earlier ones are `#version/N`. */
export interface VersionRecord {
  readonly spec: ServiceSpec;
  readonly grant: SpecGrant;
  readonly mayGainPrivileges?: true | undefined;
  readonly installation?: string | undefined;
  readonly version: number;
  /** Identifies the instances that run this version. It changes with the spec and with `restart`. */
  readonly hash: string;
  /** The version at which the service was last restarted; 0 if never. */
  readonly restart: number;
  readonly cause: 'apply' | 'restart' | 'undo' | 'rollback';
  readonly versionMs: number;
  /** The number of instances that the version began with. Present once the version was scaled. */
  readonly firstInstances?: ServiceSpec['instances'] | undefined;
  /** In an earlier version: the principals that could not launch it, and have since been allowed to change its volumes or secrets. */
  readonly exposedTo?: readonly string[] | undefined;
}

export interface DesiredService extends Desired<ServiceSpec>, VersionRecord {
  readonly promoted?: true;
  /**
   * Enables automatic rebalancing. It is set only when a release that rebalances applies a
   * version, so an upgrade moves no instance.
   */
  readonly mayRebalance?: true;
  /**
   * Enables deadlines for dumps. It is set only when a release that has them applies a
   * version with volumes, so an upgrade aborts no dump.
   */
  readonly limitsDumps?: true;
  /** The offset of the service's virtual address in the virtual range. The service keeps it until its records are deleted. */
  readonly virtualNumber?: number;
  /** The virtual number of each subset, by name. A removed subset keeps its number, since a rollback may bring it back. */
  readonly subsetNumbers?: readonly (readonly [string, number])[];
  /** The service ports that the masters assigned, also to the ports of earlier versions. */
  readonly servicePorts?: AssignedPorts | undefined;
  readonly claimOrder?: ClaimOrder | undefined;
  /** The id of a change whose deployment was cancelled. */
  readonly cancelled?: string;
  /** Whether the service's HTTP routes show the maintenance page. */
  readonly maintenance?: true | undefined;
  /** Set while the service is stopped. It then runs no instance, whatever the spec says. */
  readonly stopped?: { readonly sinceMs: number; readonly byRebuild?: true };
  /** The services and jobs that the same call stopped, deleted or started, and that go before this one. See `sequence.ts`. */
  readonly after?: readonly Owner[] | undefined;
  /** The jobs of `dependsOn`, as they were when a caller was last allowed to run them. */
  readonly jobs?: readonly (JobIdentity & { readonly name: string })[] | undefined;
  /**
   * The numbers of instances that this version has had since a conditional apply last set
   * one. Present once the version was scaled.
   */
  readonly scaledFrom?: readonly ServiceSpec['instances'][];
  /** The number of instances before the last scaling of this version. */
  readonly instancesBefore?: ServiceSpec['instances'];
  readonly rollback?: {
    readonly of: number;
    readonly reason: string;
    /** Whether the restored spec has been applied since. Only the timeline then shows the rollback. */
    readonly accepted?: boolean;
  };
}

/** `#instance/ID`. It is written before its tasks are launched. */
export interface Instance {
  readonly id: string;
  readonly taskIds: readonly string[];
  /** For each task, which checks it has. `ready` lists the HTTP statuses that mean ready, if they are not the usual ones. */
  readonly checks: readonly { readonly health: boolean; readonly ready: boolean | readonly number[] }[];
  /** The port check that the main task got because it has no check of its own. See `port-check.ts`. */
  readonly portCheck?: PortCheck | undefined;
  readonly agentId: string;
  readonly host: string;
  readonly ports: readonly { readonly name: string; readonly port: number; readonly protocol: string }[];
  /** Whether the instance is in the cluster network, so that `ports` are at its own address. */
  readonly clusterNetwork?: true;
  readonly directPorts?: readonly api.TaskLaunchDirectPort[];
  readonly version: number;
  readonly hash: string;
  readonly launchedMs: number;
  /** The priority for preemption. Absent for a stateful instance, which is never preempted. */
  readonly priority?: number;
  readonly ordinal?: number;
  /** The id under which the agent keeps the container's files. See `kept-files.ts`. */
  readonly filesId?: string;
  /** The number from which the instance's kept host name is made. See `host-names.ts`. */
  readonly nameIndex?: number;
  /** The label of a stateful instance's reservation. */
  readonly reservation?: string;
  readonly shares?: readonly Share[];
  /** The network shares that the instance writes to, and its devices. Absent if there are none. */
  readonly exclusive?: readonly string[];
  /** The instance whose network namespace this one has joined. */
  readonly networkOf?: { readonly service: string; readonly id: string };
  /** The protocol of a stateful instance's agent at its launch. Absent from records that an earlier release wrote. */
  readonly agentProtocol?: number;
  /** When the instance first passed its checks. */
  readonly readyMs?: number;
  /** When the instance last began to pass its checks again after failing them. Null while it fails them. */
  readonly recoveredMs?: number | null;
  /** When the instance had passed its checks for long enough to count as available. Removed when it fails them. */
  readonly steadyMs?: number | undefined;
  /** How many restarts in place by the agent the core has counted so far. */
  readonly restarts?: number;
  /** The failures in a row of this instance and those that it replaces. A minute of readiness resets the count. */
  readonly streak?: number | undefined;
  /** The `streak` of the stopped or moved instance that this one replaces. This instance's first failure continues that count. */
  readonly inheritedStreak?: number | undefined;
  /** How long the instance was ready before the last failure of its `streak`. */
  readonly lastUpMs?: number | undefined;
  /** Whether the instance replaces one that failed. */
  readonly retried?: true;
  /**
   * When the instance was first seen unreachable, and in `replacedMs` when another was
   * allowed to replace it. Removed when it returns.
   */
  readonly lostMs?: number | undefined;
  readonly replacedMs?: number | undefined;
  /** The id of the instance that this one replaces in a rebalancing. This one runs in addition until it is available. */
  readonly relieves?: string | undefined;
  /** When the instance's host was first seen gone. See `isGone`. */
  readonly goneMs?: number | undefined;
  /** When the instance's agent was first seen draining, if the instance lets that agent's volumes leave first. */
  readonly deferredMs?: number | undefined;
  /** When the instance began to leave its draining agent. */
  readonly evictedMs?: number | undefined;
  /**
   * When the instance was asked to make way for a volume's users, and in `stayedMs` when it
   * gave up because no replacement started.
   */
  readonly yieldsMs?: number | undefined;
  readonly stayedMs?: number | undefined;
  /** The digests of the instance's endpoints and secrets. Absent if its version follows no lookup and no secret. */
  readonly inputs?: InputDigests | undefined;
  /** When the instance was given new files while it got traffic. Removed once it has stayed ready with them. */
  readonly signalledMs?: number | undefined;
  /** When the instance is to be killed. Once this is set, the instance has left discovery for good. */
  readonly killAtMs?: number;
  /** When `killAtMs` was set. Absent from records that an earlier release wrote. */
  readonly stoppedMs?: number;
  /** When the load balancers had confirmed the instance's stop, or were no longer awaited. The drain delay counts from then. */
  readonly unroutedMs?: number;
  /** The id of the instance's task that is a load balancer. See `RecordClaim.balancerTaskId`. */
  readonly balancerTaskId?: string;
}

/** Digests of an instance's endpoints and secrets, grouped by whether a change causes a restart or a signal. */
export interface InputDigests {
  readonly restart: string;
  /** The digest of only the secrets that `restart` covers. */
  readonly secrets: string;
  /** The digest of the values whose change causes a signal. Null while new files are on their way to the instance. */
  readonly signal: string | null;
}

export interface InputValues {
  readonly endpoints: readonly { readonly key: string; readonly list: readonly LookupEndpoint[] }[];
  readonly secrets: readonly { readonly name: string; readonly version: number }[];
}

/** `#inputs`: the adopted endpoints and secret versions. New instances start with them, and running ones are updated to them. */
export interface InputsRecord {
  readonly values: InputValues;
  readonly adoptedMs: number;
  /** Present if the change at `adoptedMs` restarts instances. If it lists no secrets, a lookup has changed. */
  readonly restartsFor?: { readonly secrets: readonly string[] };
  /** How many changes have come soon after the one before. */
  readonly streak: number;
  /** A change that is not adopted yet. The cluster has had other values since `firstMs`, and those with `digest` since `sinceMs`. */
  readonly pending?: { readonly digest: string; readonly sinceMs: number; readonly firstMs: number };
}

/** `#retry/ID`: the place of the failed instance ID. Its successor starts after the delay, and deletes the record. */
export interface Retry {
  readonly id: string;
  readonly hash: string;
  /** The ordinal, or the agent of a per-agent service. Null if instances are interchangeable. */
  readonly place: number | string | null;
  readonly streak: number;
  readonly lastUpMs: number;
  readonly sinceMs: number;
  readonly delayMs: number;
  /**
   * Set if the instance was stopped, or its place could not be filled for a time. The retry
   * then only hands on `streak`, without a delay.
   */
  readonly stopped?: true;
  /** The instance has used up `restart.maxRestarts`, so its place stays vacant. */
  readonly final?: true;
  /** The sizes of the shared volumes that the instance wrote to. A change of size ends the delay. */
  readonly limits?: readonly { readonly from: string; readonly limitMb: number }[];
}

/** `#slot/ORDINAL`: where a stateful instance lives. It is written before the reservation is made. */
export interface Slot {
  readonly ordinal: number;
  readonly reservation: string;
  readonly role: string;
  readonly agentId: string;
  readonly host: string;
  readonly ip: string;
  readonly ports: Readonly<Record<string, number>>;
  /** The version that the slot's instance is to run. Absent before its first launch. */
  readonly target?: Pick<VersionRecord, 'version' | 'hash'>;
  /** The paths of the volumes that the slot's last instance had. If one is lost, no instance starts with an empty replacement. */
  readonly volumes?: readonly string[];
  /** The paths of the volumes that an instance has run with, so that their directories must exist. */
  readonly used?: readonly string[] | undefined;
  /** When this instance was added to an already deployed service. Its volumes have no data from before then. */
  readonly addedMs?: number;
  /** The last restore from the trash, for the timeline. */
  readonly fromTrash?: { readonly atMs: number; readonly volumes: readonly string[] };
  /** The key of the copy set that the slot last joined. Read it with `copySetOf`. */
  readonly copySet?: string;
  /** Present once the slot has a shared volume. Only `compat/stored-volumes.ts` reads it. */
  readonly shared?: { readonly limitMb?: number | undefined } | undefined;
}

/** `#release/LABEL`: a reservation whose volumes are to be deleted as soon as its agent offers them. */
export interface ReleaseRecord extends Pick<Slot, 'reservation' | 'role' | 'agentId'> {
  /**
   * Keeps the volumes from being deleted. `abandoned`: they are the target of a move that was given
   * up, and after a restore may be the only copy, so they stay until their agent reports them empty.
   * `kept`: the agent has found files, or they are the source of a move that could not verify
   * extended attributes, or a backup was restored elsewhere while their agent was silent.
   */
  readonly hold?: 'abandoned' | 'kept' | undefined;
}

export interface Deployment {
  readonly version: number;
  readonly hash: string;
  readonly instances: ServiceSpec['instances'];
  /** `blocked` means that the deployment waits for a dependency. */
  readonly state: 'blocked' | 'running' | 'awaiting-promotion' | 'complete' | 'failed';
  readonly message: string;
  readonly startedMs: number;
  readonly finishedMs: number;
  /** The most new instances that were available at once. At `progressMs`, that number had not risen for `stalledMs`. */
  readonly best: number;
  readonly progressMs: number;
  readonly stalledMs?: number;
  /** When the pull of a new instance's image last made progress, which counts like a rise of `best`. */
  readonly pulledMs?: number;
  /** The agent that pulled the new images before the old instance stopped. See `early-pull.ts`. */
  readonly pulledOn?: string;
  /** Whether the deployment waited for instances at its last step, so that its deadline runs. Read it with `awaitsInstances`. */
  readonly awaitsInstances?: boolean;
  /** The hosts of the load balancers that had not confirmed the routes when the deployment completed. */
  readonly unconfirmedOn?: readonly string[];
  readonly failures: number;
  /** Whether a dependency or the early pull failed the deployment. It then starts no instance, and its version is not to blame. */
  readonly unmet?: true | undefined;
  /** Whether the deployment resumes once the service that failed it recovers, through `update.autoResume`. */
  readonly resumes?: true | undefined;
  /** Whether the deployment began with no instances. The old version then does not start while the new one waits for `dependsOn`. */
  readonly fromZero?: true | undefined;
  /** The most instances that the service has had a place for. `vacant` is how many of those places it has lacked since the start. */
  readonly placed?: number;
  readonly vacant?: number;
  /** The number of places on each agent that is still away. It is stored because their instances may be forgotten. */
  readonly lost?: readonly (readonly [agentId: string, places: number])[];
  /** For a shared volume: the services that restart to get its new size. */
  readonly writers?: readonly AwaitedWriter[] | undefined;
}

export interface AwaitedWriter {
  readonly name: string;
  /** How many of the service's instances must be ready again. */
  readonly ready: number;
}

/** Returns the number of instances to deploy. A deployment treats a stopped service as scaled to 0. */
export function wantedInstances({ spec, stopped }: DesiredService): ServiceSpec['instances'] {
  return stopped === undefined ? spec.instances : 0;
}

/** Whether the deployment is for the service's current version and number of instances. */
export function isDeploymentOf(deployment: Deployment | undefined, desired: DesiredService): boolean {
  return deployment?.version === desired.version && deployment.instances === wantedInstances(desired);
}

/** Whether the deployment waits for instances. Release 5dbb4db2 lacks the field, but set a message only during such a wait. */
export function awaitsInstances(deployment: Deployment): boolean {
  return (
    deployment.state !== 'awaiting-promotion' && (deployment.awaitsInstances ?? deployment.message !== '')
  );
}

/** Whether no instance of the deployment's version may start. */
export function isHeld({ state, unmet }: Deployment): boolean {
  return state === 'blocked' || (state === 'failed' && unmet === true);
}

/** Returns a deployment that a dependency has failed, reset to wait for its dependencies again. */
export function retriedDeployment(deployment: Deployment, nowMs: number): Deployment {
  const cleared = { unmet: undefined, resumes: undefined, fromZero: undefined, message: '', finishedMs: 0 };
  return { ...deployment, ...cleared, state: 'blocked', startedMs: nowMs };
}

/** How a version has fared. `deployed`: its deployment completed, and it has not failed since. `proven`: it also passed its watch. */
export type VersionVerdict = 'deployed' | 'proven' | 'failed';

export interface LastInstanceFailure {
  readonly taskId: string;
  readonly agentId: string;
  readonly version: number;
  readonly state: string;
  readonly message: string;
  /** See `InstanceFailure.exit_status`. Absent from records that an earlier release wrote. */
  readonly exitStatus?: number | null;
  /** The instance has used up `restart.maxRestarts`. */
  readonly final?: true;
  readonly timeMs: number;
}

/** The writable layer of an ended container, which its agent keeps for a successor. */
export interface KeptFiles extends Pick<Instance, 'agentId' | 'hash' | 'ordinal'> {
  readonly filesId: string;
  /** Whether the last instance with these files became ready, which shows that their agent can run the service. */
  readonly wasReady: boolean;
}

/** The digest of each image, by the image's name in the spec. */
export type Digests = Readonly<Record<string, string>>;

/** `#status`: the core's state for a service, including its deployment, back-off and autoscaling. */
export interface ServiceStatusRecord {
  readonly deployment: Deployment;
  /** The last version whose deployment completed. */
  readonly stable: Pick<VersionRecord, 'version' | 'hash'> | null;
  /** Present while `stable` is being watched for failures after its deployment. */
  readonly watch?: VersionWatch | undefined;
  /** The verdict on each version, by hash. Read it with `verdictsOf`, since an earlier release wrote none. */
  readonly verdicts?: Readonly<Record<string, VersionVerdict>>;
  /** Versions below this number have given up their claims, whatever the verdicts say now. See `claims/lifetime.ts`. */
  readonly releasedBelow?: number;
  /** The image digests that each version's instances run, by hash. See `pins.ts`. */
  readonly pins?: Readonly<Record<string, Digests>> | undefined;
  /** The routed ports on which the instances of a deployed version listen, and how soon. See `port-check.ts`. */
  readonly listening?:
    { readonly hash: string; readonly ports: readonly string[]; readonly startSeconds: number } | undefined;
  /** The files of ended instances that wait for a successor. See `kept-files.ts`. */
  readonly keptFiles?: readonly KeptFiles[] | undefined;
  /** The ids of the agents that fetch the service's images ahead of need. See `standbys.ts`. */
  readonly standbys?: readonly string[] | undefined;
  /** How often instances have failed since the current hash was applied. */
  readonly restarts?: number;
  /** When a failure on each agent last counted against a version. */
  readonly blamedMs?: Readonly<Record<string, number>>;
  readonly prerequisites?: Prerequisites;
  /** The `codeHash` of each version for which the jobs of `dependsOn` have succeeded, the newest first. */
  readonly prepared?: readonly string[];
  /** Hashes whose instances get no traffic: the idle side of a blue/green deployment. */
  readonly idle: readonly string[];
  /** How many instances of this hash have finished. See `finished.ts`. */
  readonly finished?: { readonly hash: string; readonly count: number } | undefined;
  /** How many instances the service should have. */
  readonly count: number;
  /** A summary of the retries: the longest streak of failures, and the times of the retry that is due next. */
  readonly backoff: { readonly failures: number; readonly sinceMs: number; readonly untilMs: number } | null;
  readonly lastFailure: LastInstanceFailure | null;
  readonly autoscale: Scaling | null;
  readonly rebalancing?: Rebalancing | undefined;
  /** The `signal` digest that a ready instance was last given. */
  readonly signalled?: string | undefined;
  /** For a shared volume: whether it is being moved, or waits for something other than capacity on an agent. */
  readonly volumeWaits?: true | undefined;
  /** Why instances wait, other than for capacity on an agent. The notes are only for display. */
  readonly notes: readonly string[];
}

/** The progress of a deployment's `dependsOn`. It is part of `#status` while no instance of the current version may start. */
export interface Prerequisites {
  /** The version of the service; 0 once an apply has asked for another try. */
  readonly version: number;
  /** The `codeHash` of the version. */
  readonly hash: string;
  /** The version that each dependency had when the wait began. */
  readonly services: readonly (readonly [name: string, version: number])[];
  readonly runs: readonly RequiredRun[];
  /** The service, among the dependencies or theirs, that waits to be promoted. */
  readonly promotionOf?: string | undefined;
}

export interface RequiredRun {
  readonly job: string;
  /** When the job was created. It tells jobs apart, since runs are numbered anew if a job is removed and applied again. */
  readonly createdMs: number;
  readonly number: number;
  readonly state: 'open' | 'succeeded' | 'failed';
  /** Since when the run has waited for an agent, or for another run. */
  readonly idleMs?: number | undefined;
}

export interface Rebalancing {
  /** Whether a user has asked for the rebalancing. Moves then follow each other without a wait. */
  readonly requested?: true | undefined;
  /** Why the last request was given up. */
  readonly fault?: string | undefined;
  /** Since when a move has been possible, and the number of suitable agents has not risen. */
  readonly due?: { readonly sinceMs: number; readonly agents: number };
  /** Whether the move in `last` waits for its new instance to be placed. */
  readonly placing?: true;
  /** How things stood when the last move began. `setbacks` counts the moves before it that had no lasting effect. */
  readonly last?:
    | { readonly atMs: number; readonly crowding: number; readonly agents: number; readonly setbacks: number }
    | undefined;
}

export interface VersionWatch {
  /** When the deployment completed, or when an instance last failed. */
  readonly sinceMs: number;
  readonly failures: number;
  /** Since when the version's instances have been running with none of them ready. */
  readonly downMs?: number | undefined;
}

export interface Scaling {
  /** The spec's number of instances when autoscaling began. `countToResume` handles a change of that number. */
  readonly from: number;
  readonly count: number;
  readonly changedMs: number;
  /** Present while fewer instances would do. `lower` has the later, smaller needs; release 0.2.0 ignores and drops it. */
  readonly low: (LowNeed & { readonly lower?: readonly LowNeed[] }) | null;
}

/** Says that at most `count` instances have been needed since `sinceMs`. */
export interface LowNeed {
  readonly sinceMs: number;
  readonly count: number;
}

/** Returns a service's name in the form for task ids and labels. Slashes become underscores, which no service name contains. */
export function flatName(name: string): string {
  return name.replaceAll('/', '_').slice(-150);
}

/** Reads one service's records, and names their keys. */
export class ServiceRecords {
  readonly name: string;
  readonly key: `service/${string}`;
  private readonly world: Pick<World, 'record' | 'parts'>;

  constructor(world: Pick<World, 'record' | 'parts'>, name: string) {
    this.world = world;
    this.name = name;
    this.key = ownerOf('service', name) as `service/${string}`;
  }

  get statusKey(): string {
    return partKey(this.key, 'status');
  }

  /** The key of an empty record that outlives a package's service, whose files may be kept, in the trash or in backups. */
  get packageKey(): string {
    return partKey(this.key, 'package');
  }

  get inputsKey(): string {
    return partKey(this.key, 'inputs');
  }

  keyOf(part: 'version' | 'instance' | 'slot' | 'release' | 'retry' | 'place', id: string | number): string {
    return partKey(this.key, `${part}/${id}`);
  }

  desired(): DesiredService | null {
    return this.world.record<DesiredService>(this.key)?.value ?? null;
  }

  status(): ServiceStatusRecord | null {
    return this.world.record<ServiceStatusRecord>(this.statusKey)?.value ?? null;
  }

  inputs(): InputsRecord | null {
    return this.world.record<InputsRecord>(this.inputsKey)?.value ?? null;
  }

  version(version: number): VersionRecord | null {
    const current = this.desired();
    if (current?.version === version) return current;
    return this.world.record<VersionRecord>(this.keyOf('version', version))?.value ?? null;
  }

  /** Returns all stored versions, the newest first. */
  versions(): VersionRecord[] {
    return [this.desired() ?? [], this.values<VersionRecord>('version/')]
      .flat()
      .sort((a, b) => b.version - a.version);
  }

  /** Returns the instances, the oldest first. */
  instances(): Instance[] {
    return this.values<Instance>('instance/').sort(
      (a, b) => a.launchedMs - b.launchedMs || (a.id < b.id ? -1 : 1),
    );
  }

  /** Returns the slots, ordered by ordinal. */
  slots(): Slot[] {
    return this.values<Slot>('slot/').sort((a, b) => a.ordinal - b.ordinal);
  }

  /** The retries of instances that have failed, and have no successor yet. */
  failedPlaces(): Retry[] {
    return this.retries().filter(({ stopped }) => !stopped);
  }

  /** Returns the retries, ordered by when they are due. */
  retries(): Retry[] {
    return this.values<Retry>('retry/').sort(
      (a, b) => a.sinceMs + a.delayMs - b.sinceMs - b.delayMs || (a.id < b.id ? -1 : 1),
    );
  }

  releases(): ReleaseRecord[] {
    return this.values<ReleaseRecord>('release/');
  }

  private values<T extends object>(prefix: string): T[] {
    return this.world.parts<T>(this.key, prefix).map(({ value }) => value);
  }
}
