// Tags: slow
import assert from 'node:assert/strict';
import { between, chance, pick } from '../../../../../lib/base/primitives/index.js';
import {
  deleteWrites,
  promoteWrites,
  restartWrites,
  scaleWrites,
} from '../../../../../lib/platform/orchestrator/api/changes.js';
import { shareOf } from '../../../../../lib/platform/orchestrator/services/rollout.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

/** `SEEDS=FIRST-LAST` replays or widens the search. */
const [FIRST = 1, LAST = FIRST] = (process.env['SEEDS'] ?? '1-3').split('-').map(Number);
const AGENTS = 4;
const DRAIN_MS = 700;
const name = 'web';

const KINDS = ['rolling', 'canary', 'blue-green', 'per-agent', 'stateful'] as const;
type Kind = (typeof KINDS)[number];

interface Scenario {
  readonly kind: Kind;
  readonly cluster: ModelCluster;
  readonly count: number;
  readonly update: { readonly minHealthy: number; readonly maxSurge: number };
  spec(env: Readonly<Record<string, string>>): ServiceInput;
}

function scenarioOf(kind: Kind, seed: number): Scenario {
  const cluster = new ModelCluster(seed, AGENTS);
  const { random } = cluster;
  const count = kind === 'per-agent' ? AGENTS : between(random, 1, kind === 'stateful' ? 4 : 10);
  const inPlace = kind === 'per-agent' || kind === 'stateful';
  const update = {
    strategy: inPlace ? pick(random, ['rolling', 'canary'] as const) : kind,
    minHealthy: pick(random, [0, 0.5, 0.8, 1]),
    maxSurge: pick(random, [0, 0.25, 1]),
    autoPromote: chance(random, 0.5),
    deadline: 20,
  };
  const common: ServiceInput = {
    name,
    command: 'serve',
    ports: ['http'],
    health: '/',
    instances: kind === 'per-agent' ? kind : count,
    update,
    drainDelay: DRAIN_MS / 1000,
    restart: { maxDelay: 4 },
    unreachable: { replaceAfter: 3, forgetAfter: 5 },
    sidecars: chance(random, 0.25) ? [{ name: 'logs', command: 'ship' }] : [],
    ...(kind === 'stateful' && {
      volumes: [{ path: 'data', size: 10 }],
      startOrder: pick(random, ['ordered', 'parallel'] as const),
    }),
  };
  return { kind, cluster, count, update, spec: (env) => ({ ...common, env, mem: pick(random, [64, 128]) }) };
}

/** Kills the leader again and again, and promotes whatever waits for it. Returns the end of that. */
function harass({ cluster }: Scenario): () => void {
  let over = false;
  const repeat = (lowMs: number, highMs: number, action: () => void): void =>
    cluster.later(lowMs, highMs, () => {
      if (over) return;
      action();
      repeat(lowMs, highMs, action);
    });
  repeat(10, 2500, () => cluster.failOver());
  repeat(100, 1000, () => {
    if (
      cluster.truth.record(`service/${name}`) !== null &&
      cluster.service(name).deployment?.state === 'awaiting-promotion'
    )
      cluster.call((situation) => promoteWrites(situation, { name }));
  });
  return () => (over = true);
}

/** No ordinal, and no agent of a per-agent service, has two instances, and an ordinal never changes its place. */
function watchIdentity({ kind, cluster }: Scenario): void {
  const places = new Map<string | undefined, string>();
  cluster.observers.push(() => {
    if (kind !== 'stateful' && kind !== 'per-agent') return;
    const mains = cluster.live().filter(({ info }) => info.name === name);
    const seats = mains.map(({ env, facts }) => env['TEPUI_ORDINAL'] ?? facts.agentId);
    assert.equal(new Set(seats).size, seats.length, `an instance runs twice: ${seats.join()}`);
    for (const { env, facts } of kind === 'stateful' ? mains : []) {
      assert.equal(places.get(env['TEPUI_ORDINAL']) ?? facts.agentId, facts.agentId);
      places.set(env['TEPUI_ORDINAL'], facts.agentId);
    }
  });
}

function watchAvailability({ kind, cluster, count, update }: Scenario): void {
  const minimum = shareOf(update.minHealthy, count);
  const floor =
    { stateful: count - 1, 'per-agent': Math.min(minimum, count - 1), 'blue-green': count }[kind as string] ??
    minimum;
  const ceiling = kind === 'blue-green' ? 2 * count : count + Math.max(1, shareOf(update.maxSurge, count));
  const readyAtMs = new Map<string, number>();
  let wasReady: readonly string[] = [];
  const killed = new Set<string>();
  cluster.observers.push(() => {
    const nowMs = cluster.time.wallMs();
    const ready = cluster.service(name).instances.filter((one) => one.ready);
    assert.ok(ready.length >= floor, `${ready.length} instances are ready; the minimum is ${floor}`);
    if (kind === 'blue-green')
      assert.equal(new Set(ready.map(({ current }) => current)).size, 1, 'both colours get traffic');
    const mains = cluster.live().filter(({ info }) => info.name === name);
    assert.ok(mains.length <= ceiling, `${mains.length} instances run; the maximum is ${ceiling}`);
    for (const id of wasReady) readyAtMs.set(id, nowMs);
    wasReady = ready.map(({ task_ids }) => task_ids[0]!);
    for (const { facts } of mains.filter((one) => one.facts.killRequested && !killed.has(one.facts.id))) {
      killed.add(facts.id);
      // The delay counts from the decision, which takes 8 ms to be committed here.
      assert.ok(
        nowMs - (readyAtMs.get(facts.id) ?? -Infinity) >= DRAIN_MS - 8,
        `${facts.id} is killed while it gets traffic`,
      );
    }
  });
}

