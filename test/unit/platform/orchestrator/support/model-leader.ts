import assert from 'node:assert/strict';
import { TepuiError, type Timers } from '../../../../../lib/base/primitives/index.js';
import type { PlacementGrant } from '../../../../../lib/platform/orchestrator/engine/core.js';
import { Engine } from '../../../../../lib/platform/orchestrator/engine/engine.js';
import type { EncodedWrite, EnginePorts } from '../../../../../lib/platform/orchestrator/engine/ports.js';
import { takesTasks, type Changes } from '../../../../../lib/platform/orchestrator/engine/world.js';
import { stepJob } from '../../../../../lib/platform/orchestrator/jobs/core.js';
import { findStranded } from '../../../../../lib/platform/orchestrator/quota/stranded.js';
import { stepServiceOrVolume } from '../../../../../lib/platform/orchestrator/volumes/deployment.js';
import {
  add,
  contains,
  convert,
  createVolumes,
  destroyVolumes,
  formatResources,
  fromMesos,
  growVolume,
  reserve,
  subtract,
  unreserve,
  type ResourceConversion,
  type RequestAnswer,
  type ResourceRequest,
  type Resources,
  type Survey,
} from '../../../../../lib/base/resources/index.js';
import type { mesos } from '../../../../../lib/protocol/wire/index.js';
import type { ModelCluster, ModelTask } from './model-cluster.js';

interface Offered {
  readonly agentId: string;
  readonly role: string;
  readonly resources: Resources;
}

/** A model of the leading master for one term. It implements the engine's ports, with delays in both directions. */
export class ModelLeader {
  /** How often the core was stepped. */
  steps = 0;
  readonly engine: Engine;
  private readonly cluster: ModelCluster;
  private readonly timers: Timers;
  private readonly offers: Map<string, Offered> = new Map();
  /** The agents to report in the next survey, or null for all. */
  private unsurveyed: Set<string> | null = null;
  private waiting: readonly string[] = [];
  private unsent: Changes[] = [];
  private state: 'starting' | 'leading' | 'dead' = 'starting';
  private offerCount = 0;
  private cpuSeconds = 0;
  private sampledMs = 0;

  constructor(cluster: ModelCluster) {
    const { time } = cluster;
    const guarded = (callback: () => void) => (): void => void (this.state === 'dead' || callback());
    this.cluster = cluster;
    this.timers = {
      after: (ms, callback) => time.after(ms, guarded(callback)),
      soon: (callback) => time.soon(guarded(callback)),
    };
    this.engine = new Engine(this.ports(), {
      job: stepJob,
      service: (name, world, nowMs) => {
        this.steps++;
        const step = stepServiceOrVolume(name, world, nowMs);
        const wants = step.wants?.map((want) => ({
          ...want,
          grant: (grant: PlacementGrant) => {
            cluster.onGrant(name, grant);
            return want.grant(grant);
          },
        }));
        return { ...step, ...(wants && { wants }) };
      },
    });
    cluster.later(
      20,
      600,
      guarded(() => this.start()),
    );
  }

  die(): void {
    this.state = 'dead';
    this.offers.clear();
  }

  changed(changes: Changes, concernsAllocator = true): void {
    if (this.state !== 'leading') return;
    this.unsent.push(changes);
    if (!concernsAllocator) return this.deliver(() => {});
    for (const [id, agent] of changes.agents)
      if (agent?.status !== 'connected' || agent.mode !== 'active') this.rescind(id);
    const ended = changes.tasks.filter(([, task]) => task?.terminal === true);
    for (const [id] of changes.agents) this.unsurveyed?.add(id);
    for (const [, task] of changes.tasks) if (task !== null) this.unsurveyed?.add(task.agentId);
    if (changes.agents.length + ended.length > 0 && this.waiting.length > 0)
      this.deliver(() => this.engine.stirred());
    this.deliver(() => {});
  }

  ended({ facts: { id, state } }: ModelTask): void {
    if (this.state === 'leading') this.deliver(() => this.engine.updated({ task_id: { value: id }, state }));
  }

