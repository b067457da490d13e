/** `tepui schedulers submit`. */
import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import path from 'node:path';
import type { Command } from 'commander';
import { TepuiError, UNITS, shellWord } from '../../../base/primitives/index.js';
import type { FileReference, Operator, RunSpec, ScheduledTaskRecord } from '../../../client/index.js';
import { usingOperator } from '../commands/with-operator.js';
import {
  addClientFlags,
  asUsage,
  collect,
  positive,
  wholeNumber,
  type CommandRunner,
  type Context,
} from '../context.js';
import { durationFlag } from '../durations.js';
import { EXIT } from '../exit.js';
import { pairsOf, scalarsOf, type ResourceFlags } from '../run/task-flags.js';
import { schedulerCommand } from '../scheduler-details.js';
import { printable } from '../table.js';
import { gitIgnoredOption, type UploadFlags } from '../upload/flag.js';
import { asAction } from '../verb.js';
import { addSchedulerVerb, findScheduler, unknownScheduler, type SchedulerFlags } from './find.js';
import { taskDetails, taskJson } from './task-text.js';
import { note, untilEnded, withScheduler } from './wait.js';

interface SubmitFlags extends SchedulerFlags, ResourceFlags, UploadFlags {
  readonly id?: string;
  readonly wait?: boolean;
  readonly create?: boolean;
  readonly cpus: string;
  readonly mem: string;
  readonly image?: string;
  readonly env?: readonly string[];
  readonly secret?: readonly string[];
  readonly volume?: readonly string[];
  readonly input?: readonly string[];
  readonly output?: readonly string[];
  readonly role?: string;
  readonly user?: string;
  readonly retries: string;
  readonly priority: string;
  readonly timeLimit?: string;
}

export function addSubmit(noun: Command, run: CommandRunner): void {
  const verb = addSchedulerVerb(noun, 'submit', 'Queue a task, which then runs without this command')
    .argument(
      '[command...]',
      'the program and its arguments, after --; they are not passed to a shell. Optional with --image',
    )
    .option('--id <id>', "the task's id; an id that exists does not run again (default: random)")
    .option('--wait', 'wait for the result and show it; exits with 1 if the task fails')
    .option('--create', 'create the scheduler if there is none')
    .option('--cpus <number>', 'CPUs', '0.1')
    .option('--mem <size>', 'memory, such as 512M; a number is megabytes', '128')
    .option('--gpus <count>', 'GPUs')
    .option('--resource <name=amount>', 'another scalar resource, such as disk=512; repeatable', collect)
    .option('--image <reference>', "run in this container image; a command replaces the image's entrypoint")
    .option('--env <name=value>', 'an environment variable; repeatable', collect)
    .option('--secret <name=secret>', 'a variable whose value is a stored secret; repeatable', collect)
    .option('--volume <id>', 'a persistent volume of the role; repeatable', collect)
    .option(
      '--input <[path=]file>',
      'upload this file or directory, which the task finds at the path (default: its name); repeatable',
      collect,
    )
    .addOption(gitIgnoredOption())
    .option('--output <path>', 'store this file or directory when the task succeeds; repeatable', collect)
    .option('--role <role>', "use only this one of the scheduler's roles")
    .option('--user <name>', 'the user to run as on agents that run as root')
    .option('--retries <count>', 'how often to try again after a failure', '0')
    .option('--priority <number>', 'tasks with a higher one start first', '0')
    .option('--time-limit <duration>', 'an attempt that runs longer is stopped, and counts as failed');
  addClientFlags(verb).action(asAction(run, usingOperator(submit)));
}

