import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Command, InvalidArgumentError } from 'commander';
import { lockOwner } from '../../lib/agent/common/lock.js';
import { agentDirectory } from '../../lib/agent/common/names.js';
import { thisPlatform } from '../../lib/agent/common/platform/index.js';
import type { AgentJson, TaskJson } from '../../lib/interfaces/cli/shapes.js';
import { DevCluster, TEPUI } from '../../test/support/dev-cluster.js';
import { eventually } from '../../test/support/eventually.js';
import { TepuiProcess, tepui } from '../../test/support/tepui-process.js';
import { dropNodeVariables } from '../support/environment.js';
import { NOMAD_VERSION, runBesideNomad } from '../support/nomad.js';
import { report } from '../support/report.js';
import { round } from '../support/statistics.js';

/** What two agents of `tepui dev` have memory for. */
const MOST_TASKS = 256;
const LIMIT_MS = 600_000;

function count(text: string): number {
  if (!/^[1-9]\d*$/.test(text) || Number(text) > MOST_TASKS)
    throw new InvalidArgumentError(`a number from 1 to ${MOST_TASKS} is needed`);
  return Number(text);
}

function at(cluster: DevCluster, command: string, ...args: string[]): string[] {
  return [command, '--masters', cluster.grpcAddresses.join(','), ...args];
}

async function output(args: readonly string[], program: string = TEPUI): Promise<string> {
  const { code, stdout, stderr } = await tepui(args, { program });
  if (code !== 0) throw new Error(`tepui ${args.join(' ')} exited with ${code}: ${stderr}`);
  return stdout;
}

async function list<T>(cluster: DevCluster, command: string): Promise<T[]> {
  return (JSON.parse(await output(at(cluster, command, '--json'))) as { items: T[] }).items;
}

async function withCluster<T>(
  measure: (cluster: DevCluster) => Promise<T>,
  program: string = TEPUI,
): Promise<T> {
  const cluster = await DevCluster.start({ masters: 1, agents: 2, limits: true, program });
  try {
    const lax = (await list<AgentJson>(cluster, 'agents')).flatMap(({ notEnforced }) => notEnforced);
    if (lax.length > 0) throw new Error(`this host does not enforce ${lax.join(', ')}; run as root on Linux`);
    return await measure(cluster);
  } finally {
    await cluster.stop();
  }
}

/** The whole of `tepui run`, with its own start. */
async function runTrue(cluster: DevCluster, name: string, tasks: number, program: string): Promise<number> {
  const startedMs = performance.now();
  await output(at(cluster, 'run', '--name', name, '--instances', String(tasks), '--', '/bin/true'), program);
  return performance.now() - startedMs;
}

function shortTasksMs(tasks: number, program: string): Promise<number> {
  return withCluster(async (cluster) => {
    await runTrue(cluster, 'warm-up', 4, program);
    return Math.round(await runTrue(cluster, 'measured', tasks, program));
  }, program);
}

/** The resident memory of the agents and their task supervisors. */
function residentKib(cluster: DevCluster): number {
  const pids = cluster.announcement.agents.flatMap(({ id, pid }) => [
    pid,
    lockOwner(agentDirectory(path.join(cluster.dir, id)).supervisorLock, thisPlatform())!.pid,
  ]);
  const sizes = pids.map(
    (pid) => /^VmRSS:\s+(\d+)/m.exec(fs.readFileSync(`/proc/${pid}/status`, 'utf8'))![1],
  );
  return sizes.reduce((sum, size) => sum + Number(size), 0);
}

async function memoryOf(
  cluster: DevCluster,
  tasks: number,
): Promise<{ idleKib: number; kibPerTask: number }> {
  const idleKib = residentKib(cluster);
  const flags = ['--name', 'idle', '--instances', String(tasks), '--cpus', '0.03'];
  const run = new TepuiProcess(at(cluster, 'run', ...flags, '--', 'sleep', '3600'));
  try {
    const allRun = async (): Promise<boolean> => {
      await pause(1000);
      return (
        (await list<TaskJson>(cluster, 'tasks')).filter(({ state }) => state.endsWith('RUNNING')).length ===
        tasks
      );
    };
    await eventually(allRun, LIMIT_MS, 'all tasks run');
    return { idleKib, kibPerTask: Math.round((residentKib(cluster) - idleKib) / tasks) };
  } finally {
    await run.end('SIGINT');
  }
}

function nomadMs(tasks: number): number {
  const main = fileURLToPath(new URL('./nomad-main.js', import.meta.url));
  return Number(runBesideNomad(main, [String(tasks)]));
}

const { tasks, nomad, compare, json } = new Command('npm run bench -- agent')
  .description(
    'Runs short tasks on two agents with limits on, and on Nomad; measures memory per task. Needs root.',
  )
  .option('--tasks <n>', 'tasks per measurement', count, 200)
  .option('--no-nomad', 'measure Tepui only')
  .option('--compare <program>', "also time another release's bin/tepui")
  .option('--json', 'one JSON line', false)
  .parse()
  .opts<{ tasks: number; nomad: boolean; compare?: string; json: boolean }>();

dropNodeVariables();
const tepuiMs = await shortTasksMs(tasks, TEPUI);
const comparedMs = compare === undefined ? null : await shortTasksMs(tasks, path.resolve(compare));
const memory = await withCluster((cluster) => memoryOf(cluster, tasks));
const peerMs = nomad ? Math.round(nomadMs(tasks)) : null;
const timesAsFast = peerMs === null ? null : round(peerMs / tepuiMs, 2);
const lines = [
  `${tasks} × true on two agents, with limits: ${tepuiMs} ms`,
  ...(comparedMs === null ? [] : [`${compare}: ${comparedMs} ms`]),
  ...(peerMs === null
    ? []
    : [`Nomad ${NOMAD_VERSION} with raw_exec: ${peerMs} ms; Tepui is ${timesAsFast} times as fast`]),
  `agents and supervisors: ${Math.round(memory.idleKib / 1024)} MiB idle, ${memory.kibPerTask} KiB more per running task`,
];
report(lines, { tasks, tepuiMs, comparedMs, nomadMs: peerMs, timesAsFast, ...memory }, json);
