import { commonGrant } from '../../auth/index.js';
import { TepuiError } from '../../base/index.js';
import type { Desired, Want } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { findEndpoints } from '../launch/endpoints.js';
import { launchOperation, requestOf } from '../launch/index.js';
import type { Endpoint, JobSpec } from '../../spec/index.js';
import { chronosVariables } from '../../spec/chronos/index.js';
import { taskKey, type Run, type TaskRecord } from './records.js';
import type { Located, Unavailable } from '../sharing/lookup.js';
import type { Borrowed } from './volumes.js';

/** The next attempt at one index of a run. */
export function wantOf(
  world: World,
  job: Desired<JobSpec>,
  run: Run,
  index: number,
  failures: number,
  borrowed: Borrowed | null,
  sharing: Located | Unavailable | null,
): Want {
  const { spec } = job;
  const located = sharing !== null && 'agentId' in sharing ? sharing : undefined;
  const agentId = borrowed !== null && 'agentId' in borrowed ? borrowed.agentId : located?.agentId;
  return {
    request: { ...requestOf(spec), ...(agentId !== undefined && { agentId }) },
    isRetry: failures > 0,
    grant(grant) {
      // As for a lookup, the engine shows why, and no attempt is used up.
      if (sharing !== null && 'obstacle' in sharing) throw new TepuiError('UNKNOWN_VOLUME', sharing.obstacle);
      const lookups = lookupsOf(world, job);
      const id = `${spec.name.replaceAll('/', '_')}.${run.number}.${index}.${grant.unique}`;
      const record: TaskRecord = {
        run: run.number,
        index,
        failures,
        taskIds: [id],
        agentId: grant.agent.id,
        hostname: grant.agent.hostname,
        atMs: grant.nowMs,
        launched: false,
        timedOut: false,
        ...(located && { shares: located.shares }),
        // Only a job with a retry left has said that its task may be started again.
        ...(failures < spec.retries ? { priority: spec.priority } : {}),
      };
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
      };
      const key = taskKey(spec.name, record);
      try {
        if (run.grant !== undefined && run.grant.version !== job.version)
          throw new TepuiError(
            'PERMISSION_DENIED',
            'the job has changed since the arguments of this run were authorized; run it again',
          );
        if (borrowed && 'fault' in borrowed) throw new TepuiError('UNKNOWN_VOLUME', borrowed.fault);
        const allowed = (job.grant ?? run.grant) && commonGrant(job.grant, run.grant);
        const operation = launchOperation(withArguments(spec, run.arguments), grant, {
          id,
          env,
          allowed,
          lookups,
          borrowed: borrowed?.ids,
          shared: located?.shared,
          used: located?.used,
        });
        return { writes: [{ key, value: record }], operations: [operation] };
      } catch (error) {
        if (!(error instanceof TepuiError) || error.code === 'DEADLINE') throw error;
        return { writes: [{ key, value: { ...record, fault: error.message } }], operations: [] };
      }
    },
  };
}

/** Throws if a required service is down. The engine then shows why, and tries again without using up an attempt. */
function lookupsOf(world: World, job: Desired<JobSpec>): Record<string, readonly Endpoint[]> {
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
