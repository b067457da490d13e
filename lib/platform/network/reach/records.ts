// Stores, for each silent agent, whether other hosts reach its host. The leader's verdict is replicated, because every
// master serves the service catalogue.
import type { AgentId } from '../../../base/primitives/index.js';
import {
  ANY_VERSION,
  type StateMachine,
  type RecordWrite,
  type StateEvent,
} from '../../../consensus/state/index.js';
import { ownCodec, type AgentSilence, type api } from '../../../protocol/wire/index.js';

const NAMESPACE = 'reach';
const silenceRecord = ownCodec<api.SilenceRecord>('tepui.v1.SilenceRecord');

/** Returns the recorded verdict on a silent agent's host, or null if there is none or the agent has registered again since. */
export function recordedSilence({ store, agents }: StateMachine, agentId: string): AgentSilence | null {
  const stored = store.get(NAMESPACE, agentId);
  if (stored === null) return null;
  const { attachment, since_ms, reached, peers_since_ms } = silenceRecord.decode(stored.value);
  if (agents.get(agentId as AgentId)?.attachment !== attachment) return null;
  const peers = reached === undefined ? 'unknown' : reached ? 'reached' : 'unreached';
  return { sinceMs: since_ms, peers, peersSinceMs: peers_since_ms };
}

export function agentsWithRecord({ store }: StateMachine): AgentId[] {
  return store.list(NAMESPACE).map(({ key }) => key as AgentId);
}

export function silenceWrite(
  agentId: string,
  silence: (AgentSilence & { readonly attachment: number }) | null,
): RecordWrite {
  const value =
    silence &&
    silenceRecord.encode({
      attachment: silence.attachment,
      since_ms: Math.round(silence.sinceMs),
      ...(silence.peers !== 'unknown' && { reached: silence.peers === 'reached' }),
      peers_since_ms: Math.round(silence.peersSinceMs),
    });
  return { namespace: NAMESPACE, key: agentId, expectedVersion: ANY_VERSION, value };
}

/** Returns the agent whose verdict the event has changed, or null. */
export function changedSilence(event: StateEvent): AgentId | null {
  return event.kind === 'record-changed' && event.namespace === NAMESPACE ? (event.key as AgentId) : null;
}
