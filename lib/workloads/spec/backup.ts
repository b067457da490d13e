/** The key `backup`, with which a volume overrides the cluster's settings for backups. */
import { z } from 'zod';
import { command, line, megabytes, seconds, serviceName } from './fields.js';
import { normalizeSchedule, scheduleFault } from './schedules/schedule.js';
import { normalizeTimeZone, timeZoneFault } from './schedules/time-zones.js';
import { issueReporter } from './workload.js';

const section = z.strictObject({
  schedule: z
    .string()
    .min(1)
    .max(4096)
    .overwrite(normalizeSchedule)
    .pipe(line)
    .optional()
    .describe("When the volume is saved, written as a job's schedule. Default: the cluster's."),
  timeZone: line
    .overwrite(normalizeTimeZone)
    .optional()
    .describe('The time zone of `schedule`. Default: UTC.'),
  dump: command
    .optional()
    .describe('A command that runs inside an instance that uses the volume. Its output is saved.'),
  dumpTimeout: seconds
    .min(1)
    .max(7 * 86_400)
    .optional()
    .describe('How long `dump` may take, up to 7 days. Default: 6 hours.'),
  verify: command
    .optional()
    .describe(
      "A command that checks a restored copy of the newest backup, in the service's image and without a network.",
    ),
  verifyEvery: seconds
    .min(60)
    .max(366 * 86_400)
    .optional()
    .describe('How often `verify` runs. Default: 1 day.'),
  verifyTimeout: seconds
    .min(1)
    .max(7 * 86_400)
    .optional()
    .describe('How long `verify` may take, up to 7 days. Default: 1 hour.'),
  verifyMem: megabytes.min(128).optional().describe("The memory for `verify`. Default: the service's."),
  service: serviceName
    .optional()
    .describe("Which of a shared volume's users runs `dump`, and lends its image to `verify`."),
  archive: z
    .string()
    .regex(/^\w[\w.-]{0,63}$/, 'must be the name of a directory at the top of the volume, such as spool')
    .optional()
    .describe('A directory of the volume in which a database spools its log, for `tepui backups recover`.'),
  archiveKeep: seconds
    .min(1)
    .max(35 * 86_400)
    .optional()
    .describe('How far back `archive` reaches, up to 35 days. Default: 7 days.'),
  files: z.boolean().optional().describe('With `false`, only the dump is saved. Default: true.'),
});

export const backup = z
  .union([z.boolean(), section])
  .transform((given, context): false | z.output<typeof section> => {
    if (typeof given === 'boolean') return given && {};
    const refuse = issueReporter(context);
    const { schedule, timeZone = 'UTC', dump } = given;
    const zoneFault = timeZoneFault(timeZone);
    const fault = zoneFault ?? (schedule === undefined ? null : scheduleFault(schedule, timeZone));
    if (fault !== null) refuse([zoneFault === null ? 'schedule' : 'timeZone'], fault);
    else if (schedule === undefined && given.timeZone !== undefined)
      refuse(['timeZone'], 'has no effect without schedule: add one, or remove it');
    for (const key of ['verifyEvery', 'verifyTimeout', 'verifyMem'] as const)
      if (given.verify === undefined && given[key] !== undefined)
        refuse([key], 'has no effect without verify: add the command, or remove it');
    if ((dump ?? given.verify) === undefined && given.service !== undefined)
      refuse(['service'], 'has no effect without dump or verify: add the command, or remove it');
    if (dump === undefined && given.dumpTimeout !== undefined)
      refuse(['dumpTimeout'], 'has no effect without dump: add the command, or remove it');
    if (dump === undefined && given.files === false)
      refuse(['files'], 'can be false only with dump. To save nothing, write `backup: false`');
    if (given.archive === undefined && given.archiveKeep !== undefined)
      refuse(['archiveKeep'], 'has no effect without archive: add the directory, or remove it');
    if (given.archive !== undefined && given.files === false)
      refuse(['archive'], 'needs backups of the files to start from: remove `files: false`');
    return given;
  })
  .optional()
  .describe('How the volume is saved once backups are configured. With `false`, it is left out.');

export type BackupSpec = NonNullable<z.output<typeof backup>>;
