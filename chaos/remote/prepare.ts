import { createInterface } from 'node:readline/promises';
import { TepuiError } from '../../lib/base/index.js';
import type { CliIo } from '../../lib/cli/index.js';
import { Operator, type ClusterStatus } from '../../lib/client/index.js';
import type { ChaosFlags } from '../../lib/main/chaos-commands.js';
import { drawPlan, type FaultKind, type Plan } from '../faults/plan.js';
import type { Prepared } from '../run-scenario.js';
import { chooseFaults, type Scenario } from '../scenario.js';
import { GRACE_SECONDS, REMOTE_FAULTS, isMaster, needsNftables } from './faults.js';
import { readInventory, type Host, type Inventory } from './inventory.js';
import { ROLE, ROOT, runRemote, serves } from './run.js';
import { runOn } from './shell.js';

const STATUS_MS = 10_000;

/** Checks the scenario, the cluster and the hosts, shows the plan, and asks. Nothing is changed before the answer. */
export async function prepareRemote(
  scenario: Scenario,
  seed: number,
  flags: ChaosFlags,
  io: CliIo,
): Promise<Prepared> {
  const inventory = readInventory(flags.against!, io);
  const foreign = scenario.workloads.filter((name) => name !== 'registers' && name !== 'tasks');
  if (foreign.length > 0)
    refuse(`--against has the workloads registers and tasks only, not ${foreign.join(', ')}`);
  const { kinds, notes } = chooseFaults(scenario, (kind) => obstacle(kind, inventory.hosts));
  const { members, clusterId } = await healthyCluster(inventory);
  const peerHosts = new Set(members.map(({ peer }) => peer?.replace(/:\d+$/, '')));
  if (kinds.some(needsNftables) && peerHosts.size < members.length)
    refuse('network faults need each master on a host or in a network namespace of its own');
  for (const host of inventory.hosts) {
    const allowed = kinds.filter((kind) => host.faults.includes(kind));
    if (allowed.length > 0) await checkHost(host, members.find(({ id }) => id === host.master)!.pid, allowed);
  }
  const plan = drawPlan(seed, scenario.seconds, kinds, members.length, { ...scenario, overlap: false });
  io.err([`Cluster ${clusterId}`, ...notes, ...describePlan(plan, inventory, scenario), ''].join('\n'));
  if (flags.yes !== true) await ask();
  return async (surroundings) => {
    const finished = await runRemote(plan, scenario, inventory, surroundings);
    return finished && { ...finished, notes };
  };
}

function refuse(message: string): never {
  throw new TepuiError('USAGE', message);
}

function obstacle(kind: FaultKind, hosts: readonly Host[]): string | null {
  if (!(kind in REMOTE_FAULTS))
    return `is not available with --against (those are: ${Object.keys(REMOTE_FAULTS).join(', ')})`;
  const forbidding = hosts.filter(({ faults }) => !faults.includes(kind)).map(({ master }) => master);
  if (forbidding.length === hosts.length) return 'is allowed on no host of the inventory';
  const mayLead = kind.endsWith('-leader') && forbidding.length > 0;
  return mayLead ? `is not allowed on ${forbidding.join(', ')}, which may become the leader` : null;
}

async function healthyCluster({ connection, hosts }: Inventory): Promise<ClusterStatus> {
  const operator = new Operator({ ...connection, timeoutMs: STATUS_MS });
  const status = await operator
    .agents()
    .then(() => operator.status(STATUS_MS))
    .finally(() => operator.close());
  const names = (ids: readonly string[]) => ids.toSorted().join(', ');
  const [actual, listed] = [
    names(status.members.map(({ id }) => id)),
    names(hosts.map(({ master }) => master)),
  ];
  if (actual !== listed) refuse(`the cluster has the masters ${actual}, but the inventory lists ${listed}`);
  if (hosts.length < 3) refuse('a cluster needs three masters to survive a fault');
  if (!serves(status)) refuse('not all masters are healthy voters; see `tepui status`');
  return status;
}

async function checkHost(host: Host, pid: number, kinds: readonly FaultKind[]): Promise<void> {
  const script = [
    'for tool in setsid mktemp awk; do command -v $tool || { echo $tool is not installed >&2; exit 1; }; done',
    isMaster(pid),
    `kill -s 0 ${pid}`,
    ...(kinds.some(needsNftables) ? ['nft list tables'] : []),
  ];
  await runOn(host, script.join('\n')).catch((error: unknown) => refuse((error as Error).message));
}

function describePlan({ faults }: Plan, { hosts }: Inventory, { workloads }: Scenario): string[] {
  return [
    ...hosts.map(({ master, address, reach }) => `  ${master} at ${address}, through: ${reach}`),
    `Workloads: ${workloads.join(', ')}, under the path ${ROOT} and the role ${ROLE}`,
    `Faults, one at a time; each expires by itself ${GRACE_SECONDS} s after its planned end:`,
    ...faults.map(
      ({ number, kind, durationMs }) => `  ${number}. ${kind} for ${(durationMs / 1000).toFixed(1)} s`,
    ),
  ];
}

async function ask(): Promise<void> {
  if (!process.stdin.isTTY)
    refuse('nothing was done: there is no terminal to ask on; --yes accepts this plan');
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const closed = new Promise<string>((resolve) => lines.once('close', () => resolve('')));
  const answer = await Promise.race([lines.question('Inject these faults? [y/N] ').catch(() => ''), closed]);
  lines.close();
  if (!/^y(es)?$/i.test(answer.trim())) refuse('nothing was done: the plan was not accepted');
}
