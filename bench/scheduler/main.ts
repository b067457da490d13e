import { loadavg } from 'node:os';
import { Command } from 'commander';
import { TEPUI } from '../../test/support/tepui-process.js';
import { AgentProcesses } from '../cluster/agent-processes.js';
import { Masters } from '../cluster/masters.js';
import { untilSome } from '../failover/support/time.js';
import { between, someOf } from '../support/flags.js';
import { hostSize } from '../support/report.js';
import { round } from '../support/statistics.js';
import { measureGrowth, measureRate, measureTakeover, type Settings } from './parts.js';
import { measureCrowd, measureLeader, measureWaiting } from './queues.js';

const PARTS = {
  takeover: measureTakeover,
  rate: measureRate,
  growth: measureGrowth,
  waiting: measureWaiting,
  crowd: measureCrowd,
  leader: measureLeader,
};
const NAMES = Object.keys(PARTS);

const { parts, agents, ...settings } = new Command('npm run bench -- scheduler')
  .description(
    "The SDK's Scheduler on three masters, with simulated agents whose tasks finish at once (Linux)",
  )
  .option('--parts <names>', 'the measurements to make', someOf(NAMES), NAMES)
  .option('--agents <n>', 'agents, each with space for 40 tasks', between(1, 1000), 25)
  .option('--rounds <n>', 'repetitions of each measurement', between(1, 100), 3)
  .option('--tasks <n>', 'tasks in one turn', between(1, 100_000), 5000)
  .option(
    '--stored <n>',
    'stored results in the parts growth and leader, and waiting tasks in crowd',
    between(1, 500_000),
    100_000,
  )
  .parse()
  .opts<Settings & { parts: (keyof typeof PARTS)[]; agents: number }>();

// An exit ends the masters, and removes their data.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
console.log(`machine: ${hostSize()}; load average before this run: ${round(loadavg()[0]!)}`);
const masters = await Masters.start(TEPUI, {}, '');
const simulated = new AgentProcesses();
try {
  simulated.start(
    agents,
    'cpus:4;mem:4096',
    masters.all.map(({ grpc }) => grpc),
  );
  await untilSome('the agents', 60_000, async () => simulated.total('attached') === agents || null);
  for (const part of parts) for await (const line of PARTS[part](masters, settings)) console.log(line);
} finally {
  simulated.stop();
  await masters.stop();
}
