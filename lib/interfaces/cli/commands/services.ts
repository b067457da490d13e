import type { Command } from 'commander';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator, Services } from '../../../client/index.js';
import {
  addClientFlags,
  addListingFlags,
  wholeNumber,
  type ClientFlags,
  type Context,
  type CommandRunner,
} from '../context.js';
import { EXIT } from '../exit.js';
import { addList } from '../nouns.js';
import { showCertificates } from '../services/certificates.js';
import { warnOfConflicts } from '../services/conflicts.js';
import { instances } from '../services/progress.js';
import { describeService, servicesTable, versionsTable } from '../services/views.js';
import { asAction } from '../verb.js';
import { YES_HELP, confirmReplacement, type ConfirmFlags } from '../volumes/confirm.js';
import { changing, serviceVerb } from './change-service.js';
import { addMoveVerb } from './services-move.js';
import { addRebalanceVerb } from './services-rebalance.js';
import { addSeveralVerbs } from './services-several.js';
import { usingOperator, withOperator } from './with-operator.js';

interface ShowFlags extends ClientFlags {
  readonly spec?: boolean;
  readonly at?: string;
}

export function addServices(program: Command, run: CommandRunner): void {
  const noun = program.command('services').description('List the services');
  const reading = (
    verb: Command,
    read: (context: Context<ShowFlags>, operator: Operator, name: string) => Promise<void>,
  ): void => {
    verb.action(
      asAction(
        run,
        usingOperator(async (context: Context<ShowFlags>, operator) => {
          await read(context, operator, String(verb.processedArgs[0]));
        }),
      ),
    );
  };
  addList(noun, run, (context) =>
    withOperator(context, async ({ services }) => {
      const listing = await services.list({ details: context.json, withoutVolumes: !context.json });
      context.print(listing, () => servicesTable(listing.items, Date.now()));
      return EXIT.done;
    }),
  );
  const shower = serviceVerb(noun, 'show', 'Show a service with its deployment and instances')
    .option('--spec', 'print its spec as YAML that `tepui apply` accepts')
    .option('--at <version>', 'print the spec of an earlier version');
  reading(addListingFlags(shower), show);
  reading(addClientFlags(serviceVerb(noun, 'versions', 'List the versions of a service')), printVersions);
  addChanges(noun, run);
  addMoveVerb(noun, run);
}

export async function printVersions(context: Context, { services }: Operator, name: string): Promise<void> {
  const items = await services.versions(name);
  context.print({ items }, () => versionsTable(items, Date.now()));
}

async function show(context: Context<ShowFlags>, operator: Operator, name: string): Promise<void> {
  const { services } = operator;
  const { spec: wantsSpec, at } = context.flags;
  const service = await services.get(name);
  if (wantsSpec !== true && at === undefined) {
    context.print(service, () => describeService(service, Date.now()));
    await warnOfConflicts(context, services, name);
    if (service.spec && !context.json) await showCertificates(context, operator, [service.spec], false);
    // Marathon's API has no place for warnings. The schemas take long to load, so other services do without.
    if (service.spec?.annotations['marathon'] === undefined || context.json) return;
    const [{ keyed, specWarnings }, { warningLines }] = await Promise.all([
      import('../../../workloads/spec/index.js'),
      import('../services/warnings.js'),
    ]);
    return context.io.err(
      warningLines(specWarnings(service.spec).map((one) => ({ kind: 'service', name, message: keyed(one) }))),
    );
  }
  const wanted = at === undefined ? null : wholeNumber('--at', at, 1);
  const spec =
    wanted === null
      ? service.spec
      : (await services.versions(name)).find(({ version }) => version === wanted)?.spec;
  if (!spec)
    throw new TepuiError(
      'USAGE',
      `${name} has no version ${wanted}; see \`tepui services versions ${name}\``,
    );
  const [{ stringify }, { withoutDefaults }, { specFileReplacer }] = await Promise.all([
    import('yaml'),
    import('../../../workloads/spec/index.js'),
    import('../../../workloads/spec-files/read/index.js'),
  ]);
  context.print(spec, () => stringify(withoutDefaults(spec), specFileReplacer, { lineWidth: 0 }));
}

/** A Compose service can have a volume that its file does not show. The command has done its work, so a failure here is ignored. */
async function sharingWarnings(services: Services, name: string): Promise<string[]> {
  const service = await services.get(name).catch(() => undefined);
  const volumes = service?.spec?.sharedVolumes.map(({ from }) => from) ?? [];
  if (volumes.length === 0 || !service!.manager.startsWith('compose:')) return [];
  return [`all instances of ${name} run on one agent, and share ${volumes.join(', ')}`];
}

function addChanges(noun: Command, run: CommandRunner): void {
  const scale = serviceVerb(noun, 'scale', 'Set the number of instances').argument(
    '<instances>',
    'the new number',
  );
  changing(scale, run, (name, text) => {
    const count = wholeNumber('the number of instances', text, 0);
    return {
      make: (services) => services.scale(name, count),
      begun: `scaling to ${instances(count)}`,
      ...(count > 1 && { warnings: (services) => sharingWarnings(services, name) }),
    };
  });
  addSeveralVerbs(noun, run);
  addRebalanceVerb(noun, run);
  for (const [verb, description, done] of [
    ['kill', 'Stop one instance; another takes its place, with the same volumes', 'is being stopped'],
    [
      'replace',
      'Delete the volumes of a stateful instance, and start it anew on any agent',
      'is being replaced',
    ],
  ] as const) {
    const command = serviceVerb(noun, verb, description).argument('<instance>', 'its id or ordinal');
    if (verb === 'replace') command.option('--yes', YES_HELP);
    addClientFlags(command).action(
      asAction(
        run,
        usingOperator(async (context: Context<ConfirmFlags>, operator, name: string, instance: string) => {
          if (verb === 'replace') await confirmReplacement(context, operator, name, instance);
          context.print(
            { name, ...(await operator.services[verb](name, instance)) },
            () => `${name}: instance ${instance} ${done}\n`,
          );
        }),
      ),
    );
  }
}
