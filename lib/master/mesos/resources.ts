import { TepuiError } from '../../base/index.js';
import { fromMesos, type Resources } from '../../resources/index.js';
import type { mesos } from '../../wire/index.js';

/** Resources that the allocator can account for. `field` is the path of the list. Throws INVALID_ARGUMENT or UNSUPPORTED. */
export function resourcesOf(list: readonly mesos.Resource[] | undefined, field: string): Resources {
  const resources = fromMesos(list, field);
  const special = resources.find(({ traits }) => traits !== null);
  if (special === undefined) return resources;
  throw new TepuiError(
    'UNSUPPORTED',
    `${field}: ${special.name} is reserved, revocable, shared or a volume, which this release does not support`,
  );
}
