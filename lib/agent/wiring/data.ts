// Creates the parts that manage volumes: their store, copies, leases, backups, transfers and restore drills.
import path from 'node:path';
import type { AttachedVolume } from '../common/types.js';
import { AgentBackups } from '../data/backups/backups.js';
import { CopyCalls } from '../data/copies/calls.js';
import { CopySets } from '../data/copies/copy-sets.js';
import { CopiedVolumes } from '../data/copies/volumes.js';
import { AgentDrills } from '../data/drills/drills.js';
import { AgentLeases } from '../data/leases/leases.js';
import { PodIsolator } from '../data/pods/isolator.js';
import { VolumeIsolator } from '../data/volumes/isolator.js';
import { VOLUME_SETTINGS } from '../data/volumes/settings.js';
import { VolumeStore } from '../data/volumes/store.js';
import { VolumeTransfers } from '../data/volumes/transfers.js';
import { VolumeDirectoryUsers } from '../data/volumes/users.js';
import type { VolumeLimit } from '../tasks/isolation/disk.js';
import type { Containers } from '../tasks/isolation/containers.js';
import type { Container } from '../tasks/isolation/types.js';
import type { Locator } from '../tasks/logs/locator.js';
import { executorProcess } from '../tasks/processes/names.js';
import type { AgentTaskTable } from '../tasks/table.js';
import type { WiringContext } from './context.js';
import { disksOf } from './directories.js';
import type { TaskStateParts } from './task-state.js';

export interface AgentVolumeParts {
  readonly volumes: VolumeStore;
  readonly volumeUsers: VolumeDirectoryUsers;
  readonly copySets: CopySets;
  readonly copiedVolumes: CopiedVolumes;
  readonly pods: PodIsolator;
  readonly volumeIsolator: VolumeIsolator;
  readonly podExecutorOf: (container: Container) => Container | undefined;
  readonly writableVolumes: (container: Container) => (AttachedVolume & { directory: string })[];
  readonly volumeLimits: (container: Container) => VolumeLimit[];
}

/** The parts that serve the masters' calls about volumes. */
export interface VolumeServices {
  readonly backups: AgentBackups;
  readonly copyCalls: CopyCalls;
  readonly transfers: VolumeTransfers;
}

export function openVolumes(
  { options, directory, platform, questions, later }: WiringContext,
  { checkpoint, records, bareSupervisor: supervisor }: TaskStateParts,
): AgentVolumeParts {
  const { timers, logger } = options;
  const volumes = new VolumeStore(
    directory.root,
    () => checkpoint.model.agentId,
    { ...VOLUME_SETTINGS, ...options.volumes },
    options,
  );
  volumes.recover(disksOf(options));
  const volumeUsers = new VolumeDirectoryUsers(
    (container) => records.volumesOf(container),
    ({ volume }) => volumes.pathOf(volume),
  );
  const copySets = new CopySets({
    dataDir: directory.root,
    listen: options.copiesListen,
    agentId: () => checkpoint.model.agentId,
    bootId: platform.bootId,
    store: volumes,
    users: volumeUsers,
    mayBeUsed: (volume) => later.table().volumeGuard.mayBeUsed(volume),
    kill: ({ name }, limitation) => supervisor.kill(name, 0, limitation),
    onReport: (host) => options.monitor?.setCopies(host),
    onTick: () => later.leases().tick(),
    settings: options,
    clock: options.clock,
    enforcesSize: options.isolation?.enforce === true,
    questions,
    timers,
    logger,
  });
  const copiedVolumes = new CopiedVolumes(copySets, (one) =>
    records.volumesOf(one).map(({ volume }) => volumes.plainPathOf(volume)),
  );
  volumes.use(copiedVolumes);
  const pods: PodIsolator = new PodIsolator({
    podOf: (container) => records.podOf(container),
    executorOf: ({ run }) => later.containers().get(executorProcess(run)),
    volumeAt: (executor, containerPath) => volumeIsolator.podVolumeAt(executor, containerPath),
    settled: ({ run }, signal) => later.table().executors.settled(run, signal),
  });
  const volumeIsolator = new VolumeIsolator(volumes, (container) => records.volumesOf(container));
  return {
    volumes,
    volumeUsers,
    copySets,
    copiedVolumes,
    pods,
    volumeIsolator,
    podExecutorOf: (one) => pods.executorOfTask(one),
    writableVolumes: (one) =>
      records
        .volumesOf(one)
        .flatMap((use) => (use.readOnly ? [] : { ...use, directory: volumes.pathOf(use.volume) })),
    volumeLimits: (one) =>
      records
        .volumesOf(one)
        .flatMap(({ volume, containerPath, limitMb }) =>
          limitMb === undefined ? [] : { volume, directory: volumes.pathOf(volume), containerPath, limitMb },
        ),
  };
}

export function openLeases(
  { options, directory, platform, questions, later }: WiringContext,
  { copySets, volumeUsers, podExecutorOf }: AgentVolumeParts,
): AgentLeases {
  const { release = '', lifelineFd, logger } = options;
  return new AgentLeases({
    directory,
    platform,
    lifelineFd,
    release,
    logger,
    questions,
    sets: () => copySets.all(),
    usersOf: ({ members }) => {
      const direct = volumeUsers.containersWithin(members.live);
      return later
        .containers()
        .all()
        .filter((one) => direct.includes(one) || direct.includes(podExecutorOf(one) ?? one));
    },
    cgroupOf: (one) => later.containers().cgroup(one),
  });
}

export function makeDrills(
  { options, directory, later }: WiringContext,
  { secrets }: TaskStateParts,
): AgentDrills {
  const { clock, timers, logger } = options;
  return new AgentDrills({
    directory,
    disks: disksOf(options),
    settings: options,
    secretsOf: (one) => secrets.directoryOf(one),
    kill: ({ name }, limitation) => later.supervisor().kill(name, 0, limitation),
    clock,
    timers,
    logger,
  });
}

export function makeVolumeServices(
  { options, directory, platform }: WiringContext,
  { volumes: store, volumeUsers: users, copySets, podExecutorOf }: AgentVolumeParts,
  { table, locator }: { readonly table: AgentTaskTable; readonly locator: Locator },
  containers: Containers,
): VolumeServices {
  const { clock, timers, logger } = options;
  const common = { store, users, guard: table.volumeGuard, timers, logger };
  const backups = new AgentBackups({
    ...common,
    platform,
    directory,
    containers,
    locator,
    checks: table.checks,
    podExecutorOf,
    settings: options,
    clock,
  });
  return {
    backups,
    copyCalls: new CopyCalls(copySets, clock),
    transfers: new VolumeTransfers({
      ...common,
      openMoment: (volume) => backups.openMoment(volume),
      disks: disksOf(options),
      enforcesSize: options.isolation?.enforce === true,
      resticDir: path.join(directory.meta, 'restic'),
    }),
  };
}
