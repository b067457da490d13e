// The records of a service. The API writes the main record and the versions, and the leader's steps write most of the rest.
import type { Desired, SpecGrant } from '../engine/core.js';
import { ownerOf, partKey, type Owner } from '../engine/records.js';
import type { Digests, World } from '../engine/world.js';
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
  /** Whether agents refuse an image with a VOLUME at which nothing is mounted. Absent in what 0.6.0 or earlier stored. */
  readonly requiresVolumes?: true | undefined;
  readonly installation?: string | undefined;
  readonly adminsUser?: true | undefined;
  readonly version: number;
  /** A hash of the spec and of `restart`. Instances record it, and those with another hash are replaced. */
  readonly hash: string;
  /** The version that the last restart created, or 0. It is part of `hash`, so that a restart replaces the instances. */
  readonly restart: number;
  readonly cause: 'apply' | 'restart' | 'undo' | 'rollback';
  readonly versionMs: number;
  /** The number of instances that the version began with, for the version history. Absent until the version is scaled. */
  readonly firstInstances?: ServiceSpec['instances'] | undefined;
  /** The principals that could not launch this earlier version, but may have changed its volumes or secrets since it ran. */
  readonly exposedTo?: readonly string[] | undefined;
}

export interface DesiredService extends Desired<ServiceSpec>, VersionRecord {
  readonly promoted?: true;
  /** Enables automatic rebalancing. Only a new apply sets it, so an upgrade from a release without rebalancing moves no instance. */
  readonly mayRebalance?: true;
  /** Enables deadlines for backup dumps. Only a new apply of a spec with volumes sets it, so an upgrade aborts no dump. */
  readonly limitsDumps?: true;
  /** The offset of the service's virtual address in the virtual range. The service keeps it until its records are deleted. */
  readonly virtualNumber?: number;
  /** For each subset, its name and the offset of its virtual address. A removed subset keeps its entry for a rollback. */
  readonly subsetNumbers?: readonly (readonly [string, number])[];
  /** The service ports that the masters assigned, also to the ports of earlier versions. */
  readonly servicePorts?: AssignedPorts | undefined;
  readonly claimOrder?: ClaimOrder | undefined;
  /** The id of the change whose deployment a user has cancelled. It counts only while that is the latest change. */
  readonly cancelled?: string;
  /** Whether the service's HTTP routes show the maintenance page. */
  readonly maintenance?: true | undefined;
  /** Set while the service is stopped. It then runs no instance, whatever the spec says. */
  readonly stopped?: { readonly sinceMs: number; readonly byRebuild?: true };
  /** The services and jobs that must stop or start before this one, because one call stopped, deleted or started them together. */
  readonly after?: readonly Owner[] | undefined;
  /** The identity of each job in `dependsOn` when the service was applied. A job that no longer matches is not run. */
  readonly jobs?: readonly (JobIdentity & { readonly name: string })[] | undefined;
  /** The numbers of instances that this version had before each scaling. Scaling by a conditional apply empties the list. */
  readonly scaledFrom?: readonly ServiceSpec['instances'][];
  /** The number of instances before the last scaling of this version, so that clients can be shown what changed. */
  readonly instancesBefore?: ServiceSpec['instances'];
  readonly rollback?: {
    readonly of: number;
    readonly reason: string;
    /** Whether a user has since applied the restored spec. The service's status then no longer reports the rollback. */
    readonly accepted?: boolean;
  };
}

