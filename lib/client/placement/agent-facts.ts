import { formatValue } from '../../base/resources/index.js';
import type { Offer } from '../framework/mesos.js';
import type { AgentFacts } from './types.js';

/** Returns the properties of an offer's agent that constraints can test. */
export function agentFacts(
  offer: Pick<Offer, 'agent_id' | 'hostname' | 'attributes' | 'domain'>,
): AgentFacts {
  const domain = offer.domain?.fault_domain;
  return {
    id: offer.agent_id.value,
    hostname: offer.hostname,
    ...(domain === undefined ? {} : { region: domain.region.name, zone: domain.zone.name }),
    attributes: Object.fromEntries((offer.attributes ?? []).map((one) => [one.name, formatValue(one)])),
  };
}

export function fieldOf(agent: AgentFacts, field: string): string | undefined {
  if (field === 'hostname' || field === '@hostname') return agent.hostname;
  if (field === '@region') return agent.region;
  if (field === '@zone') return agent.zone;
  return Object.hasOwn(agent.attributes, field) ? agent.attributes[field] : undefined;
}
