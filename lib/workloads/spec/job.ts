import { z } from 'zod';
import { normalizeSchedule, scheduleFault } from './schedules/schedule.js';
import { normalizeTimeZone, timeZoneFault } from './schedules/time-zones.js';
import { checkWorkload, refuseRepeats, issueReporter, workloadFields } from './workload.js';
import { CLUSTER_NETWORK } from './names.js';
import { checkGang, gang } from './gang.js';
import { JOB_PREFIX, dependency, jobName, line, seconds, serviceName } from './fields.js';
import { checkDependsOnStart, dependsOnStart } from './depends-on-start.js';
import { defaultRole } from './default-roles.js';

export const DEFAULT_LOST_AFTER = 300;

const fields = z.strictObject({
  kind: z.literal('job').describe('What the document describes.'),
  name: jobName.describe('The name. Slashes make groups, as in `db/backup`.'),
  schedule: z
    .string()
    .min(1)
    .max(4096)
    .overwrite(normalizeSchedule)
    .pipe(line)
    .optional()
    .describe(
      'A cron expression such as `30 2 * * *`, an ISO 8601 interval such as `R/2030-01-01T02:30:00Z/P1D`, or one time. A job with neither this nor `parents` runs once.',
    ),
  timeZone: line.overwrite(normalizeTimeZone).default('UTC').describe('The time zone of the schedule.'),
  parents: z
    .array(jobName)
    .max(256)
    .default([])
    .describe('It runs each time all of these jobs have succeeded.'),
  startChildrenOnFailure: z
    .boolean()
    .default(false)
    .describe(
      'A run that fails starts the jobs that have this one among their `parents`, as a success does.',
    ),
  dependsOn: z
    .array(dependency)
    .max(256)
    .optional()
    .describe(
      'Services that must be deployed before a run starts, and jobs, written as `job:NAME`, whose last run must have succeeded.',
    ),
  dependsOnStart,
  oncePerService: z
    .boolean()
    .default(false)
    .describe('Each service that depends on this job gets a run of its own, also within one apply.'),
  manual: z.boolean().default(false).describe('The job runs only when it is started by hand.'),
  paused: z.boolean().default(false).describe('The schedule and the parents start no runs.'),
  count: z
    .int()
    .min(1)
    .max(10_000)
    .default(1)
    .describe('The number of tasks in a run. Above 1 it is an array job, or a gang.'),
  parallelism: z
    .int()
    .min(1)
    .max(10_000)
    .optional()
    .describe('How many tasks of a run may run at once. Default: all.'),
  gang,
  retries: z.int().min(0).max(1000).default(0).describe('How often a task that failed is tried again.'),
  retryDelay: seconds.default(10).describe('The wait before a retry.'),
  timeLimit: seconds
    .gt(0)
    .optional()
    .describe('An attempt that runs longer is killed, and counts as failed.'),
  lostAfter: seconds
    .default(DEFAULT_LOST_AFTER)
    .describe(
      'An attempt whose agent is unreachable for this long counts as failed. With the default, the only writer of a network share waits for its agent.',
    ),
  overlap: z
    .enum(['skip', 'queue', 'replace', 'allow'])
    .default('skip')
    .describe('What happens to a run that is due while the one before it is still active.'),
  missed: z
    .enum(['skip', 'latest', 'all'])
    .default('latest')
    .describe('Which of the runs that are overdue after an outage start: none, the latest, or all.'),
  startDeadline: seconds
    .gt(0)
    .default(60)
    .describe('With `missed: skip`, how late a scheduled run may still start.'),
  history: z.int().min(1).max(1000).default(20).describe('How many finished runs are kept.'),
  volumesFrom: z
    .strictObject({
      service: serviceName.describe("A stateful service in the job's role."),
      ordinal: z.int().min(0).max(10_000).optional().describe('Which of its instances. Default: 0.'),
    })
    .optional()
    .describe(
      "Runs on the agent of a service's instance, and finds that instance's volumes in its sandbox, read-only.",
    ),
  ...workloadFields,
});

export const jobSchema = fields.transform((spec, context) => {
  const refuse = issueReporter(context);
  if (spec.schedule !== undefined && spec.parents.length > 0)
    refuse(['parents'], 'do not go with a schedule: remove one');
  const zoneFault = timeZoneFault(spec.timeZone);
  const fault =
    zoneFault ?? (spec.schedule === undefined ? null : scheduleFault(spec.schedule, spec.timeZone));
  if (fault !== null) refuse([zoneFault === null ? 'schedule' : 'timeZone'], fault);
  if (spec.manual && (spec.schedule !== undefined || spec.parents.length > 0))
    refuse(['manual'], 'does not go with a schedule or parents: use paused');
  if (spec.parents.includes(spec.name)) refuse(['parents'], 'name the job itself');
  checkDependsOnStart(spec, refuse);
  if (spec.dependsOn?.includes(JOB_PREFIX + spec.name)) refuse(['dependsOn'], 'names the job itself');
  refuseRepeats(spec.parents, (i) => ['parents', i], refuse);
  const hasShared = spec.sharedVolumes.length > 0;
  if (hasShared && spec.volumesFrom !== undefined)
    refuse(['volumesFrom'], 'does not go with sharedVolumes: remove one');
  // An MPI job defaults to the cluster network, the only one with access rules. MPI's daemons start programs for any
  // client.
  const isGuarded = spec.gang?.mpi === true && spec.network === undefined;
  const network = checkWorkload(isGuarded ? { ...spec, network: CLUSTER_NETWORK } : spec, refuse);
  checkGang(spec, network, refuse);
  return { ...spec, role: spec.role ?? defaultRole(hasShared), network };
});

/** A job with its defaults filled in. Durations are in seconds, sizes in megabytes. */
export type JobSpec = z.output<typeof jobSchema>;

/** A job as a program writes it, before the defaults are filled in. */
export type JobInput = z.input<typeof jobSchema>;
