import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator, Service } from '../../../client/index.js';
import {
  endpointsIn,
  findRecord,
  loadPackage,
  renderOperations,
  operationsSection,
  recordsIn,
  type HeldRecord,
  type PackageInstallation,
  type Operations,
} from '../../../platform/packages/index.js';
import { withoutRight } from '../compose/role.js';
import type { Context } from '../context.js';
import { printable } from '../table.js';

export async function allServices(operator: Operator): Promise<Service[]> {
  return (await operator.services.list({ details: true })).items;
}

export function installed(services: readonly Service[], name: string): HeldRecord {
  const found = findRecord(services, name);
  if (found !== undefined) return found;
  const all = recordsIn(services).usable.map(({ installation }) => installation);
  const others = all.length === 0 ? 'no package is' : `these are: ${all.map((one) => one.name).join(', ')}`;
  throw new TepuiError('UNKNOWN_SERVICE', `${JSON.stringify(name)} is not installed; ${others}`);
}

export function operationsIn(services: readonly Service[], installation: PackageInstallation): Operations {
  return renderOperations(withSafePrune(installation), endpointsIn(services, installation.name, false));
}

/** An installation stores its commands, and the `prune` of a registry below 1.2.0 destroys multi-platform images. */
function withSafePrune(installation: PackageInstallation): PackageInstallation {
  const { operations, params } = installation;
  const commands = operations['commands'] as Record<string, unknown> | undefined;
  const stored = JSON.stringify(commands?.['prune'] ?? '');
  if (installation.package !== 'registry' || !stored.includes('--delete-untagged config.yml'))
    return installation;
  const { prune } = operationsSection(loadPackage('registry'))['commands'] as Record<string, unknown>;
  return {
    ...installation,
    // Version 1.0.0 deletes no tag.
    params: { keepTags: 2 ** 31 - 1, ...params },
    operations: { ...operations, commands: { ...commands, prune } },
  };
}

export function report(context: Context, message: string): void {
  context.print({ message }, () => `${printable(message)}\n`);
}

/** The hosts whose agents are not lost. Undefined if the caller sees none. */
export async function countHosts(operator: Operator): Promise<number | undefined> {
  const agents = await operator.agents().then(({ items }) => items, withoutRight);
  return (
    new Set(agents.filter(({ state }) => state !== 'unreachable').map((one) => one.hostname)).size ||
    undefined
  );
}
