import { DEFAULT_AGENT_PORT, utf8Length } from '../../../base/primitives/index.js';
import { toMesos } from '../../../base/resources/index.js';
import { FRAMEWORK_CAPABILITY, type AgentView, type StateMachine } from '../../../consensus/state/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import { unavailabilityOf } from '../maintenance/index.js';
import { agentAddressOf } from '../agents/address.js';
import { agentInfoOf } from '../mesos/index.js';
import type { PendingOffer } from '../offers/types.js';

const OFFERS_PER_EVENT = 100;
/**
 * The size limit of an OFFERS event, which is half the maximum size of a message. Limiting the count is not enough,
 * because one agent's attributes can take a megabyte.
 */
const BYTES_PER_EVENT = 2 << 20;

/** Splits the offers into batches that each fit into one OFFERS event. */
export function batchOffers(offers: readonly mesos.Offer[]): mesos.Offer[][] {
  const events: mesos.Offer[][] = [];
  let space = 0;
  for (const offer of offers) {
    // The JSON length is an upper bound on the offer's size in a message.
    const bytes = utf8Length(JSON.stringify(offer));
    if (bytes > space || events.at(-1)?.length === OFFERS_PER_EVENT) {
      events.push([]);
      space = BYTES_PER_EVENT;
    }
    events.at(-1)!.push(offer);
    space -= bytes;
  }
  return events;
}

/** Converts the leader's offer to Mesos's Offer message. Returns null if its agent or framework no longer exists. */
export function mesosOffer(stateMachine: StateMachine, offer: PendingOffer): mesos.Offer | null {
  const agent = stateMachine.agents.get(offer.agentId);
  const framework = stateMachine.frameworks.get(offer.frameworkId);
  if (agent === null || framework === null) return null;
  const overHttp = framework.streamId !== '';
  const unrefined = overHttp && (framework.capabilities & FRAMEWORK_CAPABILITY.reservationRefinement) === 0;
  // Over HTTP, as in Mesos, only MULTI_ROLE frameworks are told an offer's role.
  const namesRole = !overHttp || (framework.capabilities & FRAMEWORK_CAPABILITY.multiRole) !== 0;
  const attributes = attributesOf(agent);
  const domain = agentInfoOf(agent)?.domain;
  const unavailability = unavailabilityOf(stateMachine, agent);
  const executorIds = stateMachine.executors
    .ofAgent(offer.agentId)
    .filter(({ frameworkId }) => frameworkId === offer.frameworkId)
    .map(({ executorId }) => ({ value: executorId }));
  return {
    id: { value: offer.offerId },
    framework_id: { value: offer.frameworkId },
    agent_id: { value: offer.agentId },
    hostname: agent.hostname,
    ...(domain && { domain }),
    ...(overHttp ? { url: urlOf(agent) } : {}),
    resources: toMesos(offer.resources, namesRole ? { allocatedTo: offer.role, unrefined } : { unrefined }),
    ...(attributes.length === 0 ? {} : { attributes }),
    ...(executorIds.length === 0 ? {} : { executor_ids: executorIds }),
    ...(unavailability === null ? {} : { unavailability }),
    ...(namesRole ? { allocation_info: { role: offer.role } } : {}),
  };
}

/**
 * Returns the agent's attributes with their Mesos types. The agent's record stores every attribute as text, so the
 * types come from its AgentInfo.
 */
export function attributesOf(agent: AgentView): mesos.Attribute[] {
  const typed = agentInfoOf(agent)?.attributes ?? [];
  return agent.attributes.map(
    ({ name, value }) => typed.find((one) => one.name === name) ?? { name, type: 'TEXT', text: { value } },
  );
}

function urlOf(agent: AgentView): mesos.URL {
  const { hostname } = agent;
  const address = {
    hostname,
    ip: agentAddressOf(agent),
    port: agentInfoOf(agent)?.port ?? DEFAULT_AGENT_PORT,
  };
  return { scheme: 'http', address, path: '/slave(1)' };
}
