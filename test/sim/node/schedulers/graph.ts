import { below, between, chance, pick, type Random } from '../../../../lib/base/primitives/index.js';

const COMMAND = 'work ';
const FORGOTTEN = 'again-';

/** What a program asks of one task. */
export interface TaskPlan {
  /** Names the task in its command, so the checkers know it without its id. It is also the id, unless that is derived. */
  readonly label: string;
  readonly isDerived: boolean;
  readonly cpus: number;
  readonly retries: number;
  /** Whether it needs an agent on which no other such task runs. */
  readonly isUnique: boolean;
  readonly withLaunch: boolean;
  readonly withResult: boolean;
}

export interface GraphTask extends TaskPlan {
  /** The positions of the earlier tasks whose results it waits for. A failure counts as a result. */
  readonly after: readonly number[];
  /** How long the program takes before it calls `run`. */
  readonly thinkMs: number;
  /** How long after `run` the program cancels it, or null. */
  readonly cancelMs: number | null;
}

/** A `Promise.race` of two chains of tasks. The program then runs a task whose id names the winner. */
export interface Race {
  readonly name: string;
  readonly thinkMs: number;
  readonly chains: readonly (readonly TaskPlan[])[];
}

/** The work of one scheduler, which all of its programs know. */
export interface TaskGraph {
  readonly name: string;
  /** 0 stands for no limit in `maxRunning` and `taskRetentionMs`. */
  readonly settings: Readonly<Record<'lostAfterMs' | 'maxRunning' | 'taskRetentionMs', number>>;
  readonly tasks: readonly GraphTask[];
  readonly races: readonly Race[];
  /** A task that each replica runs and forgets, or null. */
  readonly forgotten: TaskPlan | null;
  /** With `remove`, the program removes the scheduler as soon as its first task has a result. */
  readonly ending: 'finish' | 'retention' | 'finish and remove' | 'remove';
}

export function commandOf({ label }: TaskPlan): string {
  return COMMAND + label;
}

export function labelOf(command: string): string {
  return command.slice(COMMAND.length);
}

export function plainTask(label: string, fields: Partial<TaskPlan> = {}): TaskPlan {
  const defaults = { isDerived: false, isUnique: false, withLaunch: false, withResult: false };
  return { label, cpus: 0.25, retries: 0, ...defaults, ...fields };
}

/** Returns a task that its program forgets. Programs forget no other tasks. */
export function forgottenTask(name: string, fields: Partial<TaskPlan>): TaskPlan {
  return plainTask(FORGOTTEN + name, fields);
}

export function isForgotten(label: string): boolean {
  return label.startsWith(FORGOTTEN);
}

export function drawGraph(name: string, random: Random): TaskGraph {
  const writes = (share: number): Partial<TaskPlan> => ({
    withLaunch: chance(random, share),
    withResult: chance(random, share),
  });
  const tasks = Array.from({ length: between(random, 2, 8) }, (_, i) => {
    const isDerived = chance(random, 0.2);
    return {
      ...plainTask(`t${i}`, writes(0.5)),
      isDerived,
      after: Array.from({ length: i === 0 ? 0 : pick(random, [0, 0, 1, 2]) }, () => below(random, i)),
      thinkMs: pick(random, [0, 0, 0, 300, 1500]),
      cpus: pick(random, [0.25, 0.5]),
      retries: pick(random, [0, 0, 1, 3]),
      isUnique: chance(random, 0.15),
      cancelMs: !isDerived && chance(random, 0.25) ? pick(random, [0, 20, 300, 1500]) : null,
    };
  });
  const races = Array.from({ length: pick(random, [0, 1, 1, 2]) }, (_, i) => {
    const chains = pick(random, [
      ['c', 'a'],
      ['c', 'ab'],
      ['ab', 'c'],
      ['ab', 'cd'],
    ]);
    return {
      name: `race${i}`,
      thinkMs: pick(random, [0, 0, 300]),
      chains: chains.map((chain) =>
        chain.split('').map((letter) => plainTask(`race${i}-${letter}`, writes(0.15))),
      ),
    };
  });
  const settings = {
    lostAfterMs: pick(random, [0, 500, 2000]),
    maxRunning: pick(random, [0, 0, 2, 4]),
    taskRetentionMs: pick(random, [0, 0, 0, 1500]),
  };
  const forgotten = chance(random, 0.3) ? forgottenTask(name, writes(0.5)) : null;
  const ending = chance(random, 0.6)
    ? 'finish'
    : pick(random, ['retention', 'finish and remove', 'remove'] as const);
  return { name, settings, tasks, races, forgotten, ending };
}
