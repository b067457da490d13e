import { createHash } from 'node:crypto';
import { remembered } from '../../../../base/primitives/index.js';
import type { api } from '../../../../protocol/wire/index.js';

type Named = Pick<api.DiscoveredService, 'name' | 'role' | 'created_ms'>;

/** Returns the key of a service's counts and access log. A later service of the same name gets another key. */
export const trafficOwner: (service: Named) => string = remembered(({ name, role, created_ms }: Named) =>
  createHash('sha256').update(`${name} ${role} ${created_ms}`).digest('hex').slice(0, 32),
);
