/** `tepui install` and `tepui upgrade`. */
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator, Service } from '../../../client/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import * as packages from '../../../platform/packages/index.js';
import type { PackageInstallation, PackageNeeds, Package } from '../../../platform/packages/index.js';
import { withOperator } from '../commands/with-operator.js';
import type { Context } from '../context.js';
import { DRY_RUN_LINE } from '../dry-run.js';
import { EXIT } from '../exit.js';
import { follow } from '../services/follow.js';
import { warningLines } from '../services/warnings.js';
import { apiAccessOf, grantApiAccess } from './api-access.js';
import { withAuthor, type Installed, type TrustFlags } from './author.js';
import { checkAgents, checkBalancerAddresses } from './check-agents.js';
import { allServices, countHosts, installed, operationsIn } from './cluster.js';
import { generateSecrets, generatedSecretNames } from './generated-secrets.js';
import { checkDeployment, recordedOrigin } from './redeploy-checks.js';
import { checkMayTrust, prepareRegistry, trustRegistry } from './registry.js';
import { checkKeepsInstances } from './scaled.js';
import { sendSoftware } from './send-software.js';
import { planSoftware, type SoftwareFlags } from './software.js';
import { runSteps } from './steps.js';
import { printInstallation } from './views.js';
import { installationWarnings } from './warnings.js';
import { grantZooKeeper, zooKeeperOf } from './zookeeper.js';

export interface DeployFlags extends TrustFlags, SoftwareFlags {
  readonly name?: string;
  readonly from?: string;
  readonly set?: readonly string[];
  readonly floatingAddress?: string;
  readonly dryRun?: boolean;
  readonly abandonVolumes?: boolean;
}

interface Deployment {
  readonly context: Context<DeployFlags>;
  readonly operator: Operator;
  readonly found: Package;
  readonly name: string;
  readonly before: Installed | undefined;
  /** Another command installs it on the way, and prints no summary. */
  readonly isIncidental?: boolean;
}

function choicesOf(
  { flags }: Context<DeployFlags>,
  found: Package,
  before?: PackageInstallation,
  hosts?: number,
) {
  const { set = [], floatingAddress } = flags;
  const pairs = floatingAddress === undefined ? set : [...set, `floatingAddress=${floatingAddress}`];
  const given = packages.parseKeyValues('--set', pairs, Object.keys(packages.parametersOf(found)));
  const settings = { ...before?.settings, ...given };
  const params = packages.parameterValues(found, settings, before?.params, hosts);
  return { given, settings, params, needs: packages.renderNeeds(found, params) };
}

export async function fetchSoftware(context: Context<DeployFlags>, given: string): Promise<number> {
  const found = packages.loadPackage(given);
  const { archives } = await planSoftware({ context, found, ...choicesOf(context, found) });
  const items = Object.entries(archives).map(([key, { uri }]) => ({ key, uri }));
  context.print({ items }, () => items.map(({ key, uri }) => `${key}=${uri}\n`).join(''));
  return EXIT.done;
}

export function install(context: Context<DeployFlags>, given: string): Promise<number> {
  const found = packages.loadPackage(given);
  const { name = found.name } = context.flags;
  if (!packages.NAME.test(name))
    throw new TepuiError('USAGE', '--name must be lower-case letters, digits and dashes, at most 40');
  const { given: settings } = choicesOf(context, found);
  return withOperator(context, async (operator) => {
    const services = await allServices(operator);
    const record = packages.findRecord(services, name);
    const before = record && (await withAuthor(context, operator, services, record));
    if (before !== undefined && !packages.isSameInstallation(before.installation, found, settings))
      throw new TepuiError(
        'USAGE',
        `${name} is already installed. Change it with \`tepui upgrade ${name}\`, or install another with --name`,
      );
    return deploy({ context, operator, found, name, before }, false);
  });
}

