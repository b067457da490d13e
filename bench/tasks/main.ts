import { loadavg } from 'node:os';
import path from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { isLinuxRoot } from '../../chaos/cluster/namespaces.js';
import { DevCluster, TEPUI } from '../../test/support/dev-cluster.js';
import { dropNodeVariables } from '../support/environment.js';
import { between, someOf } from '../support/flags.js';
import { hostSize } from '../support/report.js';
import { round } from '../support/statistics.js';
import { canTrace } from './counts.js';
import { grpcLoad, httpLoad, schedulerLoad, teamLoad, type Load } from './loads.js';
import { chainMs, costOf, type Cost } from './measure.js';
import { mesosSystem, tepuiSystem, type System } from './systems.js';

const ROWS = {
  http: (_: readonly string[], url: string) => httpLoad(url, 'tepui'),
  grpc: (addresses: readonly string[]) => grpcLoad(addresses, 'tepui'),
  command: (addresses: readonly string[]) => grpcLoad(addresses, 'command'),
  scheduler: (addresses: readonly string[]) => schedulerLoad(addresses),
  secure: (addresses: readonly string[], _: string, cluster: DevCluster) => teamLoad(cluster, addresses),
};
type Row = keyof typeof ROWS;
const CHAIN_LENGTH = 50;
/** A task with a process takes several times as long, so those rows run this share of the tasks. */
const COMMAND_SHARE = 0.2;

interface Settings {
  readonly rows: Row[];
  readonly masters: number;
  readonly tasks: number;
  readonly lasting: number;
  readonly mesos?: string;
  readonly compare?: string;
  readonly counts: boolean;
  readonly json: boolean;
}

interface Result extends Cost {
  readonly system: string;
  readonly row: Row;
  readonly oneTaskMs: number;
}

function httpUrl(text: string): string {
  if (!URL.canParse(text) || new URL(text).protocol !== 'http:')
    throw new InvalidArgumentError('Give a URL such as http://127.0.0.1:5050.');
  return new URL(text).origin;
}

const settings = new Command('npm run bench -- tasks')
  .description('A steady stream of short tasks on two real agents, and the same stream on Mesos (Linux)')
  .option('--rows <names>', 'the APIs and kinds of task', someOf(Object.keys(ROWS)), Object.keys(ROWS))
  .option('--masters <n>', "Tepui's masters", between(1, 5), 3)
  .option('--tasks <n>', 'tasks to measure, after as many to warm up', between(10, 1_000_000), 5000)
  .option(
    '--lasting <n>',
    'tasks that keep running on the executors of the rows http and grpc',
    between(0, 15_000),
    0,
  )
  .option(
    '--mesos <url>',
    'also run the row http on this Mesos master, which needs two agents on this host',
    httpUrl,
  )
  .option('--compare <program>', "also measure another release's bin/tepui")
  .option('--counts', 'count syncs, messages and system calls with perf, which needs root', false)
  .option('--json', 'one JSON line for each result', false)
  .parse()
  .opts<Settings>();

function describe({ system, row, perSecond, oneTaskMs, entries, parts }: Result): string {
  const raft = entries === undefined ? '' : `; ${round(entries, 2)} Raft entries for each task`;
  const lines = Object.entries(parts).map(([name, { cpuMs, syncs, messages, systemCalls }]) => {
    const traced =
      systemCalls === undefined
        ? ''
        : `, ${round(syncs!, 2)} syncs, ${round(messages!, 2)} messages, ${round(systemCalls)} system calls`;
    return `  ${name.padEnd(12)}${round(cpuMs, 2)} ms of CPU time${traced}`;
  });
  const head = `${system}, ${row}: ${Math.round(perSecond)} tasks a second; one task in ${round(oneTaskMs)} ms${raft}`;
  return [head, ...lines].join('\n');
}

async function measure(name: string, system: System, row: Row, load: Load): Promise<void> {
  const hasExecutor = row === 'http' || row === 'grpc';
  const tasks = hasExecutor ? settings.tasks : Math.ceil(settings.tasks * COMMAND_SHARE);
  if (hasExecutor && settings.lasting > 0) await load.run(settings.lasting, true);
  await load.run(tasks);
  const cost = await costOf(system, tasks, settings.counts, () => load.run(tasks));
  const result = { system: name, row, oneTaskMs: await chainMs(load, CHAIN_LENGTH), ...cost };
  await load.close();
  console.log(settings.json ? JSON.stringify(result) : describe(result));
}

async function measureTepui(name: string, program: string, row: Row): Promise<void> {
  const secure = row === 'secure';
  const cluster = await DevCluster.start({
    masters: settings.masters,
    agents: 2,
    program,
    secure,
    limits: secure,
  });
  try {
    const system = await tepuiSystem(cluster);
    const { grpc } = cluster.announcement.masters.find(({ http }) => system.url.endsWith(http!))!;
    await measure(name, system, row, await ROWS[row]([grpc], system.url, cluster));
  } finally {
    await cluster.stop();
  }
}

if (settings.counts && !canTrace()) {
  console.error('--counts needs root and perf. On Debian, install the package linux-perf.');
  process.exit(2);
}
if (settings.rows.includes('secure') && !isLinuxRoot()) {
  console.error('The row secure needs root. Choose other rows with --rows.');
  process.exit(2);
}
dropNodeVariables();
if (!settings.json)
  console.log(`machine: ${hostSize()}; load average before this run: ${round(loadavg()[0]!)}`);
const { mesos, compare } = settings;
if (mesos !== undefined) await measure('Mesos', mesosSystem(mesos), 'http', await httpLoad(mesos, 'mesos'));
for (const row of settings.rows) {
  await measureTepui('Tepui', TEPUI, row);
  if (compare !== undefined) await measureTepui(compare, path.resolve(compare), row);
}
