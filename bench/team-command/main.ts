// `npm run bench -- team-command`: the CPU time of a team's short command, for one or more releases. See bench/README.md.
import fs from 'node:fs';
import { loadavg } from 'node:os';
import path from 'node:path';
import { Command } from 'commander';
import { lockOwner } from '../../lib/agent/common/lock.js';
import { agentDirectory } from '../../lib/agent/common/names.js';
import { thisPlatform } from '../../lib/agent/common/platform/index.js';
import { DevCluster, TEPUI } from '../../test/support/dev-cluster.js';
import { tepui } from '../../test/support/tepui-process.js';
import { report } from '../support/report.js';
import { percentile, round } from '../support/statistics.js';

const MS_PER_TICK = 10;

const { programs, tasks, rounds, json } = new Command('npm run bench -- team-command')
  .description("Measures the CPU time of a team's `true` on a secure cluster with limits. Needs root.")
  .option('--programs <paths...>', "each release's bin/tepui, to compare them with the first", [TEPUI])
  .option('--tasks <count>', 'tasks in each round', Number, 200)
  .option('--rounds <count>', 'rounds after the warm-up', Number, 5)
  .option('--json', 'print one line of JSON', false)
  .parse()
  .opts<{ programs: string[]; tasks: number; rounds: number; json: boolean }>();

interface Subject {
  readonly program: string;
  readonly cluster: DevCluster;
  readonly token: string;
}

/** The CPU time of one command: on its agent's host, and there and in the master together. */
interface Cost {
  readonly hostMs: number;
  readonly totalMs: number;
}

async function output(program: string, env: Record<string, string>, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await tepui(args, { program, env });
  if (code !== 0) throw new Error(`tepui ${args.join(' ')} exited with ${code}: ${stderr}${stdout}`);
  return stdout.trim();
}

/** Returns the CPU time of a process, and of the children that it has waited for. */
function cpuMs(pid: number): number {
  const stat = fs.readFileSync(`/proc/${pid}/stat`, 'latin1');
  const ticks = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return MS_PER_TICK * ticks.slice(11, 15).reduce((sum, one) => sum + Number(one), 0);
}

function spent({ dir, announcement: { masters, agents } }: DevCluster): Cost {
  const { id, pid } = agents[0]!;
  const supervisor = lockOwner(agentDirectory(path.join(dir, id)).supervisorLock, thisPlatform())!;
  const hostMs = cpuMs(pid) + cpuMs(supervisor.pid);
  return { hostMs, totalMs: hostMs + cpuMs(masters[0]!.pid) };
}

async function measure({ program, cluster, token }: Subject): Promise<Cost> {
  const before = spent(cluster);
  const flags = ['--instances', String(tasks), '--cpus', '0.1', '--mem', '32'];
  await output(program, { ...cluster.env, TEPUI_TOKEN: token }, 'run', ...flags, '--', '/bin/true');
  const after = spent(cluster);
  return {
    hostMs: (after.hostMs - before.hostMs) / tasks,
    totalMs: (after.totalMs - before.totalMs) / tasks,
  };
}

if (process.getuid?.() !== 0) throw new Error("run this as root, or the commands get no team's user");
const clusters: DevCluster[] = [];
const samples: Cost[][] = [];
try {
  const subjects: Subject[] = [];
  for (const program of programs.map((one) => path.resolve(one))) {
    const cluster = await DevCluster.start({ masters: 1, agents: 1, secure: true, limits: true, program });
    clusters.push(cluster);
    const token = await output(program, cluster.env, 'tokens', 'create', 'team', '--policy', 'framework');
    subjects.push({ program, cluster, token });
  }
  await Promise.all(subjects.map(measure));
  // Run the releases at the same time, so that a change in the host's speed or load hits all alike.
  for (let turn = 0; turn < rounds; turn++) samples.push(await Promise.all(subjects.map(measure)));
} finally {
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}

const median = (of: (costs: readonly Cost[]) => number): number => round(percentile(samples.map(of), 50), 2);
const rows = programs.map((program, i) => ({
  program,
  hostMs: median((costs) => costs[i]!.hostMs),
  hostRatio: median((costs) => costs[i]!.hostMs / costs[0]!.hostMs),
  totalMs: median((costs) => costs[i]!.totalMs),
  totalRatio: median((costs) => costs[i]!.totalMs / costs[0]!.totalMs),
}));
const lines = rows.map(
  ({ program, hostMs, hostRatio, totalMs, totalRatio }) =>
    `${program}: ${hostMs} ms on the agent's host (${hostRatio} ×), ${totalMs} ms with the master (${totalRatio} ×)`,
);
const load = round(loadavg()[0]!);
report(
  [...lines, `medians of ${rounds} rounds of ${tasks} tasks; load average ${load}`],
  { tasks, rounds, load, rows },
  json,
);
