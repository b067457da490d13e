import { must } from '../../../base/primitives/index.js';
import type { BuildNeed, ComposeSpecs } from '../../../workloads/spec-files/read/index.js';
import type { RepositoryUse } from '../build/destination.js';

/** Returns the repository of a service's builds, with the service's role. */
export function buildsOf(
  project: ComposeSpecs,
  { name, repository }: BuildNeed,
  claim: boolean,
): RepositoryUse {
  const built = project.loaded.find(({ spec }) => spec.name === name);
  return { repository, role: must(built, 'a build belongs to a service or job').spec.role, claim };
}
