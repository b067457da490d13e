import assert from 'node:assert/strict';
import type {
  AgentId,
  ErrorCode,
  FrameworkId,
  NodeId,
  SessionId,
  TaskId,
} from '../../../../../lib/base/primitives/index.js';
import {
  DEFAULT_LIMITS,
  encodeCommand,
  encodeEntry,
  encodeSubBatch,
  StateMachine,
  TASK_SOURCE,
  TASK_STATE,
  encodeWithAccount,
  type AgentRegister,
  type AppliedEntry,
  type Command,
  type CommandResult,
  type FrameworkSubscribe,
  type LaunchTask,
  type StateLimits,
  type ScalarAmounts,
  type ResultValue,
  type StateEvent,
  type TaskLaunch,
  type TaskStateCode,
  type TaskUpdate,
} from '../../../../../lib/consensus/state/index.js';

export const M1 = 'm1@0000000000000001' as NodeId;
export const M2 = 'm2@0000000000000002' as NodeId;
export const M3 = 'm3@0000000000000003' as NodeId;
export const SESSION = '00000000000000aa' as SessionId;
export const A1 = 'a1' as AgentId;
export const F1 = 'f1' as FrameworkId;
export const MIB = 1024 * 1024;

/** Acts as one member's proposal queue for one state machine: each `run` is an entry with one sub-batch. */
export class Driver {
  readonly stateMachine: StateMachine;
  index = 0;
  term = 1;
  nowMs = 1_700_000_000_000;
  events: StateEvent[] = [];
  private number = 0;

  constructor(limits: Partial<StateLimits> = {}, stateMachine?: StateMachine) {
    this.stateMachine = stateMachine ?? new StateMachine({ ...DEFAULT_LIMITS, ...limits });
  }

  /** Returns a driver that continues with another state machine, which has applied the same entries as this one. */
  after(stateMachine: StateMachine): Driver {
    const driver = new Driver({}, stateMachine);
    driver.index = this.index;
    driver.number = this.number;
    return driver;
  }

  entry(...commands: readonly Command[]): Uint8Array {
    return encodeEntry(this.nowMs, [encodeSubBatch(M1, 1, ++this.number, commands.map(encodeCommand))]);
  }

  apply(data: Uint8Array): AppliedEntry {
    const applied = this.stateMachine.apply(++this.index, this.term, data);
    this.events = [...applied.events];
    return applied;
  }

  /** Applies the commands in one entry, and returns their results, including refusals. */
  run(...commands: readonly Command[]): readonly CommandResult[] {
    return this.apply(this.entry(...commands)).batches[0]!.results;
  }

  /** Runs one command that names an account, and returns its result. */
  runAs(account: number, command: Command): CommandResult {
    const batch = encodeSubBatch(M1, 1, ++this.number, [encodeWithAccount(command, account)]);
    return this.apply(encodeEntry(this.nowMs, [batch])).batches[0]!.results[0]!;
  }

  /** Runs one command, asserts that it succeeds, and returns its result. */
  done(command: Command): ResultValue {
    const result = this.run(command)[0]!;
    assert.ok(result.ok, `${command.kind} was refused: ${JSON.stringify(result)}`);
    return result.value;
  }

  /** Runs one command, asserts that it is refused, and returns the error code. */
  refused(command: Command): ErrorCode {
    const result = this.run(command)[0]!;
    assert.ok(!result.ok, `${command.kind} was done`);
    return result.code;
  }

  /** Runs one command that must succeed, and returns whether it changed anything. */
  changed(command: Command): boolean {
    const value = this.done(command);
    return value.kind !== 'effect' || value.changed;
  }

  kinds(): string[] {
    return this.events.map((event) => event.kind);
  }
}

export function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

export function uuid(n: number): Uint8Array {
  const id = new Uint8Array(16);
  new DataView(id.buffer).setUint32(12, n);
  return id;
}

/** Returns resources in the form that commands of version 1 carry. */
export function makeAmounts(
  cpuMilli: number,
  memoryBytes: number,
  diskBytes: number,
  others: ScalarAmounts['others'] = [],
): ScalarAmounts {
  return { cpuMilli, memoryBytes, diskBytes, others: others.toSorted((a, b) => (a.name < b.name ? -1 : 1)) };
}

/** The version of a command that release 0.1.0 knows. */
export type FirstVersion<C> = Exclude<C, { readonly commandVersion: 2 }>;

export function agent(id: AgentId = A1, stream: number = 1): FirstVersion<AgentRegister> {
  return {
    kind: 'agent-register',
    agentId: id,
    hostname: `${id}.example`,
    bootId: 'boot-1',
    resources: makeAmounts(4000, 4096 * MIB, 10_000 * MIB),
    attributes: [],
    spec: bytes('agent'),
    connection: { member: M1, stream },
  };
}

export function framework(id: FrameworkId = F1, stream: number = 1): FirstVersion<FrameworkSubscribe> {
  return {
    kind: 'framework-subscribe',
    frameworkId: id,
    name: `framework ${id}`,
    user: 'nobody',
    principal: '',
    roles: ['batch', 'service'],
    suppressed: [],
    failoverTimeoutMs: 60_000,
    capabilities: 0b10010,
    spec: bytes('framework'),
    connection: { member: M1, stream },
  };
}

export function task(id: string, cpuMilli: number = 1000): LaunchTask {
  return {
    taskId: id as TaskId,
    name: `task ${id}`,
    resources: makeAmounts(cpuMilli, 64 * MIB, 0),
    spec: bytes(`spec of ${id}`),
    killGraceMs: 3000,
  };
}

export function launch(tasks: readonly LaunchTask[], over: Partial<TaskLaunch> = {}): TaskLaunch {
  return { kind: 'task-launch', frameworkId: F1, agentId: A1, role: 'batch', term: 1, tasks, ...over };
}

export function update(
  id: string,
  sequence: number,
  state: TaskStateCode,
  over: Partial<FirstVersion<TaskUpdate>> = {},
): TaskUpdate {
  return {
    kind: 'task-update',
    frameworkId: F1,
    taskId: id as TaskId,
    agentId: A1,
    attachment: 1,
    sequence,
    uuid: uuid(sequence),
    state,
    source: TASK_SOURCE.EXECUTOR,
    reason: -1,
    message: '',
    status: bytes(`status ${sequence}`),
    exit: state === TASK_STATE.FINISHED ? { code: 0 } : null,
    timeMs: 1,
    ...over,
  };
}

/** Returns a driver whose state has one agent, one framework, and the named tasks launched. */
export function running(...ids: readonly string[]): Driver {
  const driver = new Driver();
  driver.done(agent());
  driver.done(framework());
  if (ids.length > 0) driver.done(launch(ids.map((id) => task(id, 100))));
  return driver;
}

export function taskOf(driver: Driver, id: string): NonNullable<ReturnType<StateMachine['tasks']['get']>> {
  const view = driver.stateMachine.tasks.get(F1, id as TaskId);
  assert.ok(view !== null, `task ${id} is not there`);
  return view;
}
