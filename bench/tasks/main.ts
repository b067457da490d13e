import { accessSync, constants, statSync } from 'node:fs';
import { loadavg } from 'node:os';
import path from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { isLinuxRoot } from '../../chaos/cluster/namespaces.js';
import { TEPUI } from '../../test/support/dev-cluster.js';
import { dropNodeVariables } from '../support/environment.js';
import { between, someOf } from '../support/flags.js';
import { hostSize } from '../support/report.js';
import { round } from '../support/statistics.js';
import { canTrace } from './counts.js';
import { chainMs, costOf } from './measure.js';
import { startDask, startHyperQueue, startMesos } from './peers.js';
import { ROW_NAMES, SLOTS, startTepui, type Row, type Subject } from './rows.js';
import { describeFigures, describeRatio, describeResult, medians, ratios, type Result } from './summary.js';

const CHAIN_LENGTH = 50;
/** A chain ends early after this time, since Mesos can take a whole allocation interval for each task. */
const CHAIN_LIMIT_MS = 4000;
/** HyperQueue delays a task that follows another within about 60 ms, so single tasks are also timed after this pause. */
const PAUSE_MS = 150;
/** A task with a process takes several times as long, so those rows run this share of the tasks. */
const COMMAND_SHARE = 0.2;
const PEER_ROWS = { mesos: 'http', hyperqueue: 'scheduler', dask: 'functions' } as const;

interface Settings {
  readonly rows: Row[];
  readonly masters: number;
  readonly tasks: number;
  readonly functions: number;
  readonly lasting: number;
  readonly rounds: number;
  readonly mesos?: string;
  readonly mesosIntervals: number[];
  readonly hyperqueue?: true;
  readonly hyperqueueCores: number[];
  readonly dask?: true;
  readonly compare?: string;
  readonly counts: boolean;
  readonly json: boolean;
}

/** A system with one setting. */
interface Contender {
  readonly label: Pick<Result, 'system' | 'setting'>;
  start(): Promise<Subject>;
}

function executable(text: string): string {
  try {
    accessSync(text, constants.X_OK);
    if (statSync(text).isFile()) return path.resolve(text);
  } catch {
    // The error below names the remedy.
  }
  throw new InvalidArgumentError('Give the path of an executable file.');
}

function numbers(text: string): number[] {
  return text.split(',').map(between(1, 999));
}

const command = new Command('npm run bench -- tasks')
  .description('A steady stream of short tasks on two real agents, and on Mesos, HyperQueue and Dask (Linux)')
  .option(
    '--rows <names>',
    'the APIs and kinds of task; secure needs root',
    someOf(ROW_NAMES),
    ROW_NAMES.filter((row) => row !== 'secure' || isLinuxRoot()),
  )
  .option('--masters <n>', "Tepui's masters", between(1, 5), 3)
  .option('--tasks <n>', 'tasks to measure, after as many to warm up', between(10, 1_000_000), 5000)
  .option('--functions <n>', 'functions to measure for each slot, after one to warm up', between(1, 1000), 15)
  .option(
    '--lasting <n>',
    'tasks that keep running on the executors of the rows http and grpc',
    between(0, 15_000),
    0,
  )
  .option('--rounds <n>', "alternate a row's systems this often, and print medians", between(1, 99), 1)
  .option(
    '--mesos <program>',
    'also run the row http on the Mesos that `program PORT AGENTS` runs',
    executable,
  )
  .option('--mesos-intervals <ms,…>', 'allocation intervals besides the default', numbers, [250, 50, 5, 1])
  .option('--hyperqueue', 'also run the row scheduler on HyperQueue')
  .option('--hyperqueue-cores <n,…>', "cores of a worker, besides the host's number", numbers, [4, 16, 40])
  .option('--dask', "also run the row functions on Dask's distributed scheduler")
  .option('--compare <program>', "also measure another release's bin/tepui", executable)
  .option('--counts', 'count syncs, messages and system calls with perf, which needs root', false)
  .option('--json', 'one JSON line for each result, median and ratio', false);
const settings = command.parse().opts<Settings>();

