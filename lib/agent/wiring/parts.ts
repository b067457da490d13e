import fs from 'node:fs';
import type { TepuiError } from '../../base/primitives/index.js';
import { acquireLock, type DirectoryLock } from '../common/lock.js';
import { renameFormerJournal } from '../compat/supervisor-names.js';
import { agentDirectory } from '../common/names.js';
import { refuseCopiedDataDir } from '../common/origin.js';
import { thisPlatform } from '../common/platform/index.js';
import { Questions } from '../common/questions.js';
import type { AgentListener } from '../control/api/listener.js';
import type { AgentOptions } from '../options.js';
import { Containers } from '../tasks/isolation/containers.js';
import type { WiringContext } from './context.js';
import { makeControl, makeListener, makeMonitoring, type ControlParts, type Monitoring } from './control.js';
import {
  makeDrills,
  makeVolumeServices,
  openLeases,
  openVolumes,
  type AgentVolumeParts,
  type VolumeServices,
} from './data.js';
import { makeGangs, type GangParts } from './gangs.js';
import { makeImageCache } from './images.js';
import { isolatorChain, type IsolatorParts } from './isolator-chain.js';
import { makeNetworkServices, openNetwork, type NetworkParts, type NetworkServices } from './network.js';
import { openTaskState, type TaskStateParts } from './task-state.js';
import { loadTasks, makeEvictor, makeTaskRunners, type TaskRunners } from './tasks.js';

/** The parts of a running agent, except for its session with the masters. */
export interface AgentParts
  extends
    Pick<WiringContext, 'directory' | 'platform' | 'questions'>,
    Pick<TaskStateParts, 'checkpoint' | 'sandboxRecords' | 'sandboxes' | 'fetcher' | 'files' | 'rewrites'>,
    TaskRunners,
    Pick<NetworkParts, 'catalogue' | 'network' | 'dns'>,
    NetworkServices,
    Pick<AgentVolumeParts, 'volumes' | 'volumeUsers' | 'copySets'>,
    VolumeServices,
    Pick<GangParts, 'barrier'>,
    Pick<IsolatorParts, 'images' | 'leases' | 'drills'>,
    Monitoring,
    ControlParts {
  readonly lock: DirectoryLock;
  readonly containers: Containers;
  /** The HTTP listener. It is started only if the options have `http`. */
  readonly listener: AgentListener;
}

/** Locks the data directory and loads its contents. Throws FOLDER_IN_USE, NEWER_FORMAT, DAMAGED or STORAGE. */
export function openParts(options: AgentOptions, onFatal: (error: TepuiError) => void): AgentParts {
  const directory = agentDirectory(fs.realpathSync(makeDirectory(options.directory)));
  const platform = options.platform ?? thisPlatform();
  fs.mkdirSync(directory.meta, { recursive: true, mode: 0o700 });
  refuseCopiedDataDir(
    directory,
    options.attributes.find(({ name }) => name === 'name')?.text?.value ?? options.hostname,
  );
  const lock = acquireLock(directory.agentLock, platform);
  try {
    renameFormerJournal(directory, platform);
    return { lock, ...makeParts({ options, directory, platform }, onFatal) };
  } catch (error) {
    lock.release();
    throw error;
  }
}

/** Creates the parts. The order matters, because the steps read and repair what an earlier process left in the data directory. */
function makeParts(
  { options, directory, platform }: Pick<WiringContext, 'options' | 'directory' | 'platform'>,
  onFatal: (error: TepuiError) => void,
): Omit<AgentParts, 'lock'> {
  const questions = new Questions();
  const context: WiringContext = {
    options,
    directory,
    platform,
    questions,
    later: {
      leases: () => leases,
      containers: () => containers,
      supervisor: () => runners.supervisor,
      fitness: () => runners.fitness,
      table: () => runners.table,
      backups: () => volumeServices.backups,
    },
  };
  const listener = makeListener(context);
  const tasks = openTaskState(context, listener, onFatal);
  const data = openVolumes(context, tasks);
  const images = makeImageCache(context);
  const net = openNetwork(context, data);
  const gangs = makeGangs(context);
  const evictor = makeEvictor(context, tasks, data);
  const leases = openLeases(context, data);
  const drills = makeDrills(context, tasks);
  const monitoring = makeMonitoring(context, tasks, data);
  const containers = new Containers({
    isolators: isolatorChain(context, { tasks, data, images, net, gangs, evictor, leases, drills }),
    records: tasks.records,
    onMemoryKill: (...kill) => monitoring.usage.killedForMemory(...kill),
    onLimitation: (name, limitation) => tasks.bareSupervisor.kill(name, 0, limitation),
    clock: options.clock,
    timers: options.timers,
    logger: options.logger,
  });
  const runners = makeTaskRunners(context, tasks, data, containers);
  loadTasks(options, platform, tasks.checkpoint, runners.table);
  const volumeServices = makeVolumeServices(context, data, runners, containers);
  return {
    ...tasks,
    ...runners,
    ...data,
    ...volumeServices,
    ...net,
    ...makeNetworkServices(context, runners.locator, containers),
    ...gangs,
    ...monitoring,
    ...makeControl(context, listener),
    directory,
    platform,
    questions,
    listener,
    images,
    leases,
    drills,
    containers,
  };
}

function makeDirectory(directory: string): string {
  fs.mkdirSync(directory, { recursive: true });
  return directory;
}
