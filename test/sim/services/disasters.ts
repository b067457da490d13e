// The steps of scenarios with copies and backups.
import type { ClusterId, MemberId } from '../../../lib/base/primitives/index.js';
import { beginHistory } from '../../../lib/programs/offline/new-history.js';
import {
  SETTINGS_KEY,
  backupsWrite,
  type BackupSettings,
} from '../../../lib/platform/orchestrator/volumes/backups/records.js';
import { planRebuild, savedRoles, savedWorld } from '../../../lib/platform/backups/rebuild/index.js';
import { newSecretsKey } from '../../../lib/cluster/pki/keys/key-set.js';
import { updateRecords } from '../../../lib/consensus/replica/index.js';
import { readTaskLaunch, volumesService } from '../../../lib/protocol/wire/index.js';
import type { Agent } from './agent.js';
import type { Cluster } from './cluster.js';
import type { Role } from './scenario.js';

/** The host with the volumes of the service's first instance, or a working one with a copy of them. */
export function hostOf(cluster: Cluster, role: Role, service: string): Agent | undefined {
  const task = cluster.tasksOf(service).findLast(({ ordinal }) => !ordinal);
  if (task === undefined) return undefined;
  const id = readTaskLaunch(task.frameworkId, task.launch.task).copy_sets[0]?.id ?? '';
  const liveEpoch = ({ copies }: Agent): number => copies!.sets.get(id)?.state.liveEpoch ?? -1;
  const [writer = cluster.agent(task.agent.name), ...others] = cluster.agents
    .map(({ name }) => cluster.agent(name))
    .filter((one) => liveEpoch(one) >= 0)
    .sort((a, b) => liveEpoch(b) - liveEpoch(a));
  return role === 'writer' ? writer : others.find(({ lostMs }) => lostMs === null);
}

/** A person does not wait for the doctor, but sees that the writer's host is off. */
export async function failOver(cluster: Cluster, name: string): Promise<void> {
  const { operator, events, nowMs } = cluster;
  const { failOverVolume } = volumesService.methods;
  const { plan } = await operator.invoke(failOverVolume, { name, dry_run: true });
  if (
    cluster.agents.some(
      (one) => one.name === plan!.from_agent_name && cluster.agent(one.name).copies!.process.alive,
    )
  )
    return;
  events.emit('lossAccepted', name, false);
  await operator.invoke(failOverVolume, { name, host_is_off: true, id: `failover-${nowMs}` });
}

/** As `tepui backups configure`, without its check of the storage. */
export async function enableBackups({ masters: { leader, storage } }: Cluster): Promise<void> {
  const settings: BackupSettings = {
    enabled: true,
    location: storage.access.storage!.location,
    lineage: 'simulated',
    schedule: '*/2 * * * *',
    timeZone: 'UTC',
    keep: { last: 10, daily: 0, weekly: 0, monthly: 0 },
  };
  if (leader !== null)
    await updateRecords(leader.replica, (stateMachine) => [
      backupsWrite(stateMachine, SETTINGS_KEY, settings),
    ]);
}

/** All hosts are lost. `tepui init --from-backup --take-over` makes new masters, and as many new hosts join. */
export function rebuild(cluster: Cluster): void {
  const { masters, time, events } = cluster;
  const { state, backups, access } = masters.storage;
  if (state === undefined || masters.electedMs === Infinity) return;
  masters.failOver('crash', 5_000);
  for (const { name, plan } of cluster.agents) {
    cluster.agent(name).powerOff();
    cluster.agent(name).isGone = true;
    cluster.join(plan);
  }
  events.emit('lossAccepted', null, true);
  cluster.releases.rewind(time.nowMs - (time.wallMs - state.timeMs));
  masters.log.rewind(state.index, (origin) => {
    const world = savedWorld(origin.stateMachine);
    const plan = planRebuild(origin.stateMachine, world, {
      access,
      backupMs: state.timeMs,
      backups: new Map(savedRoles(origin.stateMachine, world).map((role) => [role, backups])),
      keys: [newSecretsKey([], time.wallMs)],
      masters: new Map(),
      registries: [],
      takeOver: true,
      nowMs: time.wallMs,
    });
    beginHistory(origin, {
      ...plan,
      members: ['m2' as MemberId],
      former: [],
      clusterId: 'cluster-1' as ClusterId,
      generation: 1,
      knownRevision: 0,
      wallMs: time.wallMs,
      leaseMs: 0,
      random: time.random(),
    });
  });
}
