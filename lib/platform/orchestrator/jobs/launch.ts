import { intersectGrants, toLaunchGrant, type AuthorGrant } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import type { Desired, PlacementGrant, Want } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { findEndpoints } from '../services/endpoints.js';
import { grantedRights, launchOperation, requestOf, type LaunchIdentity } from '../launch/index.js';
import type { LookupEndpoint, JobSpec } from '../../../workloads/spec/index.js';
import { chronosVariables } from '../../../workloads/spec/chronos/index.js';
import { locateNetwork, type SharedNetwork } from '../services/shared-network.js';
import { renderDrill } from './drill.js';
import { chooseImage } from './pins.js';
import { taskKey, type DesiredJob, type JobState, type RunRecord, type JobTaskRecord } from './records.js';
import type { LocatedVolumes, VolumeObstacle } from '../volumes/core/lookup.js';
import { borrowedVolumes, type BorrowedVolumes } from './volumes.js';

/** Makes the requests, records and launches of a job's tasks. */
export class JobLauncher {
  readonly job: DesiredJob;
  private readonly world: World;
  private readonly state: JobState;
  private readonly borrowed: BorrowedVolumes | null;
  private readonly sharing: LocatedVolumes | VolumeObstacle | null;
  private readonly located: LocatedVolumes | undefined;
  private readonly network: Partial<SharedNetwork> & { readonly obstacle?: string };
  /** The placement request of each run, by its number. A run's tasks share the object, which lets the placer reuse its work. */
  private readonly requests: Map<number, Want['request']> = new Map();

  constructor(
    world: World,
    job: Desired<JobSpec>,
    state: JobState,
    sharing: LocatedVolumes | VolumeObstacle | null,
  ) {
    this.world = world;
    this.job = job;
    this.state = state;
    this.borrowed = borrowedVolumes(world, job.spec);
    this.sharing = sharing;
    this.network = locateNetwork(world, job) ?? {};
    this.located = sharing !== null && 'agentId' in sharing ? sharing : undefined;
  }

  /** Returns the request for resources, with its launch, for the next attempt at one task index of a run. */
  want(run: RunRecord, index: number, failures: number): Want {
    const request = this.requests.get(run.number) ?? this.request(run);
    this.requests.set(run.number, request);
    return {
      request,
      isRetry: failures > 0,
      queuedMs: run.startedMs === null ? (run.openedMs ?? run.dueMs) : undefined,
      grant: (grant) => {
        const lookups = this.inputs();
        const record = this.record(run, index, failures, grant);
        const key = taskKey(this.job.spec.name, record);
        try {
          const operation = this.operation(run, record, grant, { lookups });
          return { writes: [{ key, value: record }], operations: [operation] };
        } catch (error) {
          if (!isLaunchFault(error)) throw error;
          return { writes: [{ key, value: { ...record, fault: error.message } }], operations: [] };
        }
      },
    };
  }

  request(run: RunRecord): Want['request'] {
    const { borrowed, located } = this;
    const agentId =
      borrowed !== null && 'agentId' in borrowed
        ? borrowed.agentId
        : (located?.agentId ?? this.network.agentId);
    return {
      ...requestOf(this.job.spec, runGrant(this.job, run)),
      ...(agentId !== undefined && { agentId }),
    };
  }

  /**
   * Returns the lookups' endpoints. Throws if a lookup, a shared volume or a shared network
   * is not available, which uses up no attempt.
   */
  inputs(): Record<string, readonly LookupEndpoint[]> {
    const { sharing } = this;
    if (sharing !== null && 'obstacle' in sharing) throw new TepuiError('UNKNOWN_VOLUME', sharing.obstacle);
    if (this.network.obstacle !== undefined) throw new TepuiError('UNKNOWN_SERVICE', this.network.obstacle);
    return lookupsOf(this.world, this.job);
  }

  record(
    run: RunRecord,
    index: number,
    failures: number,
    grant: PlacementGrant,
    retries = failures,
  ): JobTaskRecord {
    const { spec } = this.job;
    return {
      run: run.number,
      index,
      failures,
      version: this.job.version,
      taskIds: [`${spec.name.replaceAll('/', '_')}.${run.number}.${index}.${grant.unique}`],
      agentId: grant.agent.id,
      hostname: grant.agent.hostname,
      atMs: grant.nowMs,
      launched: false,
      timedOut: false,
      image: chooseImage(spec, this.state, run),
      ...(this.located && {
        shares: this.located.shares,
        uses: grantedRights({ ...this.job, grant: runGrant(this.job, run) }),
      }),
      // Give the task a priority, which lets it be preempted, only if it has a retry left and so may run again.
      ...(retries < spec.retries ? { priority: spec.priority } : {}),
      ...(this.job.drill && { priority: 0, givesWay: true }),
    };
  }

