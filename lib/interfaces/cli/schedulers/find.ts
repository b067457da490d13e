import type { Command } from 'commander';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator, SchedulerSummary } from '../../../client/index.js';
import type { ClientFlags, Context } from '../context.js';
import { printable } from '../table.js';

export interface SchedulerFlags extends ClientFlags {
  readonly principal?: string;
  readonly yes?: boolean;
}

const MAX_LISTED = 10;

/** Adds a verb whose first argument names a scheduler. */
export function addSchedulerVerb(noun: Command, name: string, description: string): Command {
  return noun
    .command(name)
    .description(description)
    .argument('<scheduler>', 'its name')
    .option('--principal <name>', "its principal, if several use the name; '' for none");
}

/** Throws USAGE if several principals have a scheduler with this name, and `--principal` chooses none. */
export async function findScheduler(
  { flags: { principal } }: Context<SchedulerFlags>,
  operator: Operator,
  name: string,
): Promise<SchedulerSummary | undefined> {
  const { items } = await operator.schedulers({ name });
  const found = items.filter((one) => one.name === name && (principal ?? one.principal) === one.principal);
  if (found.length <= 1) return found[0];
  const principals = found.slice(0, MAX_LISTED).map((one) => JSON.stringify(one.principal));
  const choice = `${principals.join(', ')}${found.length > MAX_LISTED ? ', …' : ''}`;
  const message = `${found.length} schedulers are called ${JSON.stringify(name)}; give --principal with one of ${choice}`;
  throw new TepuiError('USAGE', printable(message));
}

/** Like `findScheduler`, but throws UNKNOWN_SCHEDULER if there is none. */
export async function requireScheduler(
  context: Context<SchedulerFlags>,
  operator: Operator,
  name: string,
): Promise<SchedulerSummary> {
  const scheduler = await findScheduler(context, operator, name);
  if (scheduler === undefined) throw unknownScheduler(name);
  return scheduler;
}

export function unknownScheduler(name: string, advice = ''): TepuiError {
  return new TepuiError(
    'UNKNOWN_SCHEDULER',
    printable(`no scheduler matches ${JSON.stringify(name)}${advice}`),
  );
}
