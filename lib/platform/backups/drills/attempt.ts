// Runs one drill on the leader. A drill restores a volume's newest backup in a one-off job, and runs `backup.verify` on
// it.
import { TepuiError, formatDuration, type AgentId } from '../../../base/primitives/index.js';
import { updateRecords } from '../../../consensus/replica/index.js';
import type { StoredBackup } from '../../../workloads/restic/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  NAMESPACE,
  WAITING_PART,
  encodeRecord,
  ownerOf,
  partKey,
  type WaitingRecord,
} from '../../orchestrator/engine/index.js';
import {
  desiredOf,
  runsOf,
  tasksOf,
  type TaskAttempt,
  type DesiredJob,
} from '../../orchestrator/jobs/index.js';
import {
  callVolumes,
  readHistory,
  volumeKey,
  type DrillOutcome,
  type WorkloadVolume,
} from '../../orchestrator/volumes/index.js';
import type { BackupParts } from '../parts.js';
import { drillJob, verifySeconds, verifyingService } from './job.js';
import { chooseSources } from './sources.js';

const LIMITS = {
  pollMs: 500,
  noCapacityMs: 5_000,
  placementMs: 60_000,
  silenceMs: 60_000,
  clockSkewMs: 300_000,
} as const;

export interface DrillRun {
  readonly id: string;
  readonly term: number;
  readonly signal: AbortSignal;
  readonly avoidedHost: string | undefined;
}

interface Plan {
  readonly job: DesiredJob;
  readonly call: Omit<api.DrillCall, 'task_id'>;
  readonly backup: StoredBackup;
}

/**
 * Creates the drill's job and resolves with its outcome, or rejects if the drill cannot run. The caller removes the job.
 * `currentVolume` returns the volume as its latest spec defines it.
 */
export async function attemptDrill(
  parts: BackupParts,
  currentVolume: () => WorkloadVolume,
  run: DrillRun,
): Promise<DrillOutcome> {
  const { role, name } = currentVolume();
  const last = readHistory(parts.replica.stateMachine, volumeKey({ role, name }))?.last;
  const stored = await parts.repositories.list(role);
  const repository = await parts.repositories.access(role);
  run.signal.throwIfAborted();
  // Check that the newest backup is listed: restic omits a damaged snapshot, and the drill would then verify an older
  // one.
  const earliestMs = last === undefined || last.empty ? 0 : last.startedMs - LIMITS.clockSkewMs;
  if (!stored.some((one) => one.name === name && one.timeMs >= earliestMs))
    return {
      kind: 'failure',
      message: 'the repository has lost the newest backup. Run `tepui backups check`, and back it up again',
    };
  let plan: Plan;
  try {
    plan = planDrill(parts, currentVolume(), stored, repository, run);
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    return { kind: 'failure', message: error.message };
  }
  const key = ownerOf('job', plan.job.spec.name);
  const writes = [{ namespace: NAMESPACE, key, expectedVersion: 0, value: encodeRecord(plan.job) }];
  await updateRecords(parts.replica, () => ({ kind: 'records-write', term: run.term, writes }));
  return followDrill(parts, plan, run.signal);
}

function planDrill(
  { view, replica, clock }: BackupParts,
  volume: WorkloadVolume,
  stored: readonly StoredBackup[],
  repository: api.RepositoryAccess,
  run: DrillRun,
): Plan {
  const service = verifyingService(view.world(), volume);
  const { newest, directories, pathVariables } = chooseSources(volume, service, stored);
  const bytes = [...new Set(directories.flatMap(({ backup }) => backup?.name ?? []))]
    .map(
      (name) => readHistory(replica.stateMachine, volumeKey({ role: volume.role, name }))?.last?.bytes ?? 0,
    )
    .reduce((sum, one) => sum + one, 0);
  const sources = directories.map(({ path, backup }) => ({
    path,
    ...(backup && { files: { repository, id: backup.id, root: backup.root } as api.BackupFiles }),
  }));
  return {
    job: drillJob(view.world(), volume, service, { ...run, bytes, nowMs: clock.wallMs() }),
    call: {
      sources,
      bytes,
      path_variables: pathVariables,
      timeout_ms: Math.ceil(verifySeconds(volume) * 1000),
    },
    backup: newest,
  };
}

