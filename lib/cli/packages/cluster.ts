import { TepuiError } from '../../base/index.js';
import type { Operator, Service } from '../../client/index.js';
import {
  endpointsIn,
  findRecord,
  operationsOf,
  recordsIn,
  type HeldRecord,
  type Installation,
  type Operations,
} from '../../packages/index.js';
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

export function operationsIn(services: readonly Service[], installation: Installation): Operations {
  return operationsOf(installation, endpointsIn(services, installation.name, false));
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
