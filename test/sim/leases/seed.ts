// One seed: random faults under the invariants, and then single faults under the promises of liveness.
import { between, chance, pick } from '../../../lib/base/primitives/random.js';
import { Violation, type Rule } from './checks.js';
import { Cluster } from './cluster.js';
import { FAULTS } from './faults.js';
import type { Host } from './host.js';

const STORM_FAULTS = 30;
const AMBUSH_MS = 40_000;
const LONGEST_FAULT_MS = 90_000;
const SEAL_MS = 4000;
const SHORT_FREEZE_MS = 5000;
const SETTLE_MS = 60_000;
/** The aim of 30 s leaves the rest to the application's start. */
const RESUME_MS = 25_000;

const HARMLESS = {
  primary: [
    'quorum',
    'paused leader',
    'deposed leader',
    'restore',
    'cut from the masters',
    'cut from other hosts',
    'agent',
    'guard',
    'clock step',
    'other copies',
  ],
  copy: ['power', 'isolation', 'freeze', 'agent', 'full disk'],
};

export interface SeedResult {
  readonly violation?: { readonly rule: Rule; readonly message: string };
  readonly counts: ReadonlyMap<string, number>;
  readonly trace: readonly string[];
}

export function simulateSeed(seed: number): SeedResult {
  const cluster = new Cluster(seed);
  const result = { counts: cluster.checks.counts, trace: cluster.world.trace };
  try {
    cluster.start();
    storm(cluster);
    cluster.masters.leader.change({ maxLossMs: cluster.maxLossMs });
    harmlessFault(cluster, 'primary');
    harmlessFault(cluster, 'copy');
    ambushShutdown(cluster);
    rebootWriter(cluster);
    loseWriter(cluster);
    ambushFrozenClock(cluster);
    returnWithoutWriter(cluster);
    return result;
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    cluster.world.note(error.message);
    return { ...result, violation: error };
  }
}

function inject(cluster: Cluster, fault: string, host: Host, forMs: number): void {
  const { world } = cluster;
  world.note(`${fault} (${host.name}) begins`);
  const end = FAULTS[fault]!(cluster, host);
  world.after(forMs, () => {
    world.note(`${fault} (${host.name}) ends`);
    end();
  });
}

function someCopy(cluster: Cluster): Host {
  return cluster.host(pick(cluster.world.random, cluster.masters.state.copies));
}

/** Each seed draws from a few kinds of fault, so that rare combinations of them come up often. */
function storm(cluster: Cluster): void {
  const { random } = cluster.world;
  const kinds = ['isolation', 'isolation', ...Object.keys(FAULTS).filter(() => chance(random, 0.2))];
  let calmFromMs = 0;
  cluster.masters.onFailover = () => {
    if (cluster.world.nowMs < calmFromMs) return;
    calmFromMs = cluster.world.nowMs + AMBUSH_MS;
    if (chance(random, 0.8)) ambushFailover(cluster);
  };
  for (let i = 0; i < STORM_FAULTS; i++) {
    cluster.run(between(random, 0, pick(random, [3000, 30_000, 100_000])));
    const host = chance(random, 0.6) ? cluster.primary : someCopy(cluster);
    inject(cluster, pick(random, kinds), host, between(random, 0, pick(random, [20_000, LONGEST_FAULT_MS])));
  }
  cluster.masters.onFailover = () => {};
  cluster.run(LONGEST_FAULT_MS + SETTLE_MS);
}

/** The writer comes back in the middle of its failover, which random faults would rarely hit. */
function ambushFailover(cluster: Cluster): void {
  const { world, primary } = cluster;
  const { random } = world;
  const soon = (action: () => void): void =>
    world.after(between(random, 0, 2 * cluster.masters.commitDelayMs), action);
  inject(cluster, 'slow commits', primary, AMBUSH_MS);
  inject(cluster, 'late plans', primary, AMBUSH_MS);
  const partition = pick(random, ['cut from the masters', 'cut from other hosts']);
  soon(() => {
    world.note('all cuts end');
    world.severed.clear();
    inject(cluster, partition, primary, AMBUSH_MS);
    const fault = pick(random, ['agent', 'quorum', 'copy begins again', 'clock step']);
    soon(() => {
      for (const name of cluster.masters.state.copies) inject(cluster, fault, cluster.host(name), 500);
    });
  });
}

