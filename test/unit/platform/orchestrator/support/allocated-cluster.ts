import { PREVIOUS_RELEASE } from '../../../../../lib/base/primitives/index.js';
import assert from 'node:assert/strict';
import { FULL_ACCESS, type Access } from '../../../../../lib/protocol/auth/index.js';
import {
  SeededRandom,
  between,
  type AgentId,
  type TaskId,
} from '../../../../../lib/base/primitives/index.js';
import { CoordinationService } from '../../../../../lib/cluster/coordination/index.js';
import { quotaOf } from '../../../../../lib/cluster/master/index.js';
import { planApply } from '../../../../../lib/platform/orchestrator/api/apply.js';
import type { WaitingRecord } from '../../../../../lib/platform/orchestrator/engine/core.js';
import {
  NAMESPACE,
  encodeRecord,
  splitOwner,
  type OwnerKind,
} from '../../../../../lib/platform/orchestrator/engine/records.js';
import type { Mirror, TaskFacts } from '../../../../../lib/platform/orchestrator/engine/world.js';
import type { Spawned } from '../../../../../lib/platform/orchestrator/host/thread.js';
import {
  OrchestratorHost,
  OrchestratorView,
  isMovedByOrchestrator,
  ownerOf,
} from '../../../../../lib/platform/orchestrator/index.js';
import { runOrchestrator } from '../../../../../lib/platform/orchestrator/worker/run.js';
import { parseSpec } from '../../../../../lib/workloads/spec/index.js';
import {
  ORCHESTRATOR_ID,
  TASK_STATE,
  encodeCommand,
  type StateEvent,
  type TaskStateCode,
} from '../../../../../lib/consensus/state/index.js';
import {
  mesosCodecs,
  rewriteCall,
  withStatusDetails,
  type api,
} from '../../../../../lib/protocol/wire/index.js';
import { addAgent } from '../../../cluster/master/allocator/teams.js';
import { World } from '../../../cluster/master/world.js';
import { quiet } from '../../../../support/quiet.js';

interface Launched {
  /** The name of the task's service or job. */
  readonly name: string;
  readonly agentId: string;
}

/** The orchestrator on a real master with its allocator, in virtual time. The seed decides how long its messages take. */
export class AllocatedCluster {
  readonly world: World;
  readonly launches: Launched[] = [];
  /** Decides how a task ends soon after its start. If it returns null, the task keeps running. */
  fate: (task: Launched) => 'FAILED' | 'FINISHED' | null = () => null;
  /** Decides how long a task lasts until its `fate`, from its launch or, in a gang, from its release at the barrier. */
  lastsMs: (task: Launched) => number = () => 50;
  /** For each task of a gang that waits at the start barrier, the function that starts it. */
  private readonly held: Map<string, () => void> = new Map();
  private readonly view: OrchestratorView;
  private readonly random: SeededRandom;
  private readonly sequences: Map<string, number> = new Map();

  /** `agents` has each agent's resources, by the agent's id. */
  constructor(agents: Readonly<Record<string, string>>, seed = 1) {
    this.world = new World({ seed, isMovedByFramework: isMovedByOrchestrator });
    this.random = new SeededRandom(seed);
    for (const [id, resources] of Object.entries(agents)) this.addAgent(id, resources);
    const { group } = this.world;
    const [replica, master] = [group.member(1), this.world.master(1)];
    this.view = new OrchestratorView(replica, group.time);
    this.view.start();
    new OrchestratorHost({
      replica,
      scheduler: master.scheduler,
      requests: master.requests,
      sessions: new CoordinationService(replica, this.random),
      relay: {
        call: ({ rewrite }: api.AgentRequest, done: (answer: Uint8Array) => void) => {
          assert.ok(rewrite, 'nothing here measures usage');
          const { task_id: id } = rewriteCall.decode(rewrite);
          this.held.get(id)?.();
          this.held.delete(id);
          done(new Uint8Array(0));
        },
      } as never,
      timers: group.time,
      logger: { ...quiet, error: (fields, message) => assert.fail(`${message}: ${JSON.stringify(fields)}`) },
      spawn: (onFailure) => this.spawn(onFailure),
    }).start();
    replica.listen({ applied: (events) => events.forEach((event) => this.play(event)) });
  }

  get mirror(): Mirror {
    return this.view.world() as Mirror;
  }

  addAgent(
    id: string,
    resources: string,
    attributes: Readonly<Record<string, string>> = {},
    protocol: number = PREVIOUS_RELEASE.agentProtocol,
  ): void {
    const texts = Object.entries(attributes).map(([name, value]) => ({
      name,
      type: 'TEXT' as const,
      text: { value },
    }));
    addAgent(this.world, id, resources, { attributes: texts }, protocol);
  }

  /** Applies the specs in one commit. The `command` of each defaults to `work`. */
  apply(...inputs: readonly object[]): void {
    this.applyAs(FULL_ACCESS, ...inputs);
  }