  /** Starts the engine with the current state. It omits acknowledged tasks, which gives the shortest history allowed. */
  private start(): void {
    const { records, tasks, agents, historyStart } = this.cluster;
    const known = [...tasks.values()].filter(({ acknowledged }) => !acknowledged);
    this.state = 'leading';
    this.engine.changed({
      records: [...records].map(([key, { version, value }]) => [key, version, value]),
      tasks: known.map(({ facts }) => [facts.id, facts]),
      agents: [...agents],
      secrets: [...this.cluster.secretVersions],
      historyStart,
    });
    this.engine.connected();
    for (const task of known) if (task.facts.terminal) this.ended(task);
  }

  private ports(): EnginePorts {
    const { cluster } = this;
    const fail = (fields: object, message: string): never =>
      assert.fail(`${message}: ${JSON.stringify(fields)}`);
    const failSoon = (fields: object, message: string): void =>
      cluster.time.soon(() => fail(fields, message));
    return {
      findStranded,
      clock: cluster.time,
      timers: this.timers,
      random: cluster.random,
      logger: {
        info: () => {},
        warn: (fields, message) => (cluster.onWarning ?? failSoon)(fields, message),
        error: failSoon,
      },
      write: (writes) => this.remote(() => this.write(writes)),
      accept: (ids, operations) => this.remote(() => this.accept(ids, operations)),
      decline: (ids) => this.remote(() => this.decline(ids)),
      kill: (id) => this.remote(() => cluster.kill(id)),
      acknowledge: ({ task_id }) =>
        this.remote(() => void (cluster.tasks.get(task_id.value)!.acknowledged = true)),
      survey: (waiting) => new Promise((resolve) => this.deliver(() => resolve(this.survey(waiting)))),
      obtain: (waiting, requests) =>
        new Promise((resolve) =>
          this.deliver(() => {
            this.waiting = waiting;
            resolve(requests.map((request) => this.obtain(request)));
          }),
        ),
      rewrite: async (_, call) => {
        let busy = false;
        await this.remote(() => {
          const answer = cluster.rewrite(call);
          if (answer !== 'busy') return answer;
          busy = true;
        });
        return { busy };
      },
      containers: async (agentId) => this.containers(agentId),
    };
  }

  /** Runs a call on the master after a delay. Calls arrive in order, as on one stream. */
  private remote(action: () => TepuiError | void): Promise<void> {
    return new Promise((resolve, reject) =>
      this.cluster.time.after(8, () => {
        const error = action();
        this.deliver(() => (error instanceof TepuiError ? reject(error) : resolve()));
      }),
    );
  }

  private deliver(then: () => void): void {
    this.timers.after(4, () => {
      const all = this.unsent.splice(0);
      this.engine.changed({
        records: all.flatMap(({ records }) => records),
        tasks: all.flatMap(({ tasks }) => tasks),
        agents: all.flatMap(({ agents }) => agents),
        secrets: all.flatMap(({ secrets = [] }) => secrets),
      });
      then();
    });
  }

  private write(writes: readonly EncodedWrite[]): TepuiError | void {
    if (this.state === 'dead') return new TepuiError('NOT_LEADER', 'another term');
    if (
      writes.some(
        ({ key, expectedVersion }) => (this.cluster.records.get(key)?.version ?? 0) !== expectedVersion,
      )
    )
      return new TepuiError('BAD_VERSION', 'it has changed');
    this.cluster.commit(writes);
  }