/** The record `#instance/ID` of one instance of a service. It is written before the instance's tasks are launched. */
export interface Instance {
  readonly id: string;
  readonly taskIds: readonly string[];
  /** For each task, whether it has a health check and a readiness check. `ready` is a list if only those HTTP statuses mean ready. */
  readonly checks: readonly { readonly health: boolean; readonly ready: boolean | readonly number[] }[];
  /** The readiness check on ports that the main task got because it has no check of its own. */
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
  /** The priority for preemption. Absent for an instance that is stateful or mounts shared volumes, which is never preempted. */
  readonly priority?: number;
  readonly ordinal?: number;
  /** The id under which the agent keeps the container's writable layer for a successor, with `restart.keepFiles`. */
  readonly filesId?: string;
  /** With `keepHostname`, the number from which the container's host name is derived. */
  readonly nameIndex?: number;
  /** The label of the reservation that a stateful instance runs on. It differs from its slot's once the ordinal is replaced. */
  readonly reservation?: string;
  readonly shares?: readonly Share[];
  /** The network shares that the instance writes to, and its devices, which a successor may have to wait for. Absent if none. */
  readonly exclusive?: readonly string[];
  /** The service and id of the instance whose network namespace this one has joined. */
  readonly networkOf?: { readonly service: string; readonly id: string };
  /** The agent's protocol level at a stateful instance's launch, used to warn of volumes that old agents left unmounted. */
  readonly agentProtocol?: number;
  /** When the instance first passed its checks. */
  readonly readyMs?: number;
  /** When the instance last began to pass its checks again after failing them. Null while it fails them. */
  readonly recoveredMs?: number | null;
  /** When the instance began to count as available, after passing its checks for long enough. Removed when it fails them. */
  readonly steadyMs?: number | undefined;
  /** How many of the agent's restarts in place have been counted as failures, so that none counts twice. */
  readonly restarts?: number;
  /** The failures in a row of this instance and those that it replaces. A minute of readiness resets the count. */
  readonly streak?: number | undefined;
  /** The failures in a row of the stopped or moved instance that this one replaces. This one's first failure continues the count. */
  readonly inheritedStreak?: number | undefined;
  /** How long the instance was ready before its last failure. In a crash loop it must stay up twice as long to be available. */
  readonly lastUpMs?: number | undefined;
  /** Whether the instance replaces one that failed. */
  readonly retried?: true;
  /**
   * When one of the instance's tasks was first seen unreachable. `replacedMs` is when a replacement was allowed. Both are removed
   * if the instance returns.
   */
  readonly lostMs?: number | undefined;
  readonly replacedMs?: number | undefined;
  /** The id of the instance that this one replaces in a rebalancing. Both run until this one is available. */
  readonly relieves?: string | undefined;
  /** When the instance's host was first seen gone, meaning that neither the masters nor other hosts reach it. */
  readonly goneMs?: number | undefined;
  /** When the instance's agent was first seen draining, if the instance lets that agent's volumes leave first. */
  readonly deferredMs?: number | undefined;
  /** When the instance began to leave its draining agent. */
  readonly evictedMs?: number | undefined;
  /** When the instance was asked to move to make space for a failed-over volume's users, and (`stayedMs`) when it gave up. */
  readonly yieldsMs?: number | undefined;
  readonly stayedMs?: number | undefined;
  /** Digests of the endpoints and secrets that the instance has, to tell when it is outdated. Absent if it follows none. */
  readonly inputs?: InputDigests | undefined;
  /** When the instance, while ready, was sent changed files and a signal. Removed once it has stayed ready with them. */
  readonly signalledMs?: number | undefined;
  /** When the instance is to be killed. Once this is set, the instance has left discovery for good. */
  readonly killAtMs?: number;
  /** When the instance was told to stop, which begins its drain delay. Absent from records that an earlier release wrote. */
  readonly stoppedMs?: number;
  /** When the load balancers had confirmed the instance's stop, or were no longer awaited. The drain delay counts from then. */
  readonly unroutedMs?: number;
  /** The id of the instance's task that is a load balancer. It is stored so that the next leader awaits its confirmations too. */
  readonly balancerTaskId?: string;
}

/** Digests of an instance's endpoints and secrets, grouped by whether a change causes a restart or a signal. */
export interface InputDigests {
  readonly restart: string;
  /** A digest of only the secrets whose change causes a restart, without the endpoints. */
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
  /** How many changes in a row were adopted soon after the one before. It lengthens the pause before the next restart. */
  readonly streak: number;
  /** A change that is not adopted yet. The cluster has had other values since `firstMs`, and those with `digest` since `sinceMs`. */
  readonly pending?: { readonly digest: string; readonly sinceMs: number; readonly firstMs: number };
}

/** `#retry/ID`: the back-off of the failed instance ID. Its successor starts after the delay, and that launch deletes the record. */
export interface Retry {
  readonly id: string;
  readonly hash: string;
  /** What the successor takes over: a stateful instance's ordinal, or a per-agent instance's agent id. Otherwise null. */
  readonly place: number | string | null;
  readonly streak: number;
  readonly lastUpMs: number;
  readonly sinceMs: number;
  readonly delayMs: number;
  /** Set if the record only passes `streak` on to a successor, without a delay, as when the instance was stopped and did not fail. */
  readonly stopped?: true;
  /** Set if the instance has used up `restart.maxRestarts`, so that it gets no successor. */
  readonly final?: true;
  /** The sizes of the shared volumes that the instance wrote to. A change of size ends the delay. */
  readonly limits?: readonly { readonly from: string; readonly limitMb: number }[];
}

/** `#slot/ORDINAL`: the agent and reservation of a stateful instance or a shared volume. It is written before reserving. */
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
  /** The time and the volumes' names of the last restore from the trash. The timeline makes an event of it. */
  readonly fromTrash?: { readonly atMs: number; readonly volumes: readonly string[] };
  /** The key of the copy set (volumes replicated together) that the slot last joined. It may have left, so use `copySetOf`. */
  readonly copySet?: string;
  /** Present if the slot holds a shared volume, with the size limit that the volume's users are launched with. */
  readonly shared?: { readonly limitMb?: number | undefined } | undefined;
}

