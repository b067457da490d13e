import type { Access } from '../../protocol/auth/index.js';
import { askSilentAgents } from '../../cluster/master/index.js';
import { readServices, type ApiParts, type ServiceView } from '../orchestrator/index.js';

const ANSWER_MS = 1500;

/**
 * Lists the services as this master knows them. If the leader does not say which agents are silent, every instance's
 * state is unknown.
 */
export async function observedServices(parts: ApiParts, access: Access): Promise<ServiceView[]> {
  const { replica, view, timers } = parts;
  if (view.world().owners().length === 0) return [];
  const silent = await new Promise<ReadonlySet<string> | null>((resolve) => {
    if (replica.leadership().kind === 'none') return resolve(null);
    const timer = timers.after(ANSWER_MS, () => resolve(null));
    void askSilentAgents(replica)
      .then(resolve, () => resolve(null))
      .finally(() => timer.cancel());
  });
  return readServices(
    view,
    access,
    silent ?? new Set(replica.stateMachine.agents.list().map(({ agentId }) => agentId)),
  );
}