  private accept(ids: readonly string[], operations: readonly mesos.OfferOperation[]): TepuiError | void {
    const { cluster } = this;
    const offers = ids.flatMap((id) => this.offers.get(id) ?? []);
    if (offers.length < ids.length) return new TepuiError('INVALID_OFFER', 'it is void');
    const offer = offers[0]!;
    let left = offers.map(({ resources }) => resources).reduce(add);
    const use = (resources: Resources): void => {
      assert.ok(
        contains(left, resources),
        `${formatResources(resources)} is not in ${formatResources(left)}`,
      );
      left = subtract(left, resources);
    };
    for (const operation of operations) {
      const conversion = conversionOf(operation);
      if (conversion !== null) {
        use(conversion.consumed);
        left = convert(left, { ...conversion, consumed: [] });
        cluster.changeAgent(offer.agentId, {
          resources: convert(cluster.agents.get(offer.agentId)!.resources, conversion),
        });
      }
      const { launch, launch_group: group } = operation;
      for (const [i, info] of (launch?.task_infos ?? group?.task_group.tasks ?? []).entries()) {
        const held = fromMesos([
          ...(info.resources ?? []),
          ...(i === 0 ? (group?.executor.resources ?? []) : []),
        ]);
        use(held);
        cluster.launch(info, offer.role, held);
      }
    }
    this.decline(ids);
  }

  private decline(ids: readonly string[]): void {
    for (const id of ids) this.offers.delete(id);
  }

  private rescind(agentId: string): void {
    for (const [id, offer] of this.offers) if (offer.agentId === agentId) this.offers.delete(id);
  }

  /** Returns the allocator's survey of a cluster with no quota, no other framework, and equal roles. */
  private survey(waiting: readonly string[]): Survey {
    const { cluster } = this;
    const ids = [...(this.unsurveyed ?? cluster.agents.keys())];
    this.unsurveyed = new Set();
    this.waiting = waiting;
    const share = (name: string) => ({ path: [{ name, rank: 0, weight: 1 }], allowances: new Map() });
    return {
      agents: ids.map((id) => [
        id,
        cluster.agents.has(id) ? { unused: cluster.free(id), withheld: null } : null,
      ]),
      complete: true,
      total: new Map([['cpus', 8000 * cluster.agents.size]]),
      roles: new Map(waiting.map((role) => [role, share(role)])),
    };
  }

  private obtain({ role, parts }: ResourceRequest): RequestAnswer {
    const isFree = ({ agentId, resources }: ResourceRequest['parts'][number]): boolean => {
      const offered = [...this.offers.values()].filter((offer) => offer.agentId === agentId);
      const wanted = offered.reduce((sum, offer) => add(sum, offer.resources), resources);
      return (
        takesTasks(this.cluster.agents.get(agentId) ?? null) && contains(this.cluster.free(agentId), wanted)
      );
    };
    const reason = parts.every(isFree) ? this.cluster.refusal : 'the agent has changed';
    if (reason !== null) {
      this.timers.after(250, () => this.engine.stirred());
      return { kind: 'refused', reason };
    }
    const offerIds = parts.map((part) => {
      const id = `offer-${++this.offerCount}`;
      this.offers.set(id, { ...part, role });
      return id;
    });
    return { kind: 'granted', offerIds };
  }

  /** Returns the statistics of an agent's containers. `usage` is the whole service's, and is shared evenly by its tasks. */
  private containers(agentId: string): Awaited<ReturnType<EnginePorts['containers']>> {
    const { usage, time } = this.cluster;
    const tasks = this.cluster.live();
    this.cpuSeconds += ((usage.cpus / tasks.length) * (time.monotonicMs() - this.sampledMs)) / 1000;
    this.sampledMs = time.monotonicMs();
    return tasks
      .filter(({ facts }) => facts.agentId === agentId)
      .map(({ facts }) => ({
        container_id: { value: facts.id },
        executor_id: { value: facts.id },
        resource_statistics: {
          timestamp: this.sampledMs / 1000,
          cpus_user_time_secs: this.cpuSeconds,
          mem_rss_bytes: String(Math.round((usage.memMb / tasks.length) * 2 ** 20)),
        },
      }));
  }
}

function conversionOf(operation: mesos.OfferOperation): ResourceConversion | null {
  if (operation.reserve) return reserve(operation.reserve.resources);
  if (operation.unreserve) return unreserve(operation.unreserve.resources);
  if (operation.create) return createVolumes(operation.create.volumes);
  if (operation.grow_volume) return growVolume(operation.grow_volume.volume, operation.grow_volume.addition);
  return operation.destroy ? destroyVolumes(operation.destroy.volumes) : null;
}
