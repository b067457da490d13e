import type { AgentId } from '../../../base/primitives/index.js';
import { shutdownWrites } from '../../../cluster/master/health/index.js';
import type { MasterContext } from '../../../cluster/master/index.js';
import { currentState, essentialWrite, updateRecords } from '../../../consensus/replica/index.js';
import { SHUTDOWN_PLAN } from '../../../protocol/wire/index.js';
import { setIndexOf } from '../copies/set-index.js';
import type { OrchestratorView } from '../host/view.js';
import { awaitedMoves } from './awaited.js';
import { servicesOn } from './local-services.js';
import { stopRanks } from './stop-order.js';

/** Records whether the agent's host is shutting down. Returns the encoded `ShutdownPlan`: what to wait for, and the stop order. */
export async function answerShutdown(
  { replica, clock }: Pick<MasterContext, 'replica' | 'clock'>,
  view: OrchestratorView,
  agentId: AgentId,
  isStopping: boolean,
): Promise<Uint8Array> {
  const services = isStopping ? servicesOn(view.world(), agentId).map(({ spec }) => spec.name) : [];
  const writes = shutdownWrites(replica.stateMachine, agentId, isStopping, services, clock.wallMs());
  if (writes.length > 0) await updateRecords(replica, () => essentialWrite(writes));
  const world = view.world();
  const awaited = isStopping ? awaitedMoves(world, setIndexOf(view).sets(), agentId, clock.wallMs()) : [];
  // Confirm a quorum before the agent is told to wait, since nothing moves without one.
  if (awaited.length > 0) await currentState(replica);
  return SHUTDOWN_PLAN.encode({ awaited, ranks: stopRanks(view.world(), agentId) });
}