/** `#release/LABEL`: a reservation that is no longer needed. Its volumes are deleted once no task uses them, unless `hold` is set. */
export interface ReleaseRecord extends Pick<Slot, 'reservation' | 'role' | 'agentId'> {
  /**
   * Why the volumes are not deleted yet. `abandoned`: they were the target of a move that was given up, and stay until their agent
   * reports them empty. `kept`: they may hold data that exists nowhere else.
   */
  readonly hold?: 'abandoned' | 'kept' | undefined;
}

export interface Deployment {
  readonly version: number;
  readonly hash: string;
  readonly instances: ServiceSpec['instances'];
  /**
   * The deployment's state. It is `blocked` while it waits for a dependency or a volume's import, and `awaiting-promotion` while
   * ready canaries or a blue/green deployment's new instances wait for a user.
   */
  readonly state: 'blocked' | 'running' | 'awaiting-promotion' | 'complete' | 'failed';
  readonly message: string;
  readonly startedMs: number;
  readonly finishedMs: number;
  /** The most new instances that were available at once. A rise counts as progress, and restarts the deadline. */
  readonly best: number;
  readonly progressMs: number;
  readonly stalledMs?: number;
  /** When the pull of a new instance's image last made progress. Such progress restarts the deployment's deadline. */
  readonly pulledMs?: number;
  /** The agent that pulled the new images before the old instance stopped. A service's only instance then prefers that agent. */
  readonly pulledOn?: string;
  /** Whether the deployment waited for instances at its last step, so that its deadline runs. Absent in older releases' records. */
  readonly awaitsInstances?: boolean;
  /** The hosts of the load balancers that had not confirmed the routes when the deployment completed. */
  readonly unconfirmedOn?: readonly string[];
  readonly failures: number;
  /** Set if the deployment failed before it began, as through a dependency or a pull. It then starts no instance. */
  readonly unmet?: true | undefined;
  /** Set if the deployment failed because of a dependency, and `update.autoResume` retries it once that service recovers. */
  readonly resumes?: true | undefined;
  /** Whether the deployment began with no instances. The old version then does not start while the new one waits for `dependsOn`. */
  readonly fromZero?: true | undefined;
  /**
   * The most instances that the service has had placed at once. `vacant` is how many instances were already missing when the
   * deployment began or were added by autoscaling, and are still missing.
   */
  readonly placed?: number;
  readonly vacant?: number;
  /** For each agent that is lost or draining, how many instances it had. It is stored because their records may be deleted. */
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

/** Whether the deployment waits for instances. Old records lack that field, but have a message only during such a wait. */
export function awaitsInstances(deployment: Deployment): boolean {
  return (
    deployment.state !== 'awaiting-promotion' && (deployment.awaitsInstances ?? deployment.message !== '')
  );
}

/** Whether the deployment may start no instance, because it is blocked or failed before it began. */
export function isHeld({ state, unmet }: Deployment): boolean {
  return state === 'blocked' || (state === 'failed' && unmet === true);
}

/** Returns a deployment that failed because of a dependency, reset to wait for its dependencies again. */
export function retriedDeployment(deployment: Deployment, nowMs: number): Deployment {
  const cleared = { unmet: undefined, resumes: undefined, fromZero: undefined, message: '', finishedMs: 0 };
  return { ...deployment, ...cleared, state: 'blocked', startedMs: nowMs };
}

/**
 * How a version has fared. `deployed`: its deployment completed. `proven`: it also passed the watch period that follows. `failed`:
 * it failed its deployment or that watch period.
 */
export type VersionVerdict = 'deployed' | 'proven' | 'failed';

export interface LastInstanceFailure {
  readonly taskId: string;
  readonly agentId: string;
  readonly version: number;
  readonly state: string;
  readonly message: string;
  /** The program's own exit status, or null if it did not exit by itself. Absent from records that an earlier release wrote. */
  readonly exitStatus?: number | null;
  readonly final?: true;
  readonly timeMs: number;
}

/** The writable layer of an ended container, which its agent keeps for a successor. */
export interface KeptFiles extends Pick<Instance, 'agentId' | 'hash' | 'ordinal'> {
  readonly filesId: string;
  /** Whether the last instance with these files became ready, which shows that their agent can run the service. */
  readonly wasReady: boolean;
}

/** `#status`: what the leader keeps about a service between steps, including its deployment, back-off and autoscaling. */
export interface ServiceStatusRecord {
  readonly deployment: Deployment;
  /** The last version whose deployment completed. */
  readonly stable: Pick<VersionRecord, 'version' | 'hash'> | null;
  /** Present while `stable` is being watched for failures after its deployment. */
  readonly watch?: VersionWatch | undefined;
  /** How each version has fared, by hash. An earlier release wrote none, so read it with `verdictsOf`. */
  readonly verdicts?: Readonly<Record<string, VersionVerdict>>;
  /** The versions below this number have given up their claims on routes, ports and names for good. */
  readonly releasedBelow?: number;
  /** By a version's hash, the digest to which each of its image tags is pinned. */
  readonly pins?: Readonly<Record<string, Digests>> | undefined;
  /** The routed ports on which all instances of the version `hash` listened, and the longest time that one took to start. */
  readonly listening?:
    { readonly hash: string; readonly ports: readonly string[]; readonly startSeconds: number } | undefined;
  /** The writable layers of ended instances that wait for a successor to take them over, with `restart.keepFiles`. */
  readonly keptFiles?: readonly KeptFiles[] | undefined;
  /** The ids of the agents that pull the service's images in advance, so that a replacement can start there quickly. */
  readonly standbys?: readonly string[] | undefined;
  /** How often instances have failed since the current hash was applied. */
  readonly restarts?: number;
  /** By agent id, when a failure there last counted against a version, so that launches which fail together there count once. */
  readonly blamedMs?: Readonly<Record<string, number>>;
  readonly prerequisites?: Prerequisites;
  /** The `codeHash` of each version for which the jobs of `dependsOn` have succeeded, the newest first. */
  readonly prepared?: readonly string[];
  /** Hashes whose instances get no traffic: the idle side of a blue/green deployment. */
  readonly idle: readonly string[];
  /** How many instances of the version `hash` have exited with 0 and are not replaced, with `restart.afterSuccess: false`. */
  readonly finished?: { readonly hash: string; readonly count: number } | undefined;
  /** How many instances the service should have. */
  readonly count: number;
  /** A summary of the retries: the longest streak of failures, and the times of the retry that is due next. */
  readonly backoff: { readonly failures: number; readonly sinceMs: number; readonly untilMs: number } | null;
  readonly lastFailure: LastInstanceFailure | null;
  readonly autoscale: Scaling | null;
  readonly rebalancing?: Rebalancing | undefined;
  /** The digest of the values last signalled to a ready instance. If instances then fail, the rest get no such signal. */
  readonly signalled?: string | undefined;
  /** For a shared volume: whether it is being moved, or waits for something other than capacity on an agent. */
  readonly volumeWaits?: true | undefined;
  /** Why instances wait, other than for capacity on an agent. The notes are only for display. */
  readonly notes: readonly string[];
}

/** The progress of a deployment's `dependsOn`. It is part of `#status` while no instance of the current version may start. */
export interface Prerequisites {
  /** The version of the waiting service that this progress is for. An apply sets it to 0 to have the dependencies checked anew. */
  readonly version: number;
  /** The version's hash without the part that a restart changes. A version with the same value takes over `runs`. */
  readonly hash: string;
  /** The version that each dependency had when the wait began, to notice a rollback since then. */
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
  /** Since when the run has waited for an agent or for another run. The deployment fails if that exceeds its deadline. */
  readonly idleMs?: number | undefined;
}

export interface Rebalancing {
  /** Whether a user has asked for the rebalancing. Moves then follow each other without a wait. */
  readonly requested?: true | undefined;
  /** Why the last request was given up. */
  readonly fault?: string | undefined;
  /** Since when a move has been possible, and the number of suitable agents. The wait begins again if that number rises. */
  readonly due?: { readonly sinceMs: number; readonly agents: number };
  /** Whether the move in `last` waits for its new instance to be placed. */
  readonly placing?: true;
  /**
   * The last move: its time, the number of pairs of instances that shared an agent (`crowding`), the number of suitable agents, and
   * how many recent moves did not help (`setbacks`).
   */
  readonly last?:
    | { readonly atMs: number; readonly crowding: number; readonly agents: number; readonly setbacks: number }
    | undefined;
}

export interface VersionWatch {
  /** When the watch period began: when the deployment completed, or when an instance last failed. */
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
  /** The most instances that were needed since the need fell below `count`, or null. `lower` has the later, smaller needs. */
  readonly low: (LowNeed & { readonly lower?: readonly LowNeed[] }) | null;
}

/** Says that at most `count` instances have been needed since `sinceMs`. */
export interface LowNeed {
  readonly sinceMs: number;
  readonly count: number;
}

/** Returns the last 150 characters of a service's name, for task ids and labels. Slashes become underscores, which no name has. */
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

  /** The key of an empty record that marks the name as a package's. It outlives the service, since its files may do so too. */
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

  slots(): Slot[] {
    return this.values<Slot>('slot/').sort((a, b) => a.ordinal - b.ordinal);
  }

  /** Returns the back-off records of the instances that have failed and have no successor yet. */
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
