// The process of the simulated agents: `agents-main.js COUNT RESOURCES ADDRESS…`. It sends its counts to its parent.
import { parseResources } from '../../lib/resources/index.js';
import { startAgent, type AgentCounts } from './simulated-agent.js';

/** Hosts boot over some seconds. They do not wait for the masters to keep up. */
const STARTS_PER_STEP = 50;
const STEP_MS = 50;

const [count = '', resources = '', ...addresses] = process.argv.slice(2);
const counts: AgentCounts = { attached: 0, losses: {} };
const declared = parseResources(resources);
let started = 0;

setInterval(() => {
  for (const end = Math.min(Number(count), started + STARTS_PER_STEP); started < end; started++)
    startAgent(started, addresses, declared, counts);
  process.send!(counts);
}, STEP_MS);
process.once('disconnect', () => process.exit());
