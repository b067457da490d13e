/** The key `gang`, for jobs whose tasks start together or not at all. */
import { z } from 'zod';
import { command, line, seconds } from './fields.js';
import type { Refuse } from './workload.js';

/** The most tasks (ranks) in a gang. The records of all must fit in one commit, and their addresses in one variable. */
export const MOST_RANKS = 512;

/** The most ports of all of a gang's tasks together. Each task gets them all in its environment. */
const MOST_PORTS_IN_ALL = 2048;

const section = z.strictObject({
  within: line
    .optional()
    .describe('A field, such as `@zone` or `rack`, that has one value on the agents of all ranks.'),
  rankZeroCommand: command.optional().describe('What rank 0 runs in place of `command`.'),
  until: z
    .enum(['all', 'rankZero'])
    .default('all')
    .describe('Whose success completes the run. With `rankZero`, the other ranks are then stopped.'),
  startTimeLimit: seconds
    .gt(0)
    .default(600)
    .describe('How long the placed ranks may take to fetch their files and images. The attempt then fails.'),
  mpi: z
    .boolean()
    .default(false)
    .describe(
      'Gives rank 0 a host file, and a launcher with which `mpirun` needs no SSH. The other ranks only wait, unless there is both a `rankZeroCommand` and a `command`. `until` is then always `rankZero`, and `network` defaults to `cluster`.',
    ),
});

export type GangSpec = z.output<typeof section>;

export const gang = z
  .union([z.boolean(), section])
  .transform((value) => (value === true ? section.parse({}) : value || undefined))
  // An MPI job always ends with rank 0, because its other ranks wait until they are stopped.
  .transform((value): GangSpec | undefined => (value?.mpi ? { ...value, until: 'rankZero' } : value))
  .optional()
  .describe(
    'With `true` or a section, the `count` tasks of a run are placed, started, stopped and retried together.',
  );

interface GangJob {
  readonly gang?: GangSpec | undefined;
  readonly count: number;
  readonly ports: readonly unknown[];
  readonly parallelism?: number | undefined;
}

export function checkGang(
  { gang, count, ports, parallelism }: GangJob,
  network: string,
  refuse: Refuse,
): void {
  if (gang === undefined) return;
  if (count > MOST_RANKS)
    refuse(['count'], `must be at most ${MOST_RANKS} in a gang. Run several processes in each task`);
  else if (count * ports.length > MOST_PORTS_IN_ALL)
    refuse(['ports'], `must be at most ${Math.floor(MOST_PORTS_IN_ALL / count)} in a gang of ${count} ranks`);
  if (parallelism !== undefined && parallelism < count)
    refuse(['parallelism'], 'does not go with gang, whose tasks all run at once: remove one');
  if (network === 'bridge' || network === 'none')
    refuse(
      ['network'],
      `must not be ${network} in a gang, whose ranks connect to each other on any port: use host or cluster`,
    );
}
