// A new service's name must not take what belongs to a service that the caller may not change.
import type { Access } from '../../auth/index.js';
import { TepuiError } from '../../base/index.js';
import { serviceLabels, type Spec } from '../../spec/index.js';
import type { World } from '../engine/world.js';
import { ServiceRecords } from '../services/records.js';
import { mayWrite } from './rights.js';

/** `all` are the services as they would be. Throws PERMISSION_DENIED. */
export function checkNames(
  world: World,
  access: Access,
  created: readonly Spec[],
  all: Iterable<Spec>,
): void {
  if (created.length === 0) return;
  const foreign = new Map(
    [...all].filter((spec) => !mayWrite(access, spec)).map((spec) => [serviceLabels(spec.name), spec]),
  );
  for (const { name } of created) {
    const refuse = (why: string): never => {
      throw new TepuiError('PERMISSION_DENIED', `service ${name}: name: ${why}; choose another name`);
    };
    // The owner of those volumes could not apply its service again while the name is in use.
    if (
      new ServiceRecords(world, name)
        .slots()
        .some(({ role }) => !access.allows('service.write', { role, name }))
    )
      refuse("another team's removed service keeps its volumes under it");
    const [first = '', ...rest] = serviceLabels(name).split('.');
    const other = foreign.get(rest.join('.'));
    if (other?.kind !== 'service') continue;
    if ((other.stateful && /^\d+$/.test(first)) || other.ports.some((port) => port.name === first))
      refuse("in DNS it stands for an instance or a port of another team's service");
  }
}