async function followDrill(parts: BackupParts, plan: Plan, signal: AbortSignal): Promise<DrillOutcome> {
  const { view, replica, clock, timers } = parts;
  const { name, mem, disk } = plan.job.spec;
  for (let heardMs = clock.monotonicMs(); ;) {
    await new Promise<void>((resolve) => timers.after(LIMITS.pollMs, resolve));
    signal.throwIfAborted();
    const world = view.world();
    const [job, [run]] = [desiredOf(world, name), runsOf(world, name)];
    if (job?.drill === undefined || job.deleted === true || run?.outcome === 'stopped')
      throw new Error(`its job ${name} was stopped, changed or removed`);
    const ended = run?.attempts[0];
    const task = ended ?? tasksOf(world, name, 1).map((one) => ({ ...one, taskId: one.taskIds[0]! }))[0];
    const waitedMs = clock.monotonicMs() - heardMs;
    if (task === undefined) {
      const waiting = world.record<WaitingRecord>(partKey(ownerOf('job', name), WAITING_PART))?.value;
      if (waitedMs < (waiting?.obstacle ? LIMITS.noCapacityMs : LIMITS.placementMs)) continue;
      throw new Error(
        `no agent takes its ${mem} MB of memory and ${disk} MB of disk (${waiting?.reasons[0]?.reason ?? 'other work goes first'}). Add capacity, or lower \`backup.verifyMem\``,
      );
    }
    const agent = replica.stateMachine.agents.get(task.agentId as AgentId);
    const call = { verb: 'DRILL', drill: { ...plan.call, task_id: task.taskId } } as const;
    const report = (agent && (await callVolumes(parts, agent, call).catch(() => null)))?.drill;
    if (report !== undefined) heardMs = clock.monotonicMs();
    else if (waitedMs > LIMITS.silenceMs)
      return {
        kind: 'obstacle',
        hostname: task.hostname,
        message: `the agent on ${task.hostname} does not answer`,
      };
    if (ended !== undefined && report?.active === false) return checkDrill(plan, ended, report);
  }
}

function checkDrill({ backup, call }: Plan, attempt: TaskAttempt, report: api.DrillReport): DrillOutcome {
  const { hostname, reason, exitStatus, message } = attempt;
  const { restore_ms: restoreMs, output } = report;
  const id = backup.id.slice(0, 8);
  const obstacle = (why: string): DrillOutcome => ({
    kind: 'obstacle',
    hostname,
    message: `on ${hostname}: ${why}`,
  });
  const failure = (why: string): DrillOutcome => ({
    kind: 'failure',
    output,
    message: why,
    backupMs: backup.timeMs,
  });
  if (restoreMs > 0 && attempt.outcome === 'succeeded')
    return { kind: 'proof', backupMs: backup.timeMs, restoreMs };
  if (report.obstacle !== '') return obstacle(report.obstacle);
  if (report.failure !== '') return failure(`backup ${id} cannot be restored: ${report.failure}`);
  if (restoreMs === 0 || reason === 'REASON_CONTAINER_PREEMPTED')
    return obstacle(message || 'its agent restarted');
  if (reason === 'REASON_MAX_COMPLETION_TIME_REACHED')
    return failure(
      `the command did not end within ${formatDuration(call.timeout_ms)}. Make it faster, or raise \`backup.verifyTimeout\``,
    );
  if (reason === 'REASON_CONTAINER_LIMITATION_MEMORY')
    return failure('the command ran out of memory. Raise `backup.verifyMem`');
  if (reason === 'REASON_CONTAINER_LAUNCH_FAILED') return failure(`the command could not start: ${message}`);
  return exitStatus === undefined
    ? obstacle(message)
    : failure(`the command exited with ${exitStatus} on backup ${id}`);
}
