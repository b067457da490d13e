import type { Logger } from '../../../base/primitives/index.js';
import { NO_RESOURCES, add, fromMesos, shortages, type Resources } from '../../../base/resources/index.js';
import type { Container } from './types.js';

/** Warns if the agent has restarted with fewer resources than its tasks hold. The tasks keep running. */
export function warnOfShortage(
  { resources, logger }: { readonly resources: Resources; readonly logger: Logger },
  containers: readonly Container[],
): void {
  const held = containers
    .flatMap((container) => [container.executor ?? {}, ...container.tasks()])
    .reduce((sum, { resources = [] }) => add(sum, fromMesos(resources)), NO_RESOURCES);
  for (const shortage of shortages(held, resources)) logger.warn({}, shortage);
}
