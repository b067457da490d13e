import { FULL_ACCESS } from '../../../protocol/auth/index.js';
import { DAY_MS, type AgentId } from '../../../base/primitives/index.js';
import { ServiceRecords, orchestratorHandlers } from '../../orchestrator/index.js';
import { isRebuilding } from '../../backups/rebuild/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { volumeParts, type ObservedMaster } from '../source.js';
import { isOnlyStoreWithPast } from './ages.js';

/** On the leader, replaces history stores whose host is gone with empty ones. Returns a function that stops this. */
export function replaceLostStores(source: ObservedMaster): () => void {
  let isBusy = false;
  return source.history.listen(() => {
    const { replica, logger } = source;
    if (isBusy || replica.leadership().kind !== 'leading' || isRebuilding(replica.stateMachine)) return;
    isBusy = true;
    void replaceOnce(source)
      .catch((err: unknown) => logger.warn({ err }, 'cannot replace a history store yet'))
      .finally(() => (isBusy = false));
  });
}

async function replaceOnce(source: ObservedMaster): Promise<void> {
  const { replica, history, orchestrator, clock, logger } = source;
  for (const name of history.services) {
    const records = new ServiceRecords(orchestrator.world(), name);
    const annotations = records.desired()?.spec.annotations ?? {};
    const minutes = Number(annotations['history/replace-after-minutes']) || Infinity;
    const keptSinceMs = clock.wallMs() - Number(annotations['history/logs-days'] ?? 0) * DAY_MS;
    const slots = records.slots();
    const lost = slots.find((slot) => {
      const status = replica.stateMachine.agents.get(slot.agentId as AgentId)?.status;
      if (status === undefined || status.kind === 'removed') return true;
      const isOverdue = status.kind === 'unreachable' && clock.wallMs() - status.sinceMs >= minutes * 60_000;
      // Keep waiting for this store if it alone has older lines, as it may while another store is being replaced.
      const isNeeded =
        slots.length < Number(records.desired()?.spec.instances) ||
        isOnlyStoreWithPast(slot, slots, keptSinceMs);
      return isOverdue && !isNeeded && hasSpareHost(replica.stateMachine, records);
    });
    if (lost === undefined) continue;
    const request = { name, instance: String(lost.ordinal), replace: true, scale: false };
    await orchestratorHandlers(volumeParts(source)).killInstance(request, {
      access: FULL_ACCESS,
      peer: '',
      certificate: null,
      metadata: () => null,
    });
    logger.warn(
      { service: name, host: lost.host },
      'the host of a history store is lost: starting an empty store',
    );
  }
}

export function hasSpareHost({ agents }: StateMachine, records: ServiceRecords): boolean {
  const taken = new Set(records.slots().map(({ host }) => host));
  return agents.list().some(({ hostname, status }) => status.kind === 'connected' && !taken.has(hostname));
}
