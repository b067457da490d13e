// Agents, frameworks and executors as the operator API shows them.
import { toMesos, type Resources } from '../../resources/index.js';
import type { AgentView, ExecutorView, FeedbackView, FrameworkView, Machine } from '../../state/index.js';
import { MESOS_VERSION, mesosCodecs, nanosecondsOf, type master, type mesos } from '../../wire/index.js';
import { inverseOffers, isDrained, mesosInverseOffer } from '../maintenance/index.js';
import { agentInfoOf, frameworkInfoOf } from '../mesos/index.js';
import { mesosOffer } from '../scheduler/offer-events.js';
import { byRole, isActive, type ClusterView, type Holding } from './cluster-view.js';

const AGENT_PORT = 5051;

const AGENT_CAPABILITIES: readonly mesos.AgentInfoCapability[] = [
  { type: 'MULTI_ROLE' },
  { type: 'HIERARCHICAL_ROLE' },
  { type: 'RESERVATION_REFINEMENT' },
  { type: 'RESIZE_VOLUME' },
  { type: 'AGENT_OPERATION_FEEDBACK' },
  { type: 'AGENT_DRAINING' },
  { type: 'TASK_RESOURCE_LIMITS' },
];

/** Mesos's endpoints show a reservation in both of its forms, unless it is refined. */
export function endpointResources(resources: Resources, allocatedTo?: string): mesos.Resource[] {
  const form = allocatedTo === undefined ? {} : { allocatedTo };
  const unrefined = toMesos(resources, { ...form, unrefined: true });
  return toMesos(resources, form).map((resource, i) => ({ ...unrefined[i], ...resource }));
}

function heldResources(holdings: readonly Holding[]): mesos.Resource[] {
  return holdings.flatMap(({ role, resources }) => endpointResources(resources, role));
}

export function agentMessage(
  cluster: ClusterView,
  agent: AgentView,
  held: readonly Holding[],
): master.ResponseGetAgentsAgent {
  const { agentId, hostname, registeredMs, reregisteredMs, mode } = agent;
  const info = { hostname, port: AGENT_PORT, ...agentInfoOf(agent), id: { value: agentId } };
  return {
    agent_info: info,
    active: isActive(agent),
    deactivated: mode.kind !== 'active',
    version: MESOS_VERSION,
    pid: `slave(1)@${hostname}:${info.port}`,
    registered_time: nanosecondsOf(registeredMs),
    ...(agent.attachment > 1 ? { reregistered_time: nanosecondsOf(reregisteredMs) } : {}),
    total_resources: endpointResources(agent.resources),
    allocated_resources: heldResources(held),
    offered_resources: heldResources(byRole(cluster.offersOfAgent(agentId))),
    capabilities: AGENT_CAPABILITIES,
    ...drainFields(cluster.machine, agent),
  };
}

function drainFields(machine: Machine, { agentId, mode }: AgentView): Partial<master.ResponseGetAgentsAgent> {
  if (mode.kind !== 'draining') return {};
  const grace = mode.maxGraceMs === null ? {} : { max_grace_period: nanosecondsOf(mode.maxGraceMs) };
  return {
    drain_info: {
      state: isDrained(machine, agentId) ? 'DRAINED' : 'DRAINING',
      config: { ...grace, mark_gone: mode.markGone },
    },
    estimated_drain_start_time: nanosecondsOf(mode.sinceMs),
  };
}

export function frameworkInfo(framework: FrameworkView): mesos.FrameworkInfo {
  const { user, name, frameworkId } = framework;
  return frameworkInfoOf(framework) ?? { user, name, id: { value: frameworkId } };
}

export function offerConstraints({ constraints }: FrameworkView): mesos.OfferConstraints {
  return constraints === undefined ? {} : mesosCodecs.offerConstraints.decode(constraints);
}

export function frameworkMessage(
  cluster: ClusterView,
  framework: FrameworkView,
  held: readonly Holding[],
): master.ResponseGetFrameworksFramework {
  const { status, registeredMs, reregisteredMs } = framework;
  const offers = cluster.offersOfFramework(framework.frameworkId);
  const ended = status.kind === 'tearing-down' || status.kind === 'completed';
  return {
    framework_info: frameworkInfo(framework),
    active: status.kind === 'connected',
    connected: status.kind === 'connected',
    recovered: false,
    registered_time: nanosecondsOf(registeredMs),
    reregistered_time: nanosecondsOf(Math.max(registeredMs, reregisteredMs)),
    ...(ended ? { unregistered_time: nanosecondsOf(status.sinceMs) } : {}),
    offers: offers.flatMap((offer) => mesosOffer(cluster.machine, offer) ?? []),
    inverse_offers: inverseOffers(cluster.machine, framework.frameworkId).flatMap(
      (offer) => mesosInverseOffer(cluster.machine, offer) ?? [],
    ),
    allocated_resources: heldResources(held),
    offered_resources: heldResources(byRole(offers)),
    offer_constraints: offerConstraints(framework),
  };
}

export function executorInfo({ spec, resources, role, frameworkId }: ExecutorView): mesos.ExecutorInfo {
  return {
    ...mesosCodecs.executorInfo.decode(spec),
    framework_id: { value: frameworkId },
    resources: toMesos(resources, { allocatedTo: role }),
  };
}

/** Operations finish when they are committed, so only those whose status waits for an acknowledgement exist. */
export function operationMessage(feedback: FeedbackView): mesos.Operation {
  const agent_id = { value: feedback.agentId };
  const uuid = { value: feedback.uuid };
  const status: mesos.OperationStatus = {
    operation_id: { value: feedback.operationId },
    state: 'OPERATION_FINISHED',
    converted_resources: toMesos(feedback.converted, { allocatedTo: feedback.role }),
    uuid,
    agent_id,
  };
  return {
    framework_id: { value: feedback.frameworkId },
    agent_id,
    info: mesosCodecs.operation.decode(feedback.spec),
    latest_status: status,
    statuses: [status],
    uuid,
  };
}
