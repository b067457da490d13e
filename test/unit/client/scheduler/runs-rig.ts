import type { FrameworkId, TaskId } from '../../../../lib/base/primitives/index.js';
import type { RunSpec, Scheduler, SchedulerOptions } from '../../../../lib/client/index.js';
import { SecretStore } from '../../../../lib/cluster/master/secrets/index.js';
import { KeyFile, KeyRing } from '../../../../lib/cluster/pki/index.js';
import { TASK_STATE } from '../../../../lib/consensus/state/index.js';
import {
  headsNamed,
  idsIn,
  readTask,
  type SchedulerHead,
} from '../../../../lib/platform/schedulers/records.js';
import { AGENT_PROTOCOL, decodeTaskSpec } from '../../../../lib/protocol/wire/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { keepAlive } from '../../cluster/master/world.js';
import { ClientRig } from './rig.js';

export const BUILDS = ['1', '2', '3'].map((digit) => `sha256:${digit.repeat(64)}`) as [
  string,
  string,
  string,
];

/** A task without an id. */
export function work(command: string, more: Partial<RunSpec> = {}): RunSpec {
  return { command, cpus: 0.1, memMb: 32, ...more };
}

/** A cluster of this release whose attempts end by themselves: `fail…` fails, `hang…` runs on, and all others succeed. */
export class RunsRig extends ClientRig {
  /** The command of each attempt, followed by its build if it has one. */
  readonly started: string[] = [];
  /** Whether each attempt with an image was told to ask the registry again. */
  readonly forcedPulls: boolean[] = [];
  readonly secrets: SecretStore;
  readonly ring: KeyRing;
  private readonly seen = new Set<string>();
  private readonly directory = tempDirectory();

  constructor() {
    super(AGENT_PROTOCOL);
    const { time } = this.group;
    const alone = {
      members: () => ({ voters: ['m1'], others: [] }),
      exchange: () => Promise.reject(new Error('no peers')),
    };
    this.ring = new KeyRing(new KeyFile(this.directory.path), alone, time);
    this.secrets = new SecretStore(this.group.member(1), this.ring, time);
    const tick = (): void => {
      this.endAttempts();
      time.after(20, tick);
    };
    tick();
  }

  get head(): SchedulerHead {
    return headsNamed(this.stateMachine, 's')[0]!;
  }

  get reuseNotices(): string[] {
    return this.notices.filter(({ kind }) => kind === 'reuse').map(({ message }) => message);
  }

  addPresentAgent(name: string): void {
    keepAlive(this, [this.addAgent(name, undefined, 1, [], AGENT_PROTOCOL)]);
  }

  push(build: string, tag = 'app:latest'): void {
    this.registry.set(tag, { digest: build });
  }

  async setSecret(value: string): Promise<void> {
    await this.awaited(this.secrets.set('db', Buffer.from(value), 'admin'));
  }

  /** Starts a replica that runs these tasks in turn, and returns the attempts that it has caused. */
  async program(
    specs: readonly RunSpec[],
    end: 'finish' | 'close' = 'finish',
    options: Partial<SchedulerOptions> = {},
  ): Promise<string[]> {
    this.started.length = this.notices.length = 0;
    const scheduler = await this.replica(options);
    for (const spec of specs) await this.settled(scheduler, spec);
    await this.awaited(scheduler[end]());
    await this.pass(100);
    return [...this.started];
  }

  /** Runs a task, and returns its state or the code of its error. */
  settled(scheduler: Scheduler, spec: RunSpec): Promise<string> {
    return this.awaited(
      scheduler.run(spec).then(
        ({ state }) => state,
        (error: { code: string }) => error.code,
      ),
    );
  }

  /** Lets all attempts that hang succeed. */
  async release(): Promise<void> {
    for (const record of this.attempts())
      this.report(record.framework_id as FrameworkId, record.task_id, 1, TASK_STATE.FINISHED);
    await this.pass(500);
  }

  dispose(): void {
    this.directory.remove();
  }

  private attempts() {
    const [head] = headsNamed(this.stateMachine, 's');
    const ids = head === undefined ? [] : [...idsIn(this.stateMachine, head.id, 'RUNNING')];
    return ids.map((id) => readTask(this.stateMachine, head!.id, id)!.record);
  }

  private endAttempts(): void {
    for (const { framework_id: framework, task_id: taskId, spec } of this.attempts()) {
      if (this.seen.has(`${framework} ${taskId}`)) continue;
      this.seen.add(`${framework} ${taskId}`);
      const view = this.stateMachine.tasks.get(framework as FrameworkId, taskId as TaskId)!;
      const docker = decodeTaskSpec(view.spec)!.container?.docker;
      const build = BUILDS.findIndex((one) => docker?.image === `${spec.image}@${one}`);
      this.started.push(build < 0 ? spec.shell : `${spec.shell} ${build + 1}`);
      if (docker !== undefined) this.forcedPulls.push(docker.force_pull_image === true);
      const state = spec.shell.startsWith('fail') ? TASK_STATE.FAILED : TASK_STATE.FINISHED;
      if (!spec.shell.startsWith('hang')) this.reportSoon(framework as FrameworkId, taskId, state);
    }
  }

  private reportSoon(
    framework: FrameworkId,
    taskId: string,
    state: (typeof TASK_STATE)[keyof typeof TASK_STATE],
  ): void {
    queueMicrotask(() => this.report(framework, taskId, 1, state));
  }
}
