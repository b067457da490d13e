/** The installation that `tepui backups recover --as` makes beside its original. */
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import * as packages from '../../../platform/packages/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { Context } from '../context.js';
import { beyondAuthor, withAuthor } from './author.js';
import { allServices } from './cluster.js';
import { deploy, type DeployFlags } from './deploy.js';

export interface PackageCopy {
  /** The name of the installation that is copied. */
  readonly original: string;
  /** Undefined unless exactly one of its volumes has an archive. */
  readonly resources: api.RestoreBackupsRequestCopyResources | undefined;
  install(): Promise<number>;
}

/** Checks the copy by a dry run. Undefined unless `given` is an installation, or one of its services. */
export async function planCopy(
  context: Context<DeployFlags>,
  operator: Operator,
  given: string,
  name: string,
): Promise<PackageCopy | undefined> {
  const { flags, io } = context;
  const services = await allServices(operator);
  const [original = '', member = ''] = given.replace(/^\//, '').split('/');
  const isPackaged =
    member === '' ||
    services.some((one) => one.name === given && one.manager === packages.managerOf(original));
  const held = isPackaged ? packages.findRecord(services, original) : undefined;
  if (held === undefined && flags.set !== undefined)
    throw new TepuiError('USAGE', `${given} is not an installed package; leave out --set`);
  if (held === undefined) return undefined;
  if (!packages.NAME.test(name))
    throw new TepuiError('USAGE', '--as must be lower-case letters, digits and dashes, at most 40');
  if (packages.findRecord(services, name) !== undefined)
    throw new TepuiError('USAGE', `${name} is already installed; choose another name with --as`);
  if (services.some((one) => one.name.split('/')[0] === name))
    throw new TepuiError('USAGE', `${name} is a service or a group; choose another name with --as`);
  const { installation, holder, author } = await withAuthor(context, operator, services, held);
  if (author !== null) throw beyondAuthor(author, 'install a copy of it');
  const found = packages.loadPackage(installation.origin);
  const { copyWith } = packages.renderNeeds(
    found,
    packages.parameterValues(found, installation.settings, installation.params),
  );
  const changed: Record<string, string> = {
    ...Object.fromEntries(Object.entries(copyWith).map(([key, value]) => [key, String(value)])),
    ...packages.parseKeyValues('--set', flags.set ?? [], Object.keys(packages.parametersOf(found))),
  };
  // The files suit the parameters that can never change, such as their owner.
  const staysBound = (key: string): boolean =>
    !(key in changed) || packages.parametersOf(found)[key]?.change === 'never';
  const model = {
    ...installation,
    id: packages.installationId(`${(await operator.statusOnceLed()).clusterId}`, name),
    settings: { ...installation.settings, ...changed },
    params: Object.fromEntries(Object.entries(installation.params).filter(([key]) => staysBound(key))),
    // Uninstalling the copy deletes the secrets that its record lists.
    generatedSecrets: undefined,
  };
  const deployment = { context, operator, found, name, before: { installation: model, holder, author } };
  const silent = new Context<DeployFlags>(
    { ...io, out: () => {}, err: () => {} },
    { ...flags, dryRun: true },
  );
  await deploy({ ...deployment, context: silent }, false);
  const params = packages.parameterValues(found, model.settings, model.params);
  const resources = packages
    .renderPreview(found, { ...model, name, params }, packages.endpointsIn(services, name, true))
    .flatMap((spec) => (spec.kind === 'service' ? spec : []))
    .flatMap(({ cpus, mem, volumes }) =>
      volumes
        .filter(({ backup }) => backup && backup.archive !== undefined)
        .map(({ size }) => ({ cpus, mem_mb: mem, size_mb: Math.floor(size) })),
    );
  return {
    original,
    resources: resources.length === 1 ? resources[0] : undefined,
    install: () => deploy(deployment, false),
  };
}
