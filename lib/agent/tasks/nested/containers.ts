import fs from 'node:fs';
import { TepuiError, type Clock, type TimerHandle, type Timers } from '../../../base/primitives/index.js';
import { hasImage, type agent, type mesos } from '../../../protocol/wire/index.js';
import { commandOf } from '../launch-of.js';
import type { Containers } from '../isolation/containers.js';
import type { Container } from '../isolation/types.js';
import { argvOf, commandProblem } from '../processes/order.js';
import { NestedProcess } from './process.js';
import { openPipes, openTerminal } from './stdio.js';

export interface NestedContainer {
  readonly id: mesos.ContainerID;
  readonly parent: Container;
  readonly process: NestedProcess;
  /** When the client of a session last renewed its lease. Null if the container has no lease, and so does not expire. */
  leasedAtMs: number | null;
}

const LIMITS = { containers: 256, leaseMs: 30_000, sweepMs: 1000 } as const;
const ID = /^[A-Za-z0-9_-]{1,242}$/;

/**
 * Runs extra commands inside tasks' containers, as the task's user and within its limits. The commands are children of
 * the agent process, which keeps no record of them on disk.
 */
export class NestedContainers {
  private readonly containers: Containers;
  private readonly clock: Clock;
  private readonly timers: Timers;
  private readonly byKey: Map<string, NestedContainer> = new Map();
  private timer: TimerHandle | null = null;

  constructor(containers: Containers, { clock, timers }: { readonly clock: Clock; readonly timers: Timers }) {
    this.containers = containers;
    this.clock = clock;
    this.timers = timers;
  }

  all(): NestedContainer[] {
    return [...this.byKey.values()];
  }

  has(id: mesos.ContainerID): boolean {
    return this.byKey.has(keyOf(id));
  }

  get(id: mesos.ContainerID): NestedContainer {
    const found = this.byKey.get(keyOf(id));
    if (found !== undefined) return found;
    throw new TepuiError(
      'UNKNOWN_CONTAINER',
      `there is no nested container ${keyOf(id)}: it was removed, its task has ended, or the agent restarted`,
    );
  }

  /** Starts a nested container, unless its id is in use. A session is killed and removed unless its lease is renewed. */
  launch(call: agent.CallLaunchContainer, session: boolean): void {
    const id = call.container_id;
    if (this.has(id)) return;
    const parent = this.parentOf(id);
    const command = this.containers.inside(parent, programOf(call));
    this.makeSpace();
    const terminal = call.container?.tty_info;
    const owner = fs.statSync(parent.sandbox);
    const inImage = hasImage((parent.task ?? parent.executor)?.container);
    const stdio = terminal === undefined ? openPipes(owner) : openTerminal(owner, inImage);
    if (terminal?.window_size !== undefined) stdio.resize(terminal.window_size);
    const process = new NestedProcess(command, stdio, session);
    this.byKey.set(keyOf(id), { id, parent, process, leasedAtMs: session ? this.clock.monotonicMs() : null });
    this.schedule();
  }

  renew(container: NestedContainer): void {
    if (container.leasedAtMs !== null) container.leasedAtMs = this.clock.monotonicMs();
  }

  /** Removes a nested container, and kills its process if that still runs. */
  destroy({ id, process }: NestedContainer): void {
    process.stop();
    if (this.byKey.get(keyOf(id))?.process === process) this.byKey.delete(keyOf(id));
  }

  close(): void {
    this.timer?.cancel();
    for (const container of this.all()) this.destroy(container);
  }

  private parentOf({ value, parent }: mesos.ContainerID): Container {
    if (!ID.test(value))
      throw new TepuiError(
        'INVALID_ARGUMENT',
        "'container_id.value' must be 1 to 242 letters, digits, _ or -",
      );
    if (parent === undefined || parent.parent !== undefined) {
      throw new TepuiError(
        'UNSUPPORTED',
        "'container_id.parent' must be the container of a task or executor: there are no standalone containers and no deeper nesting",
      );
    }
    const found = this.containers.running().find(({ id }) => id === parent.value);
    if (found !== undefined) return found;
    throw new TepuiError(
      'UNKNOWN_CONTAINER',
      `the parent container ${parent.value.slice(0, 242)} is not running`,
    );
  }

  private makeSpace(): void {
    if (this.byKey.size < LIMITS.containers) return;
    const ended = this.all().find(({ process }) => process.waitStatus !== null);
    if (ended === undefined)
      throw new TepuiError('OVERLOADED', `${LIMITS.containers} nested containers run on this agent`);
    this.destroy(ended);
  }

  private schedule(): void {
    if (this.byKey.size === 0) return;
    this.timer ??= this.timers.after(LIMITS.sweepMs, () => {
      this.timer = null;
      for (const container of this.all()) this.sweep(container);
      this.schedule();
    });
  }

  private sweep(container: NestedContainer): void {
    const nowMs = this.clock.monotonicMs();
    if (container.parent.pid === null) {
      container.process.kill();
      // The parent has ended. Keep the exit status readable for one more lease period.
      container.leasedAtMs ??= nowMs;
    }
    if (nowMs - (container.leasedAtMs ?? nowMs) > LIMITS.leaseMs) this.destroy(container);
  }
}

function keyOf({ value, parent }: mesos.ContainerID): string {
  return `${parent?.value ?? ''}.${value}`.slice(0, 500);
}

function programOf({
  command,
  container,
  resources = [],
}: agent.CallLaunchContainer): Parameters<Containers['inside']>[1] {
  const { type: _, tty_info: __, mesos: image = {}, ...more } = container ?? {};
  const [refused] = [
    ...Object.keys({ ...more, ...image }).map((name) => `container.${name}`),
    ...(resources.length > 0 ? ['resources'] : []),
    ...(command?.user === undefined ? [] : ['command.user']),
    ...(command?.environment?.variables?.some(({ type }) => type === 'SECRET') ? ['secret'] : []),
    ...((command?.uris ?? []).length > 0 ? ['command.uris'] : []),
  ];
  if (refused !== undefined)
    throw new TepuiError(
      'UNSUPPORTED',
      `a nested container shares everything with its parent, so '${refused}' cannot be set`,
    );
  if (command === undefined) throw new TepuiError('INVALID_ARGUMENT', "'command' is missing");
  const program = commandOf({ command }, 'task');
  if ('problem' in program) throw new TepuiError('INVALID_ARGUMENT', program.problem);
  const problem = commandProblem(program);
  if (problem !== undefined) throw new TepuiError('INVALID_ARGUMENT', problem);
  return { ...argvOf(program), env: program.environment };
}