function runningVersions({ cluster }: Scenario): (string | undefined)[] {
  return cluster.live().flatMap(({ info, env }) => (info.name === name ? [env['V']] : []));
}

async function deploy(scenario: Scenario, env: Readonly<Record<string, string>>): Promise<void> {
  scenario.cluster.apply(scenario.spec(env));
  await scenario.cluster.healthy(name);
}

async function assertRemovable({ cluster }: Scenario): Promise<void> {
  cluster.call((situation) => deleteWrites(situation, { name, delete_volumes: true }));
  await cluster.until(() => cluster.records.size + cluster.live().length === 0);
  assert.deepEqual(
    cluster.truth.agents().flatMap(({ resources }) => resources.filter(({ traits }) => traits !== null)),
    [],
  );
}

function disturb(scenario: Scenario, turn: number): void {
  const { cluster, kind } = scenario;
  const { random } = cluster;
  const agent = pick(random, cluster.truth.agents());
  const tasks = cluster.live();
  pick(random, [
    () => tasks.length > 0 && cluster.end(pick(random, tasks), 'TASK_FAILED'),
    () => tasks.length > 0 && cluster.kill(pick(random, tasks).facts.id),
    () => cluster.setReachable(agent.id, agent.status === 'unreachable'),
    () => cluster.changeAgent(agent.id, { mode: agent.mode === 'active' ? 'draining' : 'active' }),
    () => cluster.apply(scenario.spec({ V: `t${turn}`, FAULT: pick(random, ['', '', 'crash', 'sick']) })),
    () => cluster.call((situation) => restartWrites(situation, { name })),
    () =>
      kind !== 'per-agent' &&
      cluster.call((situation) => scaleWrites(situation, { name, instances: between(random, 0, 5) })),
  ])();
}

function forEachSeed(test: (kind: Kind, seed: number) => Promise<void>, kind: Kind): () => Promise<void> {
  return async () => {
    for (let seed = FIRST; seed <= LAST; seed++) {
      await test(kind, seed).catch((cause: unknown) => {
        throw new Error(`with SEEDS=${seed}: ${String(cause)}`, { cause });
      });
    }
  };
}

async function updatesSafely(kind: Kind, seed: number): Promise<void> {
  const scenario = scenarioOf(kind, seed);
  const { cluster, count } = scenario;
  const calm = harass(scenario);
  watchIdentity(scenario);
  await deploy(scenario, { V: 'one' });
  watchAvailability(scenario);
  await deploy(scenario, { V: 'two' });
  assert.deepEqual(runningVersions(scenario), Array(count).fill('two'));
  await deploy(scenario, { V: 'bad', FAULT: pick(cluster.random, ['crash', 'sick']) });
  assert.equal(cluster.service(name).deployment?.rollback_of, 3);
  assert.deepEqual(runningVersions(scenario), Array(count).fill('two'));
  cluster.observers = [];
  await assertRemovable(scenario);
  calm();
}

async function converges(kind: Kind, seed: number): Promise<void> {
  const scenario = scenarioOf(kind, seed);
  const { cluster, count } = scenario;
  const calm = harass(scenario);
  watchIdentity(scenario);
  cluster.apply(scenario.spec({ V: 'one' }));
  for (let turn = 0; turn < 20; turn++) {
    await cluster.run(between(cluster.random, 1, 3000));
    disturb(scenario, turn);
  }
  for (const { id, status } of cluster.truth.agents()) {
    if (status === 'unreachable') cluster.setReachable(id, true);
    cluster.changeAgent(id, { mode: 'active' });
  }
  await deploy(scenario, { V: 'last' });
  calm();
  await cluster.run(10_000);
  assert.deepEqual(runningVersions(scenario), Array(count).fill('last'));
  await cluster.until(() => cluster.time.timerCount === 0);
  cluster.observers = [];
  await assertRemovable(scenario);
}

describe('the core of services while leaders fail over', () => {
  for (const kind of KINDS) {
    it(
      `a ${kind} service keeps its healthy minimum, drains before it kills, and rolls a bad version back`,
      forEachSeed(updatesSafely, kind),
    );
    it(
      `a ${kind} service reaches its spec after crashes, partitions, drains and changes, and then rests`,
      forEachSeed(converges, kind),
    );
  }
});
