import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Command, InvalidArgumentError } from 'commander';
import { lockOwner } from '../../lib/agent/lock.js';
import { agentFolder } from '../../lib/agent/names.js';
import { thisPlatform } from '../../lib/agent/platform/index.js';
import { DevCluster, TEPUI } from '../../test/support/dev-cluster.js';
import { dropNodeVariables } from '../support/environment.js';
import { report } from '../support/report.js';
import { round } from '../support/statistics.js';

interface Usage {
  readonly name: string;
  readonly cpuPercent: number;
  readonly wakeUpsPerSecond: number;
  readonly residentMib: number;
  /** The rest of the resident memory is Node's own code, which all its processes on a host share. */
  readonly privateMib: number;
}

function count(text: string): number {
  if (!/^[1-9]\d{0,2}$/.test(text)) throw new InvalidArgumentError('a number from 1 to 999 is needed');
  return Number(text);
}

function processesOf({ announcement, dir }: DevCluster): [name: string, pid: number][] {
  const { masters, agents, leader } = announcement;
  const supervisor = lockOwner(agentFolder(path.join(dir, agents[0]!.id)).holderLock, thisPlatform())!;
  return [
    ...masters.map(({ id, pid }): [string, number] => [id === leader ? 'leader' : 'follower', pid]),
    ['agent', agents[0]!.pid],
    ['supervisor', supervisor.pid],
  ];
}

/** Of all threads so far. */
function scheduled(pid: number): { cpuMs: number; wakeUps: number } {
  const total = { cpuMs: 0, wakeUps: 0 };
  for (const thread of fs.readdirSync(`/proc/${pid}/task`)) {
    const read = (file: string): string => fs.readFileSync(`/proc/${pid}/task/${thread}/${file}`, 'utf8');
    total.cpuMs += Number.parseInt(read('schedstat'), 10) / 1e6;
    total.wakeUps += Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(read('status'))![1]);
  }
  return total;
}

async function usageOf(name: string, pid: number, seconds: number): Promise<Usage> {
  const before = scheduled(pid);
  await pause(seconds * 1000);
  const after = scheduled(pid);
  const status = fs.readFileSync(`/proc/${pid}/status`, 'utf8');
  const mib = (key: string): number =>
    Math.round(Number(new RegExp(`^${key}:\\s+(\\d+)`, 'm').exec(status)![1]) / 1024);
  return {
    name,
    cpuPercent: round((after.cpuMs - before.cpuMs) / seconds / 10, 2),
    wakeUpsPerSecond: Math.round((after.wakeUps - before.wakeUps) / seconds),
    residentMib: mib('VmRSS'),
    privateMib: mib('RssAnon'),
  };
}

const { masters, after, seconds, compare, json } = new Command('npm run bench -- idle')
  .description('Measures CPU time, wake-ups and memory of an idle cluster with two agents. Needs Linux.')
  .option('--masters <n>', 'number of masters', count, 1)
  .option('--after <seconds>', 'how long to wait first, while V8 compiles and frees memory', count, 30)
  .option('--seconds <n>', 'how long to measure', count, 20)
  .option('--compare <program>', "also measure another release's bin/tepui, at the same time")
  .option('--json', 'one JSON line', false)
  .parse()
  .opts<{ masters: number; after: number; seconds: number; compare?: string; json: boolean }>();

dropNodeVariables();
const programs = compare === undefined ? [TEPUI] : [TEPUI, path.resolve(compare)];
const clusters: DevCluster[] = [];
try {
  for (const program of programs) clusters.push(await DevCluster.start({ masters, agents: 2, program }));
  await pause(after * 1000);
  const results = await Promise.all(
    clusters.map(async (cluster, i) => ({
      program: programs[i]!,
      processes: await Promise.all(processesOf(cluster).map(([name, pid]) => usageOf(name, pid, seconds))),
    })),
  );
  const lines = results.flatMap(({ program, processes }) => [
    program,
    ...processes.map(
      (one) =>
        `  ${one.name}: ${one.cpuPercent} % of a core, ${one.wakeUpsPerSecond} wake-ups a second, ` +
        `${one.residentMib} MiB resident, ${one.privateMib} MiB of it private`,
    ),
  ]);
  report(lines, { masters, after, seconds, results }, json);
} finally {
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}