/** Installs a package of the catalogue with its defaults, for another command. */
export async function installDefault(context: Context, operator: Operator, name: string): Promise<number> {
  if (packages.findRecord(await allServices(operator), name) !== undefined)
    throw new TepuiError('USAGE', `another installation has the name ${name}; uninstall it`);
  const found = packages.loadPackage(name);
  return deploy({ context, operator, found, name, before: undefined, isIncidental: true }, false);
}

export function upgrade(context: Context<DeployFlags>, name: string): Promise<number> {
  return withOperator(context, async (operator) => {
    const services = await allServices(operator);
    const before = await withAuthor(context, operator, services, installed(services, name));
    const found = packages.loadPackage(context.flags.from ?? recordedOrigin(before));
    if (found.name !== before.installation.package)
      throw new TepuiError(
        'USAGE',
        `${name} is an installation of ${before.installation.package}, not of ${found.name}`,
      );
    return deploy({ context, operator, found, name, before }, true);
  });
}

async function prepare({ context, operator, found, name, before: record }: Deployment) {
  const before = record?.installation;
  const status = await operator.statusOnceLed();
  const hosts = Object.values(found.parameters).some(packages.dependsOnHosts)
    ? await countHosts(operator)
    : undefined;
  const { given, settings, params, needs } = choicesOf(context, found, before, hosts);
  const zookeeper = needs.zookeeper ? await zooKeeperOf(context, operator, status, name) : undefined;
  if (needs.registry !== undefined) await checkMayTrust(operator);
  const { shipments, ...software } = await planSoftware({ context, operator, found, needs, given, record });
  const installation: PackageInstallation = {
    name,
    package: found.name,
    version: found.version,
    origin: found.origin,
    id: before?.id ?? packages.installationId(`${status.clusterId}`, name),
    settings,
    params,
    zookeeper,
    api: needs.api && (await apiAccessOf(context, operator, status, needs.api)),
    registry: needs.registry,
    generatedSecrets: generatedSecretNames(name, needs, before),
    operations: packages.operationsSection(found),
    ...software,
  };
  return { installation, needs, shipments };
}

async function checkOwnership(
  operator: Operator,
  services: readonly Service[],
  specs: readonly Spec[],
  name: string,
) {
  const jobs = (await operator.jobs.list(`${name}/`)).items;
  for (const spec of [...specs, { kind: 'service', name: packages.agentCheckName(name) }]) {
    const other = (spec.kind === 'job' ? jobs : services).find((one) => one.name === spec.name);
    if (other !== undefined && other.manager !== packages.managerOf(name))
      throw new TepuiError(
        'USAGE',
        `the ${spec.kind} ${spec.name} exists and is not of this package; choose another --name`,
      );
  }
}

/** The masters name a key of a spec that the user did not write. */
function withSizeAdvice(error: unknown, { params }: PackageInstallation): unknown {
  if (!(error instanceof TepuiError)) return error;
  const [, key] = /\b(cpus|mem|disk|volumes): [^:]* is more than any agent has/.exec(error.message) ?? [];
  if (key === undefined) return error;
  const names = Object.keys(params).filter((one) =>
    one.toLowerCase().includes(key === 'volumes' ? 'disk' : key),
  );
  if (names.length === 0) return error;
  const flags = names.map((one) => `--set ${one}=VALUE`).join(' or ');
  return new TepuiError(error.code, `${error.message}; ask for less with ${flags}`, { cause: error });
}

