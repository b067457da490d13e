// Starts the systems with which Tepui is compared. Each logs only warnings.
import path from 'node:path';
import { isLinuxRoot } from '../../chaos/cluster/namespaces.js';
import { freePort } from '../../chaos/cluster/ports.js';
import { pipPackages, python } from '../../test/compat/frameworks/install.js';
import { Program } from '../../test/support/program.js';
import { tempDirectory } from '../../test/support/temp-directory.js';
import { httpLoad } from './loads.js';
import { pythonLoad, type PythonLoad } from './python-load.js';
import { AGENTS, AGENT_SIZE, SLOTS, type Subject } from './rows.js';
import { descendantsOf, mesosSystem } from './systems.js';

const HYPERQUEUE = ['hyperqueue==0.27.0'];
const DASK = ['dask==2027.1.0', 'distributed==2027.1.0'];

/** Runs `command PORT AGENTS`. Without `intervalMs`, Mesos has its default allocation interval. */
export async function startMesos(command: string, intervalMs?: number): Promise<Subject> {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const read = async <T>(route: string): Promise<T> =>
    (await (await fetch(`${url}/master/${route}`)).json()) as T;
  const directory = tempDirectory();
  const interval = intervalMs === undefined ? undefined : `${intervalMs}ms`;
  const env = {
    GLOG_minloglevel: '1',
    LIBPROCESS_IP: '127.0.0.1',
    MESOS_ALLOCATION_INTERVAL: interval,
    MESOS_RESOURCES: `cpus:${AGENT_SIZE.cpus};mem:${AGENT_SIZE.memMb}`,
    MESOS_RUNTIME_DIR: path.join(directory.path, 'run'),
    MESOS_WORK_DIR: path.join(directory.path, 'work'),
  };
  const mesos = new Program(command, [String(port), String(AGENTS)], { env });
  const stop = (): Promise<void> => mesos.kill().then(() => directory.remove());
  try {
    await mesos.until(async () => {
      const { slaves } = await read<{ slaves: { active: boolean }[] }>('slaves');
      return slaves.filter(({ active }) => active).length === AGENTS;
    }, `${AGENTS} agents of Mesos at ${url}`);
    const actual = (await read<{ flags: { allocation_interval: string } }>('flags')).flags
      .allocation_interval;
    if (actual !== (interval ?? '1secs'))
      throw new Error(
        `Mesos allocates every ${actual}. ${command} must leave MESOS_ALLOCATION_INTERVAL as it is.`,
      );
    return { system: mesosSystem(url), load: await httpLoad(url, 'mesos'), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** A peer that the load's own process starts and stops. */
function embedded(load: PythonLoad): Subject {
  const system = {
    processes: () => ({ workers: descendantsOf([load.pid]).filter((pid) => pid !== load.pid) }),
    lastIndex: () => Promise.resolve(undefined),
  };
  return { system, load, stop: () => load.close() };
}

/**
 * By default, each worker has all the host's cores. HyperQueue's server listens on every interface, so it runs in a
 * network namespace.
 */
export async function startHyperQueue(cores?: number): Promise<Subject> {
  const namespaces = isLinuxRoot() ? ['--net'] : ['--net', '--map-root-user'];
  const isolated = [
    'unshare',
    ...namespaces,
    'sh',
    '-c',
    'ip link set lo up && exec "$@"',
    'sh',
    python(),
  ] as const;
  const args = cores === undefined ? [AGENTS] : [AGENTS, cores];
  return embedded(await pythonLoad(isolated, pipPackages(HYPERQUEUE), 'commands.py', args));
}

/** When tuned, Dask has a process for each slot, and its profiler and its monitor of the GIL are off. */
export async function startDask(setting: 'default' | 'tuned'): Promise<Subject> {
  return embedded(await pythonLoad([python()], pipPackages(DASK), 'functions.py', ['dask', SLOTS, setting]));
}