function refuse(message: string): never {
  return command.error(message, { exitCode: 2 });
}

function print(record: object, text: string): void {
  console.log(settings.json ? JSON.stringify(record) : text);
}

/** Returns the systems that run this row, with this release of Tepui first. */
function contendersOf(row: Row): Contender[] {
  const { masters, compare, mesos, mesosIntervals, hyperqueue, hyperqueueCores, dask } = settings;
  const all: Contender[] = [{ label: { system: 'Tepui' }, start: () => startTepui(TEPUI, masters, row) }];
  if (compare !== undefined)
    all.push({ label: { system: compare }, start: () => startTepui(compare, masters, row) });
  const add = (system: string, setting: string, start: Contender['start']): void =>
    void all.push({ label: { system, setting }, start });
  if (mesos !== undefined && row === PEER_ROWS.mesos) {
    add('Mesos', 'default', () => startMesos(mesos));
    for (const ms of mesosIntervals) add('Mesos', `interval ${ms} ms`, () => startMesos(mesos, ms));
  }
  if (hyperqueue && row === PEER_ROWS.hyperqueue) {
    add('HyperQueue', 'default', () => startHyperQueue());
    for (const n of hyperqueueCores) add('HyperQueue', `${n} cores a worker`, () => startHyperQueue(n));
  }
  if (dask && row === PEER_ROWS.dask)
    for (const setting of ['default', 'tuned'] as const) add('Dask', setting, () => startDask(setting));
  return all;
}

async function measure(contender: Contender, row: Row): Promise<Result> {
  const hasExecutor = row === 'http' || row === 'grpc';
  const stream = hasExecutor ? settings.tasks : Math.ceil(settings.tasks * COMMAND_SHARE);
  const [warmUp, tasks] = row === 'functions' ? [SLOTS, SLOTS * settings.functions] : [stream, stream];
  const subject = await contender.start();
  const { system, load } = subject;
  try {
    if (hasExecutor && settings.lasting > 0) await load.run(settings.lasting, true);
    await load.run(warmUp);
    const processes = () => ({
      ...system.processes(),
      ...(load.pid !== undefined && { python: [load.pid] }),
    });
    const cost = await costOf({ ...system, processes }, tasks, settings.counts, () => load.run(tasks));
    const oneTaskMs = await chainMs(load, CHAIN_LENGTH, CHAIN_LIMIT_MS);
    const afterPauseMs = await chainMs(load, CHAIN_LENGTH, CHAIN_LIMIT_MS, PAUSE_MS);
    await load.close();
    return { ...contender.label, row, oneTaskMs, afterPauseMs, ...cost };
  } finally {
    await subject.stop();
  }
}

/** Each round starts with the next system, so that a change in the host's speed hits all alike. */
async function measureRow(row: Row): Promise<void> {
  const contenders = contendersOf(row);
  const results = contenders.map((): Result[] => []);
  for (let turn = 0; turn < settings.rounds; turn++) {
    for (let i = 0; i < contenders.length; i++) {
      const which = (turn + i) % contenders.length;
      const result = await measure(contenders[which]!, row);
      results[which]!.push(result);
      print(result, describeResult(result));
    }
  }
  const figures = results.map(medians);
  const { rounds } = settings;
  if (rounds > 1)
    for (const one of figures)
      print({ medianOf: rounds, ...one }, `median of ${rounds}: ${describeFigures(one)}`);
  for (const ratio of ratios(figures[0]!, figures)) print(ratio, describeRatio(ratio));
}

if (settings.counts && !canTrace())
  refuse('--counts needs root and perf. On Debian, install the package linux-perf.');
if (settings.rows.includes('secure') && !isLinuxRoot())
  refuse('The row secure needs root. Leave it out of --rows.');
for (const [peer, row] of Object.entries(PEER_ROWS))
  if (peer in settings && !settings.rows.includes(row))
    refuse(`--${peer} runs the row ${row}. Add it to --rows.`);
dropNodeVariables();
if (!settings.json)
  console.log(`machine: ${hostSize()}; load average before this run: ${round(loadavg()[0]!)}`);
for (const row of settings.rows) await measureRow(row);
