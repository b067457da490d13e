import assert from 'node:assert/strict';
import { FULL_ACCESS } from '../../../../../lib/protocol/auth/index.js';
import { SeededRandom, between, type TepuiError } from '../../../../../lib/base/primitives/index.js';
import { planApply, type ApplyContext } from '../../../../../lib/platform/orchestrator/api/apply.js';
import type { PlacementGrant, Write } from '../../../../../lib/platform/orchestrator/engine/core.js';
import type { EncodedWrite } from '../../../../../lib/platform/orchestrator/engine/ports.js';
import { encodeRecord } from '../../../../../lib/platform/orchestrator/engine/records.js';
import {
  Mirror,
  type EngineAgent,
  type Changes,
  type TaskFacts,
  type TaskUsageSample,
} from '../../../../../lib/platform/orchestrator/engine/world.js';
import { serviceView } from '../../../../../lib/platform/orchestrator/services/view.js';
import { parseSpec, type ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import {
  add,
  fromMesos,
  parseResources,
  subtract,
  type Resources,
} from '../../../../../lib/base/resources/index.js';
import type { Delegated, api, mesos } from '../../../../../lib/protocol/wire/index.js';
import { VirtualTime } from '../../../../support/virtual-time.js';
import { ModelLeader } from './model-leader.js';

export interface ModelTask {
  facts: TaskFacts;
  /** The task's real state while its agent is unreachable, which the masters do not see. */
  hidden: TaskFacts | null;
  readonly info: Delegated<mesos.TaskInfo>;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly held: Resources;
  acknowledged: boolean;
}

/**
 * A model of the replicated state and the agents in virtual time, which the real orchestrator drives. A task with
 * `FAULT=crash` exits soon after its start, and one with `FAULT=sick` never passes its checks.
 */
export class ModelCluster {
  readonly time: VirtualTime = new VirtualTime();
  readonly random: SeededRandom;
  /** A mirror of the state that is always current, unlike the leader's. */
  readonly truth: Mirror = new Mirror();
  readonly records: Map<string, { readonly version: number; readonly value: Uint8Array }> = new Map();
  readonly tasks: Map<string, ModelTask> = new Map();
  readonly agents: Map<string, EngineAgent> = new Map();
  readonly secrets: Set<string> = new Set();
  readonly secretVersions: Map<string, number> = new Map();
  /** Called when an agent is asked to rewrite a task's files or to pull images. It returns the agent's answer. */
  rewrite: (call: api.RewriteCall) => TepuiError | 'busy' | void = () => {};
  /** Called after each change of the state. */
  observers: (() => void)[] = [];
  /** Called before the engine makes a launch. */
  onGrant: (service: string, grant: PlacementGrant) => void = () => {};
  /** Receives the engine's warnings. If it is unset, a warning fails the test. */
  onWarning?: (fields: object, message: string) => void;
  /** While it is set, the allocator refuses every request with this reason. */
  refusal: string | null = null;
  usage: Omit<TaskUsageSample, 'sinceMs'> = { cpus: 0, memMb: 0 };
  leader: ModelLeader;
  historyStart = 0;
  private revision = 0;

  constructor(seed: number, agents: number) {
    this.random = new SeededRandom(seed);
    this.leader = new ModelLeader(this);
    for (let i = 0; i < agents; i++) this.addAgent(`a${i}`);
  }

  addAgent(id: string, attributes: Readonly<Record<string, string>> = {}): void {
    const resources = parseResources('cpus:8;mem:8192;disk:1000;ports:[31000-31099]');
    const names = { id, hostname: `${id}.test`, ip: '192.0.2.1', region: '', zone: '' };
    this.setAgent({ ...names, attributes, resources, status: 'connected', mode: 'active' });
  }

  changeAgent(id: string, changes: Partial<EngineAgent>): void {
    this.setAgent({ ...this.agents.get(id)!, ...changes });
  }

  removeAgent(id: string): void {
    for (const task of this.live()) if (task.facts.agentId === id) this.end(task, 'TASK_GONE_BY_OPERATOR');
    this.agents.delete(id);
    this.publish({ agents: [[id, null]] });
  }

  /** Changes an agent's network state, without notifying the allocator. */
  setNetwork(id: string, network: NonNullable<EngineAgent['network']>): void {
    const agent = { ...this.agents.get(id)!, network };
    this.agents.set(id, agent);
    this.publish({ agents: [[id, agent]] }, false);
  }

  setReachable(agentId: string, reachable: boolean): void {
    this.changeAgent(agentId, { status: reachable ? 'connected' : 'unreachable' });
    for (const task of this.live().filter(({ facts }) => facts.agentId === agentId)) {
      const { hidden, facts } = task;
      task.hidden = null;
      this.update(
        task,
        reachable ? { ...hidden, killRequested: facts.killRequested } : { state: 'TASK_UNREACHABLE' },
      );
      if (!reachable) task.hidden = facts;
      else if (facts.killRequested) this.end(task, 'TASK_KILLED');
    }
  }

  /** Replaces the leader. The calls that the old leader's orchestrator has already sent still arrive. */
  failOver(): void {
    this.leader.die();
    this.leader = new ModelLeader(this);
  }

  /** Simulates the restore of a snapshot of this moment. */
  restore(): void {
    this.historyStart = ++this.revision;
    this.publish({ historyStart: this.historyStart });
    this.failOver();
  }

  setSecret(name: string): void {
    this.secrets.add(name);
    this.secretVersions.set(name, ++this.revision);
    this.publish({ secrets: [[name, this.revision]] });
  }

  /** Simulates a call of the API, by committing the writes that `writesOf` plans. */
  call(writesOf: (situation: ApplyContext) => readonly Write[]): void {
    const situation = {
      world: this.truth,
      agents: this.truth.agents(),
      access: FULL_ACCESS,
      nowMs: this.time.wallMs(),
      mastersBelow: () => null,
      hasSecret: (name: string) => this.secrets.has(name),
    };
    this.commit(writesOf(situation).map(({ key, value }) => ({ key, value: value && encodeRecord(value) })));
  }

  apply(...inputs: readonly ServiceInput[]): void {
    const application = {
      specs: inputs.map((one) => ({ spec: parseSpec(one) })),
      remove: [],
      prune: false,
      manager: '',
    };
    this.call((situation) => planApply(situation, application).flatMap(({ writes }) => writes));
  }

  service(name: string): Omit<api.ServiceStatus, 'spec_json'> {
    return serviceView(this.truth, name)!.status;
  }

  live(): ModelTask[] {
    return [...this.tasks.values()].filter(({ facts }) => !facts.terminal);
  }

  async until(reached: () => boolean, limitMs = 1_000_000): Promise<void> {
    await this.time.until(String(reached), reached, limitMs);
  }

  async healthy(name: string): Promise<void> {
    await this.until(() => this.service(name).state === 'healthy');
  }

  async run(ms: number): Promise<void> {
    let over = false;
    this.time.after(ms, () => (over = true));
    await this.until(() => over, ms + 1);
  }

  later(lowMs: number, highMs: number, action: () => void): void {
    this.time.after(between(this.random, lowMs, highMs), action);
  }

  commit(writes: readonly Omit<EncodedWrite, 'expectedVersion'>[]): void {
    const version = ++this.revision;
    for (const { key, value } of writes) {
      if (value === null) this.records.delete(key);
      else this.records.set(key, { version, value });
    }
    this.publish({ records: writes.map(({ key, value }) => [key, version, value]) });
  }

  free(agentId: string): Resources {
    const tasks = this.live().filter(({ facts }) => facts.agentId === agentId);
    return subtract(this.agents.get(agentId)!.resources, tasks.map(({ held }) => held).reduce(add, []));
  }

  launch(info: mesos.TaskInfo, role: string, held: Resources): void {
    const id = info.task_id.value;
    assert.ok(!this.tasks.has(id), `${id} is launched twice`);
    assert.notEqual(this.truth.claimOf(id), null, `${id} is launched without a record`);
    const nowMs = this.time.wallMs();
    const facts: TaskFacts = {
      id,
      agentId: info.agent_id.value,
      role,
      resources: fromMesos(info.resources),
      state: 'TASK_STAGING',
      terminal: false,
      launchedMs: nowMs,
      stateMs: nowMs,
      killRequested: false,
      healthy: null,
      checkPassed: null,
      checkStatus: null,
      address: null,
      exit: null,
      reason: null,
      message: '',
    };
    const env = Object.fromEntries(
      (info.command?.environment?.variables ?? []).map(({ name, value }) => [name, value]),
    );
    const task = { facts, hidden: null, info, env, held, acknowledged: false };
    this.tasks.set(id, task);
    this.update(task, {});
    if (env['FAULT'] === 'staging') return;
    this.later(5, 200, () => {
      this.update(task, { state: 'TASK_RUNNING' });
      if (env['FAULT'] === 'crash') this.later(5, 300, () => this.end(task, 'TASK_FAILED'));
      else if (env['FAULT'] !== 'sick')
        this.later(5, 500, () => this.update(task, { healthy: true, checkPassed: true }));
    });
  }

  kill(id: string): void {
    const task = this.tasks.get(id);
    if (task === undefined || task.facts.terminal) return;
    task.facts = { ...task.facts, killRequested: true };
    this.publish({ tasks: [[id, task.facts]] });
    this.later(5, 400, () => task.hidden === null && this.end(task, 'TASK_KILLED'));
  }

  end(task: ModelTask, state: mesos.TaskState): void {
    if (task.hidden === null) this.update(task, { state, terminal: true, message: 'It ended' });
    else this.later(500, 1000, () => this.end(task, state));
  }

  update(task: ModelTask, changes: Partial<TaskFacts>): void {
    if (task.facts.terminal) return;
    if (task.hidden !== null) task.hidden = { ...task.hidden, ...changes };
    else task.facts = { ...task.facts, ...changes, stateMs: this.time.wallMs() };
    this.publish({ tasks: [[task.facts.id, task.facts]] });
    if (task.facts.terminal) this.leader.ended(task);
  }

  private setAgent(agent: EngineAgent): void {
    this.agents.set(agent.id, agent);
    this.publish({ agents: [[agent.id, agent]] });
  }

  private publish(some: Partial<Changes>, concernsAllocator = true): void {
    const changes = { records: [], tasks: [], agents: [], ...some };
    this.truth.apply(changes);
    this.leader.changed(changes, concernsAllocator);
    for (const observer of this.observers) observer();
  }
}