export async function deploy(deployment: Deployment, upgrading: boolean): Promise<number> {
  const { context, operator, found, name, before } = deployment;
  const author = before?.author ?? null;
  const { installation, needs, shipments } = await prepare(deployment);
  const services = await allServices(operator);
  const running = services
    .filter(({ manager, instances }) => manager === packages.managerOf(name) && instances.length > 0)
    .map((one) => one.name);
  if (before !== undefined)
    packages.checkStopped(found, before.installation.params, installation.params, running);
  const render = (params: PackageInstallation['params']): Spec[] =>
    packages.renderPreview(found, { ...installation, params }, packages.endpointsIn(services, name, true));
  const preview = render(installation.params);
  if (author !== null) checkDeployment(author, installation, needs, preview);
  await checkOwnership(operator, services, preview, name);
  checkKeepsInstances(services, preview, () =>
    render({ ...installation.params, ...before?.installation.params }),
  );
  await checkBalancerAddresses(operator, installation);
  const { abandonVolumes } = context.flags;
  const options = { manager: packages.managerOf(name), prune: true, dryRun: true, abandonVolumes };
  const { changes, warnings: doubts } = await operator.services
    .apply(preview, options)
    .catch((error: unknown) => {
      throw withSizeAdvice(error, installation);
    });
  const warnings = installationWarnings(installation, preview, doubts);
  context.io.err(warningLines(warnings));
  if (context.flags.dryRun === true) {
    const items = changes.map(({ kind, name, action }) => ({ kind, name, removed: action === 'delete' }));
    const lines = items.map((one) => `would ${one.removed ? 'remove' : 'apply'} ${one.kind} ${one.name}\n`);
    context.print({ items, specs: preview, warnings }, () => lines.join('') + DRY_RUN_LINE);
    return EXIT.done;
  }
  if (warnings.length > 0) context.print({ warnings }, () => '');
  const hook = async (which: 'afterInstall' | 'beforeUpgrade' | 'afterUpgrade'): Promise<number> => {
    const present = await allServices(operator);
    const record = which === 'beforeUpgrade' ? before! : { installation, holder: preview[0]!, author };
    return runSteps(context, operator, record, operationsIn(present, record.installation).hooks[which], []);
  };
  const stages = [
    () => checkAgents(context, operator, installation, needs, author?.holder),
    async () => {
      for (const shipment of shipments) await sendSoftware(context, operator, shipment);
      return EXIT.done;
    },
    ...(upgrading ? [() => hook('beforeUpgrade')] : []),
    () => applyInOrder(deployment, installation, needs),
    () => trustRegistry(context, operator, installation),
    () => hook(upgrading ? 'afterUpgrade' : 'afterInstall'),
  ];
  for (const stage of stages) {
    const code = await stage();
    if (code === EXIT.done) continue;
    const remedy =
      code === EXIT.interrupted
        ? 'the same command continues where this one stopped'
        : 'fix the cause and repeat the command, or change parameters with `tepui upgrade`';
    context.io.err(`tepui: ${name} is not complete; ${remedy}\n`);
    return code;
  }
  if (deployment.isIncidental !== true)
    printInstallation(context, await allServices(operator), installation, found);
  return EXIT.done;
}

async function applyInOrder(
  { context, operator, found, name, before }: Deployment,
  installation: PackageInstallation,
  needs: PackageNeeds,
): Promise<number> {
  if (installation.api !== undefined)
    await grantApiAccess(context, operator, name, installation.api, needs.api!.actions);
  await generateSecrets(context, operator, name, needs);
  if (installation.registry !== undefined) await prepareRegistry(operator, name);
  if (installation.zookeeper !== undefined)
    await grantZooKeeper(context, operator, name, installation.zookeeper);
  const manager = packages.managerOf(name);
  const { abandonVolumes } = context.flags;
  const restrictedLike = before?.author?.holder;
  let services = await allServices(operator);
  const stages = packages.renderStages(found, installation, (service, port) =>
    packages.endpointsIn(services, name, true)(service, port),
  );
  let stage = stages.next();
  for (; stage.done !== true; stage = stages.next()) {
    const { changes } = await operator.services.apply(stage.value, {
      manager,
      abandonVolumes,
      restrictedLike,
    });
    const code = await follow(context, operator, changes.slice(0, 1));
    if (code !== EXIT.done) return code;
    services = await allServices(operator);
  }
  const { changes } = await operator.services.apply(stage.value, { manager, prune: true, restrictedLike });
  const removed = changes.filter(({ kind, action }) => kind === 'service' && action === 'delete');
  return follow(
    context,
    operator,
    removed.map((one) => ({ name: one.name, version: null })),
  );
}