  /**
   * Returns the offer operation that launches a task. If the spec cannot make one, it throws
   * an error for which `isLaunchFault` is true.
   */
  operation(
    run: RunRecord,
    { taskIds, index, failures, image }: JobTaskRecord,
    grant: PlacementGrant,
    identity: Omit<LaunchIdentity, 'id' | 'allowed'>,
    spec = this.job.spec,
  ): mesos.OfferOperation {
    const { job, borrowed, located } = this;
    const id = taskIds[0]!;
    const env = {
      ...chronosVariables(spec, { id, dueMs: run.dueMs, failures }),
      TEPUI_JOB: spec.name,
      TEPUI_JOB_RUN: String(run.number),
      TEPUI_JOB_DUE: new Date(run.dueMs).toISOString(),
      TEPUI_JOB_GENERATION: new Date(run.generation?.originMs ?? run.dueMs).toISOString(),
      ...(run.service && {
        TEPUI_JOB_SERVICE: run.service.name,
        TEPUI_JOB_SERVICE_VERSION: String(run.service.version),
      }),
      TEPUI_JOB_INDEX: String(index),
      TEPUI_JOB_COUNT: String(run.count),
      TEPUI_JOB_ATTEMPT: String(failures + 1),
      ...identity.env,
    };
    if (run.grant !== undefined && run.grant.version !== job.version)
      throw new TepuiError(
        'PERMISSION_DENIED',
        'the job has changed since the arguments of this run were authorized; run it again',
      );
    if (borrowed && 'fault' in borrowed) throw new TepuiError('UNKNOWN_VOLUME', borrowed.fault);
    const rendered = job.drill ? renderDrill(spec, job.drill, grant.renderMs) : spec;
    const pull = image?.source === 'registry' ? 'always' : spec.pull;
    return launchOperation(withArguments({ ...rendered, pull }, run.arguments), grant, {
      ...identity,
      id,
      env,
      pins: image?.digest === undefined ? undefined : { [image.tag]: image.digest },
      allowed: runGrant(job, run),
      mayGainPrivileges: job.mayGainPrivileges,
      installation: job.installation,
      adminsUser: job.adminsUser,
      borrowed: borrowed?.ids,
      shared: located?.shared,
      copySets: located?.copySets,
      used: located?.used,
      networkOf: this.network.id,
      isDrill: job.drill !== undefined,
    });
  }
}

/** Whether the error fails the attempt. After any other error, the engine tries the launch again. */
export function isLaunchFault(error: unknown): error is TepuiError {
  return error instanceof TepuiError && error.code !== 'DEADLINE';
}

/**
 * Returns the endpoints of a job's lookups. Throws if a required service is down; the engine
 * then shows why, and retries without using an attempt.
 */
export function lookupsOf(world: World, job: Desired<JobSpec>): Record<string, readonly LookupEndpoint[]> {
  return Object.fromEntries(
    Object.entries(job.spec.lookups ?? {}).map(([name, lookup]) => {
      const { endpoints, fault } = findEndpoints(world, job, lookup);
      if (fault !== null && !lookup.optional)
        throw new TepuiError('UNKNOWN_SERVICE', `waiting for a lookup: ${fault}`);
      return [name, endpoints];
    }),
  );
}

function withArguments(spec: JobSpec, text: string): JobSpec {
  if (text === '') return spec;
  if (typeof spec.command === 'string') return { ...spec, command: `${spec.command.trimEnd()} ${text}` };
  const words = text.split(/\s+/);
  if (spec.command === undefined) return { ...spec, args: [...(spec.args ?? []), ...words] };
  return { ...spec, command: [...spec.command, ...words] };
}

/** Returns what a run's tasks may launch: what the job's author may, narrowed to the rights of a caller who gave arguments. */
function runGrant({ grant }: Desired<JobSpec>, run: RunRecord): AuthorGrant {
  return run.grant === undefined ? grant : intersectGrants(toLaunchGrant(grant), run.grant);
}
