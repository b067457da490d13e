import path from 'node:path';
import { quantityOf } from '../../base/resources/index.js';
import { glooIsolator } from '../gangs/gloo.js';
import type { AgentDrills } from '../data/drills/drills.js';
import type { AgentLeases } from '../data/leases/leases.js';
import { VolumeFiller } from '../data/volumes/filler.js';
import { VolumeOwnership } from '../data/volumes/ownership.js';
import { VOLUME_SETTINGS } from '../data/volumes/settings.js';
import type { Evictor } from '../tasks/eviction/evictor.js';
import { AccessIsolator } from '../tasks/isolation/access.js';
import { balancerSandboxIsolator } from '../tasks/isolation/balancer-sandbox.js';
import { BalancerIsolator } from '../tasks/isolation/balancer.js';
import { MemoryBorrowers } from '../tasks/isolation/cgroups/borrowers.js';
import { CgroupsIsolator, openParents } from '../tasks/isolation/cgroups/isolator.js';
import { MemoryProtection } from '../tasks/isolation/cgroups/protection.js';
import { ClosedParentIsolator } from '../tasks/isolation/closed-parent.js';
import { DevicesIsolator } from '../tasks/isolation/devices.js';
import { DirectPortIsolator } from '../tasks/isolation/direct-ports.js';
import { DiskIsolator } from '../tasks/isolation/disk.js';
import { ParentDirectories } from '../tasks/isolation/parent-directories.js';
import { processLimitsIsolator } from '../tasks/isolation/process-limits.js';
import { SandboxReaders } from '../tasks/isolation/sandbox-readers.js';
import { SavedOrders } from '../tasks/isolation/saved-orders.js';
import { ISOLATION_SETTINGS } from '../tasks/isolation/settings.js';
import type { Container, Isolator } from '../tasks/isolation/types.js';
import { UsageIsolator } from '../tasks/isolation/usage.js';
import { rotationIsolator } from '../tasks/logs/rotation.js';
import { InputIsolator } from '../tasks/work/inputs.js';
import type { WiringContext } from './context.js';
import { disksOf, parentDirectories, privateDirectories } from './directories.js';
import type { GangParts } from './gangs.js';
import { imageIsolators, type ImageIsolatorParts } from './image-isolators.js';
import { makeViews } from './views.js';

/** The parts that are isolators, or that isolators use. */
export interface IsolatorParts extends ImageIsolatorParts {
  readonly gangs: GangParts;
  readonly evictor: Evictor;
  readonly leases: AgentLeases;
  readonly drills: AgentDrills;
}

/** Creates the agent's isolators, in the order in which they prepare a container. */
export function isolatorChain(context: WiringContext, parts: IsolatorParts): Isolator[] {
  const { options, directory, platform, later } = context;
  const { tasks, data, net, gangs } = parts;
  const { clock, logger } = options;
  const settings = { ...ISOLATION_SETTINGS, ...options.isolation };
  const cgroups = new CgroupsIsolator(
    settings,
    openParents(settings, logger),
    new MemoryProtection(options.timers, logger),
    logger,
  );
  const devices = new DevicesIsolator(
    settings,
    quantityOf(options.resources, 'gpus') / 1000,
    path.join(directory.meta, 'devices.json'),
  );
  const images = imageIsolators(context, parts, devices);
  const disk = new DiskIsolator(settings, clock, logger, images.layersOf, data.volumeLimits, (measured) =>
    options.monitor?.noteVolumes(measured),
  );
  const sharedWith = (one: Container): string[] => [
    ...data.volumeIsolator.directoriesOf(one),
    ...data.pods.directoriesOf(one),
  ];
  return [
    net.network,
    rotationIsolator(options.logs),
    tasks.rewrites,
    images.image,
    new InputIsolator(tasks.fetcher, tasks.files),
    data.copiedVolumes,
    data.volumeUsers,
    data.pods,
    new VolumeOwnership({
      platform,
      writtenBy: (one) => [
        ...data.writableVolumes(one).map((use) => use.directory),
        ...data.pods.volumesOf(one).flatMap((use) => (use.readOnly ? [] : use.directory)),
      ],
      sharedInPod: (one) => data.pods.volumesOf(one).map((use) => use.directory),
      containers: () => data.volumeUsers.all(),
    }),
    data.volumeIsolator,
    new VolumeFiller({
      volumesOf: data.writableVolumes,
      podExecutorOf: data.podExecutorOf,
      imageDirectory: images.directoryOf,
      isPrivate: { ...VOLUME_SETTINGS, ...options.volumes }.private,
    }),
    new AccessIsolator({
      ...privateDirectories(options, directory, data.volumes),
      platform,
      sharedWith,
      accountsOf: images.accountsOf,
      logger,
    }),
    new ParentDirectories({
      ...parentDirectories(options, directory, data.volumes, sharedWith),
      platform,
      runsImages: () => images.image.imageObstacle?.() === undefined,
      logger,
    }),
    new SandboxReaders(directory),
    tasks.secrets,
    new UsageIsolator(clock, (container) => cgroups.contains(container)),
    cgroups,
    new MemoryBorrowers(cgroups),
    new BalancerIsolator((container) => cgroups.cgroup(container)),
    balancerSandboxIsolator(directory.meta, logger),
    net.names.hostTasks,
    disk,
    makeViews(context, tasks, settings, disk),
    devices,
    processLimitsIsolator,
    glooIsolator,
    new DirectPortIsolator(logger),
    ...images.network,
    new ClosedParentIsolator(directory),
    gangs.launchers,
    gangs.barrier,
    parts.drills,
    images.runtime,
    new SavedOrders(path.join(directory.meta, 'orders'), (container) => tasks.secrets.directoryOf(container)),
    parts.evictor,
    parts.leases,
    { recover: () => later.backups().recover(disksOf(options)) },
  ];
}
