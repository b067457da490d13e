// Asks an agent to back up some volumes. This runs on the leader.
import { TepuiError } from '../../base/primitives/index.js';
import type { AgentView, StateMachine } from '../../consensus/state/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { World } from '../orchestrator/engine/index.js';
import { checkDump, launchedRights, type DumpVerdict } from '../orchestrator/index.js';
import { ServiceRecords } from '../orchestrator/services/index.js';
import {
  companionHolders,
  mounts,
  nameSome,
  sharersIn,
  volumesOf,
  type WorkloadVolume,
} from '../orchestrator/volumes/index.js';
import { awaitAgentWork, requireReachableAgent } from './agent-work.js';
import type { BackupOutcome } from './history.js';
import type { BackupParts } from './parts.js';
import { dumpCommand } from './dump-command.js';

const DUMP_TIMEOUT_MS = 6 * 3_600_000;

export interface VolumeBackupRun {
  readonly id: string;
  readonly signal: AbortSignal;
  readonly progress: (progress: api.BackupProgress) => Promise<unknown>;
}

interface Planned {
  readonly source: api.BackupCallSource;
  /** Why the spec's `backup.dump` cannot be run, or undefined if it can or there is none. */
  readonly dumpFault: string | undefined;
  readonly withoutDump?: true;
}

/** Returns the names of the volume and of all volumes that are mounted together with it. */
export function mountedTogether(world: World, { role, holder }: WorkloadVolume): Set<string> {
  return new Set(
    companionHolders(world, holder, role)
      .flatMap((one) => volumesOf(world, one))
      .map(({ name }) => name),
  );
}

/** Backs up volumes that share one agent and one role, and returns an outcome for each. */
export async function backUpVolumes(
  parts: BackupParts,
  volumes: readonly WorkloadVolume[],
  run: VolumeBackupRun,
): Promise<BackupOutcome[]> {
  const { role, place } = volumes[0]!;
  const agent = requireReachableAgent(parts, place!.agentId);
  const planned = volumes.map((volume) =>
    plan(parts.view.world(), parts.replica.stateMachine, agent, volume),
  );
  const sources = planned.map(({ source }) => source).filter(({ files, dump }) => files || dump.length > 0);
  const call = { id: run.id, repository: await parts.repositories.access(role), sources };
  const { results } =
    sources.length === 0
      ? { results: [] }
      : await awaitAgentWork(parts, { ...run, agentId: agent.agentId, verb: 'BACK_UP', call });
  return planned.map((one) =>
    outcomeOf(
      one,
      results.find(({ name }) => name === one.source.name),
    ),
  );
}

function plan(world: World, stateMachine: StateMachine, agent: AgentView, volume: WorkloadVolume): Planned {
  const { name, role, place, sizeMb, wasUsed } = volume;
  const stored = agent.volumes.find((one) => one.id === place!.id && one.role === role);
  if (stored === undefined)
    throw new TepuiError(
      'BACKUP_FAILED',
      `the volume ${name} was destroyed. \`tepui backups restore\` brings back its last backup`,
    );
  const { dump, service, archive, files = true } = volume.backup || {};
  const source = {
    name,
    volume: stored,
    size_mb: sizeMb,
    unused: !wasUsed,
    ...(archive !== undefined && { spool: archive }),
    files,
    dump: [],
    dump_task_id: '',
    dump_timeout_ms: dumpTimeoutMs(world, volume),
  };
  if (dump === undefined) return { source, dumpFault: undefined };
  const tasks = runningTasks(world, stateMachine, volume).filter(
    (one) => one.service === (service ?? one.service),
  );
  const writers = tasks.filter(({ writes }) => writes);
  const candidates = writers.length > 0 ? writers : tasks;
  const services = [...new Set(candidates.map((one) => one.service))];
  if (services.length > 1)
    return { source, dumpFault: `${nameSome(services)} could run the dump. Name one in \`backup.service\`` };
  if (candidates[0]?.verdict === 'refused')
    return {
      source,
      dumpFault: `the dump was skipped, since its author has fewer rights than the running instance of ${services[0]}. Have the author apply and restart that service, or apply the volume again with the rights to launch the service and \`task.exec\` for its tasks`,
    };
  if (candidates[0] !== undefined)
    return {
      source: {
        ...source,
        dump: dumpCommand(dump),
        dump_task_id: candidates[0].taskId,
        ...(candidates[0].verdict === 'without-root' && { dump_without_root: true }),
      },
      dumpFault: undefined,
    };
  // A missing dump is no failure if nothing uses the volume, since its files are then as good as a dump.
  const isIdle = files && runningTasks(world, stateMachine, volume).length === 0;
  return {
    source,
    withoutDump: true,
    dumpFault: isIdle
      ? undefined
      : `the dump needs a running instance of ${service ?? 'a service'} that mounts the volume. Start one`,
  };
}

/**
 * Returns the dump's timeout. Without `backup.dumpTimeout` it is six hours, or 0 for a spec that release 0.3.0 stored. The
 * agent reads 0 as the longest allowed time.
 */
export function dumpTimeoutMs(world: World, { backup, holder }: WorkloadVolume): number {
  if (backup && backup.dumpTimeout !== undefined) return Math.ceil(backup.dumpTimeout * 1000);
  return new ServiceRecords(world, holder.name).desired()?.limitsDumps ? DUMP_TIMEOUT_MS : 0;
}

function runningTasks(
  world: World,
  stateMachine: StateMachine,
  { name, holder, isShared, place }: WorkloadVolume,
): { service: string; taskId: string; writes: boolean; verdict: DumpVerdict }[] {
  const services = isShared
    ? sharersIn(world).filter((spec) => spec.kind === 'service' && mounts(spec, name))
    : [holder];
  return services.flatMap(({ name: service }) =>
    new ServiceRecords(world, service).instances().flatMap((instance) => {
      const {
        taskIds: [taskId = ''],
        reservation,
        shares = [],
      } = instance;
      const use = [{ reservation, writes: true }, ...shares].find(
        (one) => one.reservation === place!.reservation,
      );
      const task = world.task(taskId)?.state === 'TASK_RUNNING' ? launchedRights(stateMachine, taskId) : null;
      if (use === undefined || task === null) return [];
      return {
        service,
        taskId,
        writes: use.writes,
        verdict: checkDump(world, holder.name, service, instance, task),
      };
    }),
  );
}

function outcomeOf(
  { source, dumpFault, withoutDump }: Planned,
  result: api.BackupProgressResult | undefined,
): BackupOutcome {
  if (result === undefined) return { failure: dumpFault ?? 'its spec changed during the backup' };
  const failure = result.failure || dumpFault;
  const hasDump = result.dump_id !== '';
  if (!(source.files ? result.files_id !== '' || result.empty : hasDump))
    return { failure: failure ?? 'nothing was saved' };
  const inconsistency = hasDump || result.inconsistency === '' ? undefined : result.inconsistency;
  return {
    failure,
    saved: {
      bytes: result.bytes,
      empty: (result.empty && !hasDump) || undefined,
      inconsistency,
      withoutDump,
    },
  };
}
