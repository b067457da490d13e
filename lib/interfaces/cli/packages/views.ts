/** Packages and installations as text. */
import { shownReady, shownServiceState } from '../../../workloads/display/index.js';
import type { Service } from '../../../client/index.js';
import {
  catalogNames,
  loadPackage,
  managerOf,
  openPortsOf,
  parametersOf,
  recordsIn,
  type PackageInstallation,
  type OpenPort,
  type Package,
} from '../../../platform/packages/index.js';
import { withOperator } from '../commands/with-operator.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { printable, table } from '../table.js';
import { allServices, installed, operationsIn } from './cluster.js';

const columns = (...titles: string[]) => titles.map((title) => ({ title }));

export function listCatalog(context: Context): number {
  const items = catalogNames()
    .map(loadPackage)
    .map(({ name, version, description }) => ({ name, version, description }));
  const rows = items.map(({ name, version, description }) => [name, version, description]);
  context.print({ items }, () => table(columns('NAME', 'VERSION', 'DESCRIPTION'), rows));
  return EXIT.done;
}

export function showPackage(context: Context, given: string): number {
  const found = loadPackage(given);
  const { name, version, description } = found;
  const parameters = parametersOf(found);
  const rows = Object.entries(parameters).map(([key, one]) => [
    key,
    one.values?.join('|') ?? one.type,
    one.default?.includes('${') === true ? '(computed)' : (one.default ?? '(required)'),
    one.description +
      {
        any: '',
        grow: ' It can only grow.',
        stopped: ' It changes only while the services are stopped.',
        never: ' It cannot change later.',
      }[one.change],
  ]);
  context.print(
    { name, version, description, parameters },
    () =>
      `${printable(`${name} ${version}: ${description}`)}\n\n${table(columns('PARAMETER', 'TYPE', 'DEFAULT', 'MEANING'), rows)}`,
  );
  return EXIT.done;
}

function servicesOf(services: readonly Service[], installation: string): Service[] {
  return services.filter(({ manager }) => manager === managerOf(installation));
}

/** An installation is down if all of its services that should run are. */
function shownState(services: readonly Service[], { name, state }: { name: string; state: string }): string {
  const own = servicesOf(services, name);
  if (own.length > 0 && own.every((one) => one.state === 'stopped')) return 'stopped';
  const wanted = own.filter(({ desired }) => desired > 0);
  return wanted.length > 0 && wanted.every((one) => shownServiceState(one) === 'down') ? 'down' : state;
}

function summaryOf(services: readonly Service[], installation: PackageInstallation) {
  const { name, version, params } = installation;
  const own = servicesOf(services, name).map(({ name, state, ready, desired }) => ({
    name,
    state,
    ready,
    desired,
  }));
  const state = own.find((one) => one.state !== 'healthy' && one.state !== 'stopped')?.state ?? 'healthy';
  return { name, package: installation.package, version, state, params, services: own };
}

function openPortsText({ name, origin }: Package, open: readonly OpenPort[]): string {
  const rows = open.map(({ service, port, addresses }) => [service, port, addresses.join(',')]);
  const page =
    origin === name ? `docs/reference/catalog.md#${name} says` : "The package's documentation should say";
  return (
    'Warning: these servers have no authentication. Whoever reaches them can use them, whatever the policies say.\n' +
    `${table(columns('SERVICE', 'PORT', 'LISTENS ON'), rows)}${page} how to restrict access.\n`
  );
}

/** With `found`, the package that was just deployed, it also warns of servers without authentication. */
export function printInstallation(
  context: Context,
  services: readonly Service[],
  installation: PackageInstallation,
  found?: Package,
): void {
  const unauthenticated = found && openPortsOf(found, installation.name, services);
  const summary = summaryOf(services, installation);
  const { endpoints, client, commands, note } = operationsIn(services, installation);
  const described = Object.entries(commands).map(([name, { description }]) => ({ name, description }));
  const section = (titles: string[], rows: string[][]): string[] =>
    rows.length === 0 ? [] : [table(columns(...titles), rows)];
  const parts = [
    `${printable(`${summary.name} (package ${summary.package} ${summary.version}) is ${shownState(services, summary)}`)}\n`,
    ...section(
      ['SERVICE', 'STATE', 'READY'],
      servicesOf(services, summary.name).map((one) => [
        one.name,
        shownServiceState(one),
        `${shownReady(one)} of ${one.desired}`,
      ]),
    ),
    ...section(['ENDPOINT', 'ADDRESSES'], Object.entries(endpoints)),
    ...section(
      ['COMMAND', 'DOES'],
      described.map((one) => [`tepui catalog run ${summary.name} ${one.name}`, one.description]),
    ),
    ...(note === '' ? [] : [`${printable(note)}\n`]),
    ...(client === ''
      ? []
      : [`Try it:\n${client.trimEnd().replace(/^.*$/gm, (line) => `  ${printable(line)}`)}\n`]),
    ...(found && unauthenticated?.length ? [openPortsText(found, unauthenticated)] : []),
  ];
  context.print({ ...summary, endpoints, commands: described, client, note, unauthenticated }, () =>
    parts.join('\n'),
  );
}

export function showInstalled(context: Context, name: string | undefined): Promise<number> {
  return withOperator(context, async (operator) => {
    const services = await allServices(operator);
    if (name !== undefined) {
      const { installation, holder } = installed(services, name);
      if (holder.restrictedAuthor !== undefined && !context.json)
        context.io.err(
          `${printable(`${holder.restrictedAuthor} wrote this record, in the role ${holder.role}.`)}\n`,
        );
      printInstallation(context, services, installation);
      return EXIT.done;
    }
    const { usable, faults } = recordsIn(services);
    for (const fault of faults.values()) context.io.err(`tepui: warning: ${printable(fault)}\n`);
    const items = usable.map(({ installation }) => summaryOf(services, installation));
    const rows = items.map((one) => [one.name, one.package, one.version, shownState(services, one)]);
    context.print({ items }, () =>
      items.length === 0
        ? 'no package is installed; `tepui catalog` lists those that can be\n'
        : table(columns('NAME', 'PACKAGE', 'VERSION', 'STATE'), rows),
    );
    return EXIT.done;
  });
}
