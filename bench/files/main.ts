// Moves one large file and many small ones through the masters' store, and the large one with curl for comparison.
// It also gives one input to many tasks.
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { Command } from 'commander';
import { FileClient } from '../../lib/client/files/index.js';
import { Scheduler } from '../../lib/client/index.js';
import { SecuredCluster } from '../../test/unit/protocol/auth/support/secured-cluster.js';
import { between } from '../support/flags.js';
import { report } from '../support/report.js';

const MIB = 2 ** 20;
const SAMPLE_MS = 50;
const INPUT_BYTES = 100e6;
const AGENTS = ['a1', 'a2'];

interface Plan {
  readonly megabytes: number;
  readonly masters: number;
  readonly small: number;
  readonly tasks: number;
  readonly json?: boolean;
}

interface Row {
  readonly what: string;
  readonly seconds: number;
  /** The peak above the start: first of this process, and then of each master. */
  readonly addedMb: readonly number[];
  readonly cpuSeconds: readonly number[];
}

function residentMb(pid: number): number {
  return Number(/VmRSS:\s*(\d+)/.exec(fs.readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1024;
}

function cpuTicks(pid: number): number {
  const fields = fs.readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return Number(fields[11]) + Number(fields[12]);
}

async function measure(what: string, pids: readonly number[], work: () => Promise<unknown>): Promise<Row> {
  const before = pids.map(residentMb);
  const ticks = pids.map(cpuTicks);
  let peaks = before;
  const sampler = setInterval(
    () => (peaks = pids.map((pid, i) => Math.max(peaks[i]!, residentMb(pid)))),
    SAMPLE_MS,
  );
  const startMs = performance.now();
  await work().finally(() => clearInterval(sampler));
  const seconds = Math.round((performance.now() - startMs) / 10) / 100;
  const cpuSeconds = pids.map((pid, i) => (cpuTicks(pid) - ticks[i]!) / 100);
  return { what, seconds, cpuSeconds, addedMb: peaks.map((peak, i) => Math.round(peak - before[i]!)) };
}

/** The server is plain HTTP, and neither verifies nor copies the file. */
async function withCurl(source: string, copy: string): Promise<Row[]> {
  const server = createServer((request, response) => {
    if (request.method === 'GET')
      void pipeline(fs.createReadStream(source, { highWaterMark: MIB }), response);
    else
      void pipeline(request, fs.createWriteStream(copy, { highWaterMark: MIB, flush: true })).then(() =>
        response.end(),
      );
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/file`;
  const curl = (...args: string[]) => promisify(execFile)('curl', ['-sSf', '--noproxy', '*', ...args, url]);
  try {
    const up = await measure('curl, upload', [], () => curl('-T', source));
    fs.rmSync(copy);
    return [up, await measure('curl, download', [], () => curl('-o', copy))];
  } finally {
    server.close();
  }
}

/** The parts of files that the masters have served. */
async function partsRead(cluster: SecuredCluster): Promise<number> {
  let count = 0;
  for (const at of cluster.http.keys()) {
    const { text } = await cluster.request('/metrics', { at, token: cluster.bootstrap.token });
    count += Number(/^tepui_call_duration_seconds_count\{.*ReadFile.*\} (\d+)/im.exec(text)?.[1] ?? 0);
  }
  return count;
}

/** Runs some tasks without an input, and then all with the same large one. */
async function withSharedInput(
  cluster: SecuredCluster,
  tasks: number,
): Promise<{ rows: Row[]; fetches: number }> {
  for (const id of AGENTS) await cluster.startAgent({}, {}, id);
  const scheduler = await Scheduler.start({ ...cluster.connection(cluster.bootstrap.token), name: 'bench' });
  try {
    const data = await scheduler.upload(cluster.write('input', randomBytes(INPUT_BYTES)));
    const runAll = (count: number, what: string, spec: object): Promise<Row> => {
      const one = () => scheduler.run({ cpus: 4, memMb: 256, command: 'true', ...spec });
      return measure(`${count} tasks ${what}`, [], () => Promise.all(Array.from({ length: count }, one)));
    };
    const before = await partsRead(cluster);
    const rows = [
      await runAll(Math.ceil(tasks / 10), 'without an input', {}),
      await runAll(tasks, 'with one input of 100 MB', { inputs: { data } }),
    ];
    return { rows, fetches: ((await partsRead(cluster)) - before) / Math.ceil(INPUT_BYTES / MIB) };
  } finally {
    await scheduler.close();
  }
}

async function run({ megabytes, masters, small, tasks, json = false }: Plan): Promise<void> {
  const cluster = await SecuredCluster.create(masters);
  let client: FileClient | undefined;
  try {
    await cluster.startMasters();
    const files = (client = new FileClient(cluster.connection(await cluster.token('ann', ['framework']))));
    const [source, copy] = [path.join(cluster.dir, 'source'), path.join(cluster.dir, 'copy')];
    const block = randomBytes(MIB);
    for (let i = 0; i < megabytes; i++) fs.appendFileSync(source, block, { flush: i === megabytes - 1 });
    const pids = [process.pid, ...cluster.grpc.map((_, i) => cluster.pid(`m${i + 1}`))];
    const { term } = await cluster.admin.status();
    let uploaded!: ReturnType<FileClient['upload']>;
    const rows = [await measure('upload', pids, () => (uploaded = files.upload(source)))];
    rows.push(await measure('download', pids, async () => files.download(await uploaded, copy)));
    fs.rmSync(copy);
    for (const bytes of [500, 5000]) {
      const paths = Array.from({ length: small }, (_, i) => cluster.write(`small-${i}`, randomBytes(bytes)));
      rows.push(
        await measure(`upload of ${small} files of ${bytes} bytes`, pids, () =>
          Promise.all(paths.map((one) => files.upload(one))),
        ),
      );
    }
    const shared = tasks > 0 ? await withSharedInput(cluster, tasks) : { rows: [], fetches: 0 };
    rows.push(...shared.rows);
    const elections = (await cluster.admin.status()).term - term;
    rows.push(...(await withCurl(source, copy)));
    const lines = rows.map(
      ({ what, seconds, addedMb, cpuSeconds }) =>
        `${what}: ${seconds} s${addedMb.length > 0 ? `; the client and the masters added ${addedMb.join(', ')} MB, and took ${cpuSeconds.join(', ')} s of CPU time` : ''}`,
    );
    report(
      [
        `${megabytes} MiB, ${masters} masters with TLS`,
        ...lines,
        `fetches of that input by ${AGENTS.length} agents: ${shared.fetches}`,
        `elections: ${elections}`,
      ],
      { rows, fetches: shared.fetches, elections },
      json,
    );
  } finally {
    client?.close();
    await cluster.stop();
  }
}

await new Command('npm run bench -- files')
  .option('--megabytes <n>', 'the size of the large file', between(1, 4096), 1024)
  .option('--masters <n>', 'the number of masters', between(1, 5), 3)
  .option('--small <n>', 'the number of small files of each size', between(0, 100_000), 1000)
  .option('--tasks <n>', 'the number of tasks that share an input', between(0, 100_000), 1000)
  .option('--json', 'print one line of JSON')
  .action(run)
  .parseAsync();
