import { userInfo } from 'node:os';
import {
  Framework,
  taskInfos,
  type FrameworkOptions,
  type Offer,
  type TaskInfo,
  type TaskSpec,
  type TaskStatus,
} from '../../../../../lib/client/index.js';
import { eventually } from '../../../../support/eventually.js';
import { TIMEOUT_MS } from './secured-cluster.js';

/** A user other than root that this process's agents can run tasks as. */
export const TASK_USER = process.getuid?.() === 0 ? 'nobody' : userInfo().username;

/** A framework over gRPC that asks for an offer only when it has a task. */
export class TeamFramework {
  readonly framework: Framework;
  readonly updates: TaskStatus[] = [];
  private waiting: ((offer: Offer) => void) | null = null;

  constructor(options: Omit<FrameworkOptions, 'handlers'>) {
    const handlers: FrameworkOptions['handlers'] = {
      offers: async ([offer]) => {
        const { waiting } = this;
        this.waiting = null;
        if (waiting !== null) waiting(offer!);
        else await this.framework.decline([offer!.id.value], { refuse_seconds: 3600 }).catch(() => {});
      },
      update: (status) => void this.updates.push(status),
    };
    this.framework = new Framework({ user: TASK_USER, ...options, handlers });
  }

  async offer(): Promise<Offer> {
    const offer = new Promise<Offer>((resolve) => (this.waiting = resolve));
    await this.framework.revive();
    return offer;
  }

  /** Launches a task, and resolves once it runs. Rejects if its launch is refused. */
  async run(id: string, spec: Partial<TaskSpec> = {}, more: Partial<TaskInfo> = {}): Promise<void> {
    const offer = await this.offer();
    const [task] = taskInfos(offer, [
      { id, command: `echo output of ${id}; exec sleep 600`, cpus: 0.1, memMb: 32, ...spec },
    ]);
    try {
      await this.framework.accept([offer.id.value], [{ ...task!, ...more }], { refuse_seconds: 3600 });
    } catch (error) {
      await this.framework.decline([offer.id.value], { refuse_seconds: 3600 });
      throw error;
    }
    const started = ({ task_id, state }: TaskStatus): boolean =>
      task_id.value === id && state !== 'TASK_STARTING';
    const status = await eventually(() => this.updates.find(started), TIMEOUT_MS, `task ${id}`);
    if (status.state !== 'TASK_RUNNING') throw new Error(`${id} is ${status.state}: ${status.message}`);
  }
}
