import type { Command } from 'commander';
import { TepuiError } from '../../base/index.js';
import { registriesService } from '../../wire/index.js';
import { checkRegistryName } from '../build/registry-name.js';
import { addClientFlags, type ClientFlags, type Context, type Run } from '../context.js';
import { EXIT } from '../exit.js';
import { addList, addShow } from '../nouns.js';
import { table } from '../table.js';
import { withOperator } from './with-operator.js';

const { methods } = registriesService;

export function addRegistries(program: Command, run: Run): void {
  const command = program
    .command('registries')
    .description(
      'List the image registries that all agents trust and log in to; `tepui install registry` adds one',
    );
  addList(command, run, list);
  addShow(command, run, { thing: 'registry', list, by: [['<address>', 'its address', ['address']]] });
  const verb = (name: string, description: string, help: string, action: typeof use): void => {
    const one = addClientFlags(command.command(name).description(description).argument('<address>', help));
    one.action((address: string) =>
      run(one.optsWithGlobals<ClientFlags>(), (context) => action(context, address)),
    );
  };
  verb(
    'use',
    'Name in your context the registry that `tepui apply --build` pushes to',
    'one of the list, or any other, such as ghcr.io/acme',
    use,
  );
  verb('remove', "End the agents' trust in a registry, and forget its password", 'its address', remove);
}

function list(context: Context): Promise<number> {
  return withOperator(context, async (operator) => {
    const { registries } = await operator.invoke(methods.listRegistries, {});
    const items = registries.map(({ address, manager, updated_ms: updatedMs, updated_by: updatedBy }) => ({
      address,
      manager,
      updatedMs,
      updatedBy,
    }));
    const rows = items.map((one) => [one.address, one.manager, one.updatedBy]);
    context.print({ items }, () =>
      items.length === 0
        ? 'the cluster has no registry; `tepui install registry` provides one\n'
        : table(
            ['ADDRESS', 'MANAGER', 'TRUSTED BY'].map((title) => ({ title })),
            rows,
          ),
    );
    return EXIT.done;
  });
}

async function use(context: Context, registry: string): Promise<number> {
  checkRegistryName(registry);
  const name = context.saveRegistry(registry);
  if (name === null)
    throw new TepuiError(
      'USAGE',
      'this cluster has no saved context; make one with `tepui context add`, or give `tepui apply` --registry',
    );
  context.print({ name, registry }, () => `context ${name} names the registry ${registry}\n`);
  return EXIT.done;
}

function remove(context: Context, address: string): Promise<number> {
  return withOperator(context, async (operator) => {
    await operator.invoke(methods.removeRegistry, { address });
    context.print({ address }, () => `agents no longer trust the registry ${address}\n`);
    return EXIT.done;
  });
}