  applyAs(access: Access, ...inputs: readonly object[]): void {
    const { mirror } = this;
    const situation = {
      world: mirror,
      agents: mirror.agents(),
      access,
      nowMs: this.world.group.time.wallMs(),
      mastersBelow: () => null,
      hasSecret: () => false,
      quotaLimit: (role: string, name: string) => quotaOf(this.world.stateMachine, role)?.limits.get(name),
    };
    const specs = inputs.map((one) => ({ spec: parseSpec({ command: 'work', ...one }) }));
    const planned = planApply(situation, { specs, remove: [], prune: false, manager: '' });
    const writes = planned
      .flatMap((one) => one.writes)
      .map(({ key, value }) => ({
        namespace: NAMESPACE,
        key,
        expectedVersion: mirror.record(key)?.version ?? 0,
        value: value && encodeRecord(value),
      }));
    assert.ok(this.world.commit({ kind: 'records-write', term: 0, writes }).ok);
  }

  live(name: string): TaskFacts[] {
    return this.mirror.tasks().filter(({ id, terminal }) => !terminal && this.nameOf(id) === name);
  }

  /** Returns the agents of a workload's live tasks, sorted. */
  agentsOf(name: string): string[] {
    return this.live(name)
      .map(({ agentId }) => agentId)
      .sort();
  }

  /** Returns the agents of all of a workload's tasks so far, in the order of their launch. */
  triesOf(name: string): string[] {
    return this.launches.filter((one) => one.name === name).map(({ agentId }) => agentId);
  }

  reasons(name: string, kind: OwnerKind = 'service'): string[] {
    const record = this.mirror.record<WaitingRecord>(`${ownerOf(kind, name)}#waiting`);
    return record?.value.reasons.map(({ reason }) => reason) ?? [];
  }

  async until(reached: () => boolean, limitMs = 10_000): Promise<void> {
    await this.world.group.time.until(String(reached), reached, limitMs);
  }

  async run(ms: number): Promise<void> {
    let over = false;
    this.world.group.time.after(ms, () => (over = true));
    await this.until(() => over, ms + 1);
  }

  private nameOf(taskId: string): string {
    const key = this.mirror.claimOf(taskId)?.key.split('#')[0];
    return key === undefined ? '' : splitOwner(key as `job/${string}`).name;
  }

  /** Plays the agents, by answering launches and kills with status updates. */
  private play(event: StateEvent): void {
    if (event.kind !== 'task-launched' && event.kind !== 'kill-requested') return;
    if (event.frameworkId !== ORCHESTRATOR_ID) return;
    const { taskId } = event;
    const { time } = this.world.group;
    const { agentId } = this.world.stateMachine.tasks.get(ORCHESTRATOR_ID, taskId)!;
    const report = (afterMs: number, state: TaskStateCode): void =>
      void time.after(afterMs, () => this.report(agentId, taskId, state));
    if (event.kind === 'kill-requested') return report(100, TASK_STATE.KILLED);
    time.soon(() => {
      const task = { name: this.nameOf(taskId), agentId };
      const fate = this.fate(task);
      this.launches.push(task);
      const start = (): void => {
        if (fate !== 'FAILED') report(20, TASK_STATE.RUNNING);
        if (fate !== null) report(this.lastsMs(task), TASK_STATE[fate]);
      };
      if (this.mirror.claimOf(taskId)?.value.gang === undefined) return start();
      this.held.set(taskId, start);
      const status = mesosCodecs.taskStatus.encode(
        withStatusDetails(
          ORCHESTRATOR_ID,
          { task_id: { value: taskId }, state: 'TASK_STARTING' },
          { unkept_volumes: [], prepared: { sequence: 1 } },
        ),
      );
      time.after(10, () => this.report(agentId, taskId, TASK_STATE.STARTING, status));
    });
  }

  private report(
    agentId: AgentId,
    taskId: TaskId,
    state: TaskStateCode,
    status: Uint8Array = new Uint8Array(0),
  ): void {
    const { world } = this;
    const sequence = (this.sequences.get(taskId) ?? 0) + 1;
    this.sequences.set(taskId, sequence);
    const names = { frameworkId: ORCHESTRATOR_ID, taskId, agentId, attachment: world.attachment(agentId) };
    const details = { reason: -1, message: '', status, source: 2, exit: null } as const;
    const update = { sequence, uuid: world.uuid(), state, timeMs: world.group.time.wallMs() };
    world.group
      .member(1)
      .propose(encodeCommand({ kind: 'task-update', ...names, ...details, ...update }), () => {});
  }

  private spawn(onFailure: (error: Error) => void): Spawned {
    const { time } = this.world.group;
    const [down, up] = [this.pipe(), this.pipe()];
    const port = { on: down.on, postMessage: up.postMessage };
    runOrchestrator(port, { clock: time, timers: time, random: this.random }, ORCHESTRATOR_ID).catch(
      onFailure,
    );
    return { on: up.on, postMessage: down.postMessage, terminate: () => {} };
  }

  /** Returns a message channel with random delays, in which messages keep their order. */
  private pipe(): {
    on: (event: string, listener: (message: never) => void) => void;
    postMessage: (message: unknown) => void;
  } {
    const queue: unknown[] = [];
    let listener: (message: never) => void;
    return {
      on: (_event, given) => (listener = given),
      postMessage: (message) => {
        queue.push(structuredClone(message));
        this.world.group.time.after(between(this.random, 0, 10), () => listener(queue.shift() as never));
      },
    };
  }
}
