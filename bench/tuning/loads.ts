// A load runs on all copies of the build at the same time or by turns, so that a busy host slows them alike.
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { lockOwner } from '../../lib/agent/common/lock.js';
import { agentDirectory } from '../../lib/agent/common/names.js';
import { thisPlatform } from '../../lib/agent/common/platform/index.js';
import { MEGABYTE } from '../../lib/base/primitives/index.js';
import { Scheduler } from '../../lib/client/index.js';
import { freeListeners, type Listeners, type LoopbackCluster } from '../../test/support/loopback-cluster.js';
import type { ProcessOptions } from '../../test/support/tepui-process.js';
import { cpuSeconds } from '../cluster/cpu-meter.js';
import { percentile } from '../support/statistics.js';
import { COMMAND_SIZE } from '../tasks/task-stream.js';
import { LoadGenerator, type LoadOptions } from '../zookeeper/load-process.js';

/** Less is better in each. */
export type Figures = Record<string, number>;
/** Returns the figures of each copy. */
type Load = (copies: readonly string[], cluster: LoopbackCluster) => Promise<Figures[]>;
export type LoadName = 'agent' | 'agent-start' | 'transfer' | 'writes' | 'reads' | 'command';

/** Longer than the interval of bin/trim-malloc.js. */
const QUIET_MS = 30_000;
const TASKS = 150;
const TURNS = 3;

/** Runs `bin/tepui` through its shell line, with the Node of this process. */
function programOf(copy: string): ProcessOptions {
  const PATH = `${path.dirname(process.execPath)}:${process.env['PATH']}`;
  return { program: path.join(copy, 'bin/tepui'), before: 'shift', env: { PATH } };
}

