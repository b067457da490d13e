import { fileURLToPath } from 'node:url';
import { hasEnded, type Offer, type TaskInfo, type TaskStatus } from '../../lib/client/index.js';

const TASK_SIZE = { cpus: 0.01, memMb: 1 } as const;
/** Thousands of these leave nearly all of an agent's resources to the stream. */
const LASTING_SIZE = { cpus: 0, memMb: 0.1 } as const;
const EXECUTOR_SIZE = { cpus: 0.1, memMb: 64 } as const;
/** Each of these tasks has a process, so fewer run at once. */
export const COMMAND_SIZE = { cpus: 0.1, memMb: 32 } as const;
const MOST_PER_ACCEPT = 500;
const EXECUTOR = fileURLToPath(new URL('executor-main.js', import.meta.url));

/** What a task runs: the command `true`, or nothing in a custom executor that is written for this system. */
export type TaskKind = 'command' | 'tepui' | 'mesos';

interface Size {
  readonly cpus: number;
  readonly memMb: number;
}

function resourcesOf({ cpus, memMb }: Size): NonNullable<TaskInfo['resources']> {
  return Object.entries({ cpus, mem: memMb })
    .filter(([, value]) => value > 0)
    .map(([name, value]) => ({ name, type: 'SCALAR', scalar: { value } }));
}

function offered({ resources = [] }: Offer, wanted: string): number {
  return resources.reduce((sum, { name, scalar }) => sum + (name === wanted ? scalar!.value : 0), 0);
}

/** The logic of the benchmark's framework, for any protocol: it fills each offer, and counts the tasks that finish. */
export class TaskStream {
  private readonly accept: (offer: Offer, tasks: TaskInfo[]) => void;
  private readonly runs: Pick<TaskInfo, 'command' | 'executor'>;
  private isLasting = false;
  private offers: Offer[] = [];
  private made = 0;
  private unlaunched = 0;
  private unfinished = 0;
  private settle: (error?: Error) => void = () => {};

  constructor(kind: TaskKind, accept: TaskStream['accept']) {
    this.accept = accept;
    const executor = {
      executor_id: { value: 'bench' },
      command: { shell: false, value: process.execPath, arguments: [process.execPath, EXECUTOR, kind] },
      resources: resourcesOf(EXECUTOR_SIZE),
    };
    this.runs = kind === 'command' ? { command: { value: 'true' } } : { executor };
  }

  /** Resolves when `count` more tasks have finished, or when they run if they are lasting ones, which never finish. */
  run(count: number, isLasting = false): Promise<void> {
    this.isLasting = isLasting;
    return new Promise((resolve, reject) => {
      this.settle = (error) => (error === undefined ? resolve() : reject(error));
      this.unlaunched = this.unfinished = count;
      this.launch();
    });
  }

  fail(error: Error): void {
    this.settle(error);
  }

  offered(offers: readonly Offer[]): void {
    this.offers.push(...offers);
    this.launch();
  }

  rescinded(offerId: string): void {
    this.offers = this.offers.filter(({ id }) => id.value !== offerId);
  }

  /** Launches tasks again whose offer was rescinded before their ACCEPT arrived. */
  relaunch(count: number): void {
    this.unlaunched += count;
    this.launch();
  }

  updated({ state, message }: TaskStatus): void {
    if (state === (this.isLasting ? 'TASK_RUNNING' : 'TASK_FINISHED')) {
      if (--this.unfinished === 0) this.settle();
    } else if (state === 'TASK_LOST' || state === 'TASK_DROPPED') this.relaunch(1);
    else if (hasEnded(state)) this.fail(new Error(`a task ended with ${state}: ${message}`));
  }

  private get size(): Size {
    if (this.isLasting) return LASTING_SIZE;
    return this.runs.executor === undefined ? COMMAND_SIZE : TASK_SIZE;
  }

  private launch(): void {
    while (this.unlaunched > 0 && this.offers.length > 0) {
      const offer = this.offers.shift()!;
      const length = Math.min(this.unlaunched, this.fitting(offer));
      this.unlaunched -= length;
      const template = {
        name: this.isLasting ? 'lasting' : 'task',
        resources: resourcesOf(this.size),
        ...this.runs,
      };
      const { agent_id } = offer;
      this.accept(
        offer,
        Array.from({ length }, () => ({ task_id: { value: `t${this.made++}` }, agent_id, ...template })),
      );
    }
  }

  private fitting(offer: Offer): number {
    const startsExecutor = this.runs.executor !== undefined && !offer.executor_ids?.length;
    const { cpus, memMb } = startsExecutor ? EXECUTOR_SIZE : { cpus: 0, memMb: 0 };
    const byCpus = (offered(offer, 'cpus') - cpus) / this.size.cpus;
    const byMemory = (offered(offer, 'mem') - memMb) / this.size.memMb;
    return Math.max(0, Math.floor(Math.min(byCpus, byMemory, MOST_PER_ACCEPT) + 1e-6));
  }
}