function settle(cluster: Cluster): void {
  cluster.run(SETTLE_MS);
  if (!cluster.primary.isWriting)
    throw new Violation('resumes', 'nobody writes although all faults are over');
}

function harmlessFault(cluster: Cluster, victim: keyof typeof HARMLESS): void {
  settle(cluster);
  const { primary, world } = cluster;
  const fault = pick(world.random, HARMLESS[victim]);
  inject(cluster, fault, victim === 'primary' ? primary : someCopy(cluster), LONGEST_FAULT_MS);
  cluster.run(LONGEST_FAULT_MS + SETTLE_MS, () => {
    if (!primary.isWriting)
      throw new Violation('keeps-writing', `the fault '${fault}' alone stopped the writer`);
  });
}

function loseWriter(cluster: Cluster): void {
  const { primary, world } = cluster;
  inject(cluster, pick(world.random, ['power', 'isolation', 'freeze']), primary, RESUME_MS);
  if (chance(world.random, 0.5)) inject(cluster, 'quorum', primary, 2000);
  cluster.run(RESUME_MS);
  if (cluster.primary === primary || !cluster.primary.isWriting)
    throw new Violation('resumes', `nobody writes ${RESUME_MS} ms after the loss of ${primary.name}`);
  settle(cluster);
}

/** A shutdown that only the copies hear of goes wrong, in ways that random faults would rarely hit. */
function ambushShutdown(cluster: Cluster): void {
  const { primary, world, masters } = cluster;
  const plot = pick(world.random, ['power cut', 'second shutdown', 'late acknowledgement']);
  world.note(`${primary.name} shuts down: ${plot}`);
  inject(cluster, 'cut from the masters', primary, AMBUSH_MS);
  if (plot === 'second shutdown') {
    primary.shutDown(0);
    cluster.run(SEAL_MS);
    primary.powerOff();
    primary.boot();
    cluster.run(SEAL_MS);
  } else if (plot === 'late acknowledgement') {
    world.backlogsMs.set(primary.name, SEAL_MS);
    cluster.run(SEAL_MS);
    for (const name of masters.state.copies) inject(cluster, 'full disk', cluster.host(name), AMBUSH_MS);
  }
  primary.shutDown(plot === 'late acknowledgement' ? 0 : AMBUSH_MS);
  cluster.run(2 * SEAL_MS);
  world.backlogsMs.clear();
  inject(cluster, 'power', primary, AMBUSH_MS);
  settle(cluster);
}

/** The next failover shows whether anything is left of the shutdown. */
function rebootWriter(cluster: Cluster): void {
  const { primary, world } = cluster;
  world.note(`${primary.name} reboots`);
  primary.shutDown(between(world.random, 0, 2 * SEAL_MS));
  cluster.run(SEAL_MS);
  inject(cluster, 'power', primary, 1000);
  settle(cluster);
}

/**
 * Only the leader renews the lease. The writer's clock stops in freezes that are too short for a failover, so the writer
 * underestimates the age of its copies. It then writes for a while, and dies.
 */
function ambushFrozenClock(cluster: Cluster): void {
  const { primary, world, maxLossMs } = cluster;
  if (!chance(world.random, 0.2)) return;
  const endPartition = FAULTS['cut from other hosts']!(cluster, primary);
  for (let frozenMs = 0; frozenMs < maxLossMs; frozenMs += SHORT_FREEZE_MS) {
    inject(cluster, 'freeze', primary, SHORT_FREEZE_MS);
    cluster.run(SHORT_FREEZE_MS + between(world.random, 200, 2000));
  }
  cluster.run(between(world.random, 0, AMBUSH_MS));
  inject(cluster, 'power', primary, AMBUSH_MS);
  endPartition();
  cluster.run(AMBUSH_MS);
  settle(cluster);
}

/** All hosts shut down for longer than `maxLoss`, and the writer's stays off. */
function returnWithoutWriter(cluster: Cluster): void {
  const { primary, hosts, maxLossMs } = cluster;
  for (const host of hosts) host.shutDown(1000);
  cluster.run(SEAL_MS);
  primary.powerOff();
  for (const host of hosts) if (host !== primary) inject(cluster, 'power', host, maxLossMs);
  inject(cluster, 'quorum', primary, maxLossMs);
  cluster.run(maxLossMs + RESUME_MS);
  if (!cluster.primary.isWriting) throw new Violation('resumes', 'no sealed copy has taken over');
}
