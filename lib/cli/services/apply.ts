import { loadSpecs, withPlaces } from '../../spec/read/index.js';
import { withOperator } from '../commands/with-operator.js';
import type { ClientFlags, Context } from '../context.js';
import { EXIT } from '../exit.js';
import { describeChanges } from './diff.js';
import { follow } from './follow.js';

export interface ApplyFlags extends ClientFlags {
  readonly file: readonly string[];
  readonly validate?: boolean;
  readonly dryRun?: boolean;
  readonly prune?: boolean;
  readonly manager?: string;
  readonly detach?: boolean;
}

export async function apply(context: Context<ApplyFlags>): Promise<number> {
  const { file, validate, dryRun = false, prune, manager, detach } = context.flags;
  const loaded = loadSpecs(file.map((name) => (name === '-' ? '/dev/stdin' : name)));
  const specs = loaded.map(({ spec }) => spec);
  if (validate === true) {
    context.print({ items: specs }, () =>
      specs.map(({ kind, name }) => `${kind} ${name} is valid\n`).join(''),
    );
    return EXIT.done;
  }
  return withOperator(context, async (operator) => {
    const { index, changes } = await operator.services
      .apply(specs, { dryRun, prune, manager })
      .catch((error: unknown) => {
        throw withPlaces(error, loaded);
      });
    context.print(
      { index, dryRun, changes },
      () => describeChanges(changes) + (dryRun ? 'Dry run: nothing was changed.\n' : ''),
    );
    if (dryRun || detach === true) return EXIT.done;
    const awaited = changes
      .filter(({ kind }) => kind === 'service')
      .map(({ name, action, version }) => ({ name, version: action === 'delete' ? null : version }));
    return follow(context, operator, awaited);
  });
}