/** Leaves out Node's own code, which all its processes on a host share. */
function privateMb(pid: number): number {
  return Number(/^RssAnon:\s+(\d+)/m.exec(fs.readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1024;
}

async function startMaster(cluster: LoopbackCluster, id: string, copy: string): Promise<Listeners> {
  const listen = await freeListeners();
  cluster.launch('master', { id, listen, members: { [id]: listen.peer } }, programOf(copy));
  const isReady = async (): Promise<boolean> => (await fetch(`http://${listen.http}/readyz`)).ok;
  await cluster.waitFor(`${id} leads`, () => isReady().catch(() => false));
  return listen;
}

/** An agent of each copy idles, and then runs commands. */
const agent: Load = async (copies, cluster) => {
  const addresses = [(await startMaster(cluster, 'm1', copies[0]!)).grpc];
  const scheduler = await Scheduler.start({ addresses, name: 'bench' });
  const ids = copies.map((_, i) => `a${i}`);
  let made = 0;
  const run = (value: string): Promise<unknown> => {
    const constraints = [{ field: 'copy', operator: 'IS', value } as const];
    return scheduler.run({ id: `t${made++}`, command: 'true', constraints, ...COMMAND_SIZE });
  };
  try {
    for (const [i, id] of ids.entries()) {
      cluster.launch('agent', { id, masters: addresses, attributes: { copy: id } }, programOf(copies[i]!));
      await run(id);
    }
    await pause(QUIET_MS);
    const results = [];
    for (const id of ids) {
      const pid = cluster.pid(id);
      const supervisor = lockOwner(agentDirectory(cluster.dataDir(id)).supervisorLock, thisPlatform())!.pid;
      const idleMb = privateMb(pid);
      const before = [pid, supervisor].map(cpuSeconds);
      await Promise.all(Array.from({ length: TASKS }, () => run(id)));
      results.push({
        'MB idle': idleMb,
        'MB busy': privateMb(pid),
        'ms a task': (1000 * (cpuSeconds(pid) - before[0]!)) / TASKS,
        'supervisor MB': privateMb(supervisor),
        'supervisor ms': (1000 * (cpuSeconds(supervisor) - before[1]!)) / TASKS,
      });
    }
    return results;
  } finally {
    await scheduler.remove();
  }
};

/** A master of each copy serves ZooKeeper's clients as fast as it can. */
function masterLoad(options: LoadOptions): Load {
  return async (copies, cluster) => {
    const generator = new LoadGenerator();
    const measure = async (host: string, pid: number): Promise<Figures> => {
      await generator.run([host], { op: 'fill', keys: 1000 });
      let before = 0;
      const times = { ramp: 2 * copies.length, seconds: 3 * copies.length };
      const { done } = await generator.run([host], { ...options, ...times, keys: 1000 }, () => {
        before = cpuSeconds(pid);
      });
      return { 'µs a request': (1e6 * (cpuSeconds(pid) - before)) / done, 'MB busy': privateMb(pid) };
    };
    try {
      generator.compile();
      const masters = [];
      for (const [i, copy] of copies.entries()) masters.push(await startMaster(cluster, `m${i}`, copy));
      return await Promise.all(masters.map(({ zookeeper }, i) => measure(zookeeper, cluster.pid(`m${i}`))));
    } finally {
      generator.stop();
    }
  };
}

/** Runs a program for each copy by turns, and returns the medians of the figures that it prints. */
function byTurns(copies: readonly string[], argumentsFor: (copy: string) => string[]): Figures[] {
  const run = (copy: string): Figures => {
    const lines = execFileSync(process.execPath, argumentsFor(copy), { encoding: 'utf8' }).trim().split('\n');
    return JSON.parse(lines.at(-1)!) as Figures;
  };
  const turns = Array.from({ length: TURNS }, () => copies.map(run));
  const median = (i: number, name: string): number =>
    percentile(
      turns.map((turn) => turn[i]![name]!),
      50,
    );
  return turns[0]!.map((figures, i) =>
    Object.fromEntries(Object.keys(figures).map((name) => [name, median(i, name)])),
  );
}

/** Defines `report`, which prints the CPU time since `before`, and the peak of resident memory. */
const REPORT = `
  const report = (before) => {
    const { user, system } = process.cpuUsage(before);
    console.log(JSON.stringify({ ms: (user + system) / 1000, 'MB at most': process.resourceUsage().maxRSS / 1024 }));
  };`;

const EXPORT = `${REPORT}
  const [, root, directory] = process.argv;
  require(root + '/bin/small-heap.js').keepHeapSmall();
  require(root + '/bin/young-buffers.js').collectBuffersYoung();
  (async () => {
    await import(root + '/dist/lib/agent/index.js');
    const { VolumeExport } = await import(root + '/dist/lib/agent/data/volumes/export.js');
    // V8 sets its margin by the recent allocations of objects. An agent has made few since its start.
    for (let i = 0; i < 12; i++) gc();
    const before = process.cpuUsage();
    const volume = new VolumeExport(directory, false, { large_parts: true });
    for (let reply = { offset: 0 }; !reply.done; ) reply = await volume.read(reply.offset, new AbortController().signal);
    report(before);
  })();`;

/** An agent's code exports a volume. */
const transfer: Load = async (copies, { dir }) => {
  fs.writeFileSync(path.join(dir, 'data'), '');
  fs.truncateSync(path.join(dir, 'data'), 256 * MEGABYTE);
  return byTurns(copies, (copy) => ['--expose-gc', '-e', EXPORT, copy, dir]);
};

/** The CLI validates a spec. */
const command: Load = async (copies, { dir }) => {
  const [preload, spec] = [path.join(dir, 'report.cjs'), path.join(dir, 'web.yaml')];
  fs.writeFileSync(preload, `${REPORT} process.once('exit', () => report());`);
  fs.writeFileSync(spec, '{ name: web, command: [sleep, "1"], ports: [http], health: { path: / } }');
  return byTurns(copies, (copy) => ['-r', preload, `${copy}/bin/tepui`, 'apply', '--validate', '-f', spec]);
};

/** An agent's code is loaded. */
const agentStart: Load = async (copies, { dir }) => {
  const preload = path.join(dir, 'report.cjs');
  const status = "require('node:fs').readFileSync('/proc/self/status', 'utf8')";
  const print = `console.log(JSON.stringify({ MB: /^RssAnon:\\s+(\\d+)/m.exec(${status})[1] / 1024 }))`;
  fs.writeFileSync(preload, `process.once('exit', () => ${print});`);
  return byTurns(copies, (copy) => ['-r', preload, `${copy}/bin/tepui`, 'agent', '--help']);
};

export const LOADS: Readonly<Record<LoadName, Load>> = {
  agent,
  'agent-start': agentStart,
  transfer,
  writes: masterLoad({ op: 'set', connections: 30, window: 20, bytes: 1000 }),
  reads: masterLoad({ op: 'get', connections: 8, window: 1 }),
  command,
};
