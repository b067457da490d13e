// An agent's master records which of its health checks fail. The leader records which failing agents get no offers.
import type { AgentId } from '../../base/index.js';
import type { Machine, StateEvent } from '../../state/index.js';
import { ownCodec, type api } from '../../wire/index.js';

export const HEALTH_NAMESPACE = 'health';
export const FAILING = 'failing/';
export const OUT = 'out/';

export const healthRecord = ownCodec<api.HostHealthRecord>('tepui.v1.HostHealthRecord');

/** Null while the agent's checks pass. */
export function failureOf({ store }: Machine, agentId: string): api.HostHealthRecord | null {
  const record = store.get(HEALTH_NAMESPACE, FAILING + agentId);
  return record && healthRecord.decode(record.value);
}

export function isTakenOut({ store }: Machine, agentId: string): boolean {
  return store.get(HEALTH_NAMESPACE, OUT + agentId) !== null;
}

export function agentsIn({ store }: Machine, prefix: typeof FAILING | typeof OUT): AgentId[] {
  return store.list(HEALTH_NAMESPACE, prefix).map(({ key }) => key.slice(prefix.length) as AgentId);
}

/** The agent whose record with this prefix has changed, if that is what the event says. */
export function changedAgent(event: StateEvent, prefix: typeof FAILING | typeof OUT): AgentId | null {
  const concerned = event.kind === 'record-changed' && event.namespace === HEALTH_NAMESPACE;
  return concerned && event.key.startsWith(prefix) ? (event.key.slice(prefix.length) as AgentId) : null;
}

export function describeFailure({ failing }: api.HostHealthRecord): string {
  return failing.map(({ name, message }) => `health check ${name} fails (${message})`).join(', ');
}

/** For listings of agents. */
export function healthWarnings(machine: Machine, agentId: string): string[] {
  const failure = failureOf(machine, agentId);
  if (failure === null) return [];
  const effect = isTakenOut(machine, agentId)
    ? 'it gets no offers until that passes'
    : 'it is not taken out, because hostHealth.maxShareOut allows no more';
  return [`${describeFailure(failure)}; ${effect}`];
}