async function submit(
  context: Context<SubmitFlags>,
  operator: Operator,
  name: string,
  argv: readonly string[],
): Promise<number> {
  const { flags } = context;
  const spec = specOf(flags, argv);
  const inputs = inputsOf(flags.input ?? []);
  const found = await findScheduler(context, operator, name);
  if (found === undefined && flags.create !== true) throw unknownScheduler(name, '; --create creates it');
  const principal = found?.principal ?? flags.principal;
  const options = {
    name,
    ...(principal !== undefined && { principal }),
    // These two settings count only for a new scheduler.
    ...(flags.role !== undefined && { roles: [flags.role] }),
    gpus: found?.settings?.gpus ?? true,
  };
  const readTask = (): Promise<ScheduledTaskRecord> =>
    operator.scheduledTasks.get({ name, principal }, spec.id);
  let isSubmitted = false;
  const code = await withScheduler(context, options, spec.id, async (scheduler, signal) => {
    const references: [string, FileReference][] = [];
    for (const [target, file] of inputs)
      references.push([target, await scheduler.upload(file, { signal, gitIgnored: flags.gitIgnored })]);
    const before = flags.id === undefined ? null : await readTask().catch(() => null);
    await scheduler.submit({ ...spec, inputs: Object.fromEntries(references) });
    isSubmitted = true;
    if (before?.state === 'waiting' || before?.state === 'running')
      note(context, `the task is already ${before.state}, and was not added again`);
    else if (before !== null) {
      const forget = schedulerCommand('forget', { name, principal: principal ?? '' }, spec.id);
      note(
        context,
        `the task has already run, and keeps its result; to run it again, use \`${forget}\` first`,
      );
    }
    const earlierState = before?.state ?? null;
    if (flags.wait !== true) {
      context.print({ id: spec.id, earlierState }, () => `${printable(spec.id)}\n`);
      return EXIT.done;
    }
    await untilEnded(context, scheduler, spec.id);
    const task = await readTask();
    context.print({ ...taskJson(task, true), earlierState }, () => taskDetails(task));
    return task.state === 'succeeded' ? EXIT.done : EXIT.endedBadly;
  });
  if (code === EXIT.interrupted && isSubmitted) {
    const cancel = schedulerCommand('cancel', { name, principal: principal ?? '' }, spec.id);
    note(context, `the task goes on; \`${cancel}\` cancels it`);
  }
  return code;
}

function specOf(flags: SubmitFlags, argv: readonly string[]): RunSpec & { readonly id: string } {
  const { id = randomBytes(8).toString('hex'), image, role, user, timeLimit } = flags;
  if (argv[0] === '' || (argv[0] ?? image) === undefined)
    throw new TepuiError('USAGE', 'no command given after --');
  if (id === '') throw new TepuiError('USAGE', '--id must not be empty');
  return {
    id,
    ...(argv.length > 0 && { command: argv as readonly [string, ...string[]] }),
    ...(image !== undefined && { image }),
    ...(role !== undefined && { role }),
    ...(user !== undefined && { user }),
    ...(timeLimit !== undefined && { timeoutMs: durationFlag('--time-limit', timeLimit, 1) }),
    cpus: positive('--cpus', flags.cpus, UNITS.cpus),
    memMb: positive('--mem', flags.mem, UNITS.megabytes),
    scalars: scalarsOf(flags),
    env: Object.fromEntries(pairsOf('--env', flags.env)),
    secrets: Object.fromEntries(pairsOf('--secret', flags.secret)),
    volumes: [...new Set(flags.volume)],
    outputs: [...new Set(flags.output)],
    retries: wholeNumber('--retries', flags.retries, 0),
    priority: wholeNumber('--priority', flags.priority, -(2 ** 31)),
  } as RunSpec & { readonly id: string };
}

/** Returns the local file for each path in the sandbox. Throws USAGE before anything is uploaded. */
function inputsOf(texts: readonly string[]): Map<string, string> {
  const inputs = new Map<string, string>();
  for (const text of texts) {
    const [target, file] = text.includes('=')
      ? pairsOf('--input', [text])[0]!
      : [path.basename(path.resolve(text)), text];
    asUsage('--input', () => statSync(file));
    if (inputs.has(target))
      throw new TepuiError(
        'USAGE',
        `two inputs are called ${target}; rename one, as in --input ${shellWord(`other=${file}`)}`,
      );
    inputs.set(target, file);
  }
  return inputs;
}
