// The processor time that specs cost in each process.
import { addAccessRules } from '../../lib/agent/network/names/access-rules.js';
import { nftUpdateScript, type Ruleset } from '../../lib/agent/network/names/ruleset.js';
import { ShortNames } from '../../lib/agent/network/names/short-names.js';
import { clusterServices } from '../../lib/agent/network/names/view.js';
import { FULL_ACCESS } from '../../lib/protocol/auth/index.js';
import { describeService } from '../../lib/platform/discovery/describe.js';
import { planBalancer, renderConfig } from '../../lib/platform/discovery/balancer/index.js';
import type { Caller } from '../../lib/protocol/net/index.js';
import { parserThread } from '../../lib/base/offload/index.js';
import { serviceNames } from '../../lib/platform/orchestrator/index.js';
import type { api } from '../../lib/protocol/wire/index.js';
import { Events } from '../../test/sim/services/events.js';
import { Masters } from '../../test/sim/services/masters.js';
import { Time } from '../../test/sim/services/time.js';
import { RANGES, member } from '../../test/support/cluster-catalogue.js';
import type { Collection } from './collections.js';
import { filledSpec, targetSpecs } from './specs.js';

/** `parser` is the master's threads that validate specs, and `master` the rest of it. */
export const PROCESSES = ['parser', 'master', 'agent', 'balancer'] as const;

/** In milliseconds. */
export type Costs = Record<(typeof PROCESSES)[number], number>;

type Catalogue = readonly api.DiscoveredService[];

/** Later applies meet the stored specs of earlier ones, and each fits one commit. */
const APPLIES = 4;
/** Virtual time in which the orchestrator looks at each new spec. */
const SETTLE_MS = 1000;
const TASKS_PER_AGENT = 50;

/** It has every right, and each is checked. */
const CALLER: Caller = {
  peer: '',
  certificate: null,
  access: { ...FULL_ACCESS, allowsAll: () => false },
  metadata: () => null,
};

/** Rejects if the master refuses the specs. */
export async function measure(collection: Collection, specCount: number, itemCount: number): Promise<Costs> {
  const specs = Array.from({ length: specCount }, (_, i) => filledSpec(collection, itemCount, i));
  const { parser, master, catalogue } = await runMaster(targetSpecs(collection, itemCount), specs);
  const running = withInstances(catalogue);
  return {
    parser,
    master,
    agent: await leastMs(() => buildNetworkView(running)),
    balancer: await leastMs(() => renderConfig(planBalancer(running, { sharedPort: 80 }), '127.0.0.1', null)),
  };
}

/** The best of three, since one run may have to collect the master's garbage. */
async function leastMs(work: () => unknown): Promise<number> {
  return Math.min(await processorMs(work), await processorMs(work), await processorMs(work));
}

async function processorMs(work: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await work();
  return msSince(before);
}

function msSince(before: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

/** The simulator runs a master's code, with that of its threads, in this thread and without a disk. */
async function runMaster(
  targets: readonly object[],
  specs: readonly object[],
): Promise<{ parser: number; master: number; catalogue: Catalogue }> {
  const time = new Time(1, {});
  const result = { parser: 0, master: 0, catalogue: [] as Catalogue };
  const script = async (): Promise<void> => {
    const masters = new Masters(time, new Events((error) => time.fail(error)), 1);
    masters.elect();
    await time.sleep(SETTLE_MS);
    const { api: handlers, view } = masters.leader!;
    const apply = async (some: readonly object[], dry_run: boolean): Promise<void> => {
      const texts = some.map((one) => ({ json: JSON.stringify(one), keep_manager: false }));
      const flags = { dry_run, prune: false, strict: false, abandon_volumes: false };
      await handlers.apply({ specs: texts, remove: [], manager: '', ...flags }, CALLER);
      await time.sleep(SETTLE_MS);
    };
    await apply(targets, false);
    // `time.run` restores the method at its end.
    const parse = parserThread.map.bind(parserThread);
    parserThread.map = (client, task, inputs) => {
      const before = process.cpuUsage();
      const outputs = parse(client, task, inputs);
      result.parser += msSince(before);
      return outputs;
    };
    const totalMs = await processorMs(async () => {
      const length = Math.ceil(specs.length / APPLIES);
      for (let i = 0; i < specs.length; i += length) await apply(specs.slice(i, i + length), false);
      await apply(specs, true);
      const world = view.world();
      result.catalogue = serviceNames(world).flatMap((name) => describeService(world, name) ?? []);
    });
    result.master = totalMs - result.parser;
  };
  // The simulator would turn a refusal into a crash.
  let outcome: Promise<void> | undefined;
  await time.run(() => (outcome = script()).catch(() => {}));
  if (time.violation !== null) throw time.violation;
  await outcome;
  return result;
}

/** Gives each service one ready instance. The first of them are in the measured agent's subnet. */
function withInstances(catalogue: Catalogue): Catalogue {
  return catalogue.map((service, i) => {
    const address = `10.208.${1 + Math.floor(i / TASKS_PER_AGENT)}.${10 + (i % TASKS_PER_AGENT)}`;
    const ports = Object.fromEntries(service.ports.map(({ name }, n) => [name, 8000 + n]));
    return { ...service, instances: [member(service.name, address, { ports })] };
  });
}

function buildNetworkView(catalogue: Catalogue): { names: ShortNames; script: string } {
  const tasks = catalogue
    .slice(0, TASKS_PER_AGENT)
    .flatMap(({ name, role, instances }) =>
      instances.map(({ id, address }) => ({ name, role, id, address })),
    );
  const services = clusterServices(catalogue, tasks, RANGES);
  const ruleset: Ruleset = { sets: new Map(), chains: new Map() };
  addAccessRules(ruleset, services, tasks, { range: '10.208.0.0/16', subnetPrefix: 24 });
  return { names: new ShortNames(services), script: nftUpdateScript(null, ruleset, 'ip names') };
}
