// Starts Tepui with the load of each row.
import { chmodSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { PYTHON_CLIENT, toolsPython } from '../../test/compat/clients/conformance/python-tools.js';
import { DevCluster } from '../../test/support/dev-cluster.js';
import { grpcLoad, httpLoad, schedulerLoad, teamLoad, type Load } from './loads.js';
import { pythonLoad } from './python-load.js';
import { tepuiSystem, type Measured } from './systems.js';

export const AGENTS = 2;
/** What `tepui dev` gives each agent. */
export const AGENT_SIZE = { cpus: 4, memMb: 4096 } as const;
/** How many functions run at once: equally many on each agent, and no more than the host has cores if it has two. */
export const SLOTS: number =
  AGENTS * Math.max(1, Math.min(AGENT_SIZE.cpus, Math.floor(availableParallelism() / AGENTS)));

/** A system that runs, with a load that is connected to it. */
export interface Subject {
  readonly system: Measured;
  readonly load: Load;
  /** Stops the system. Close the load first. */
  stop(): Promise<void>;
}

interface Leader {
  readonly cluster: DevCluster;
  readonly addresses: readonly string[];
  readonly url: string;
}

/** Each call asks for so many CPUs that the agents have room for `SLOTS` calls. */
function executorLoad({ addresses }: Leader): Promise<Load> {
  const cpus = Math.floor((100 * AGENTS * AGENT_SIZE.cpus) / SLOTS) / 100;
  return pythonLoad([toolsPython()], PYTHON_CLIENT, 'functions.py', ['executor', addresses.join(','), cpus]);
}

export const ROW_NAMES = ['http', 'grpc', 'command', 'scheduler', 'secure', 'functions'] as const;
export type Row = (typeof ROW_NAMES)[number];

const LOADS: Record<Row, (leader: Leader) => Promise<Load>> = {
  http: ({ url }) => httpLoad(url, 'tepui'),
  grpc: ({ addresses }) => grpcLoad(addresses, 'tepui'),
  command: ({ addresses }) => grpcLoad(addresses, 'command'),
  scheduler: ({ addresses }) => schedulerLoad(addresses),
  secure: ({ cluster, addresses }) => teamLoad(cluster, addresses),
  functions: executorLoad,
};

export async function startTepui(program: string, masters: number, row: Row): Promise<Subject> {
  const secure = row === 'secure';
  const cluster = await DevCluster.start({ masters, agents: AGENTS, program, secure, limits: secure });
  try {
    // As for an installed agent, a team's user may pass through the directories above its sandbox.
    chmodSync(cluster.dir, 0o755);
    const system = await tepuiSystem(cluster);
    const { grpc } = cluster.announcement.masters.find(({ http }) => system.url.endsWith(http!))!;
    const load = await LOADS[row]({ cluster, addresses: [grpc], url: system.url });
    return { system, load, stop: () => cluster.stop() };
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}
