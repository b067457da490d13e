import type { Access } from '../../../protocol/auth/index.js';
import { inSlice, mapInSlices } from '../../../base/offload/index.js';
import type { OrchestratorView } from '../host/view.js';
import { serviceNames, serviceView, type ServiceView } from '../services/view.js';

/** Returns the views of the services that the caller may read, ordered by name. They are read over several turns of the event loop. */
export async function readServices(
  view: OrchestratorView,
  access: Access,
  silent: ReadonlySet<string>,
  only?: readonly string[],
): Promise<ServiceView[]> {
  const names = only ?? (await inSlice(() => serviceNames(view.world())));
  const views = await mapInSlices(names, (name) => {
    const one = serviceView(view.world(), name, silent);
    return one !== null && access.allows('service.read', { role: one.spec.role, name }) ? one : [];
  });
  return views.flat();
}
