// Builds the operator API's messages for agents, frameworks, executors and operations.
import { DEFAULT_AGENT_PORT } from '../../../base/primitives/index.js';
import { formatAddress } from '../../../protocol/net/index.js';
import { toMesos, type Resources } from '../../../base/resources/index.js';
import type {
  AgentView,
  ExecutorView,
  OperationStatusView,
  FrameworkView,
  StateMachine,
} from '../../../consensus/state/index.js';
import {
  MESOS_VERSION,
  mesosCodecs,
  toNanoseconds,
  withHiddenCommandValues,
  type master,
  type mesos,
} from '../../../protocol/wire/index.js';
import { seesFrameworkRole } from '../access/framework-roles.js';
import { executorTarget, seesCommandValues } from '../access/targets.js';
import { agentAddressOf } from '../agents/address.js';
import { inverseOffers, isDrained, mesosInverseOffer } from '../maintenance/index.js';
import { agentInfoOf, frameworkInfoOf } from '../mesos/index.js';
import { mesosOffer } from '../scheduler/offer-events.js';
import { byRole, isActive, type OperatorView, type RoleResources } from './cluster-view.js';

const AGENT_CAPABILITIES: readonly mesos.AgentInfoCapability[] = [
  { type: 'MULTI_ROLE' },
  { type: 'HIERARCHICAL_ROLE' },
  { type: 'RESERVATION_REFINEMENT' },
  { type: 'RESIZE_VOLUME' },
  { type: 'AGENT_OPERATION_FEEDBACK' },
  { type: 'AGENT_DRAINING' },
  { type: 'TASK_RESOURCE_LIMITS' },
];

/**
 * Converts resources to the format of Mesos's endpoints. That format shows a reservation both in the `reservations`
 * list and in the older `role` and `reservation` fields. A refined reservation has only the list.
 */
export function endpointResources(resources: Resources, allocatedTo?: string): mesos.Resource[] {
  const form = allocatedTo === undefined ? {} : { allocatedTo };
  const unrefined = toMesos(resources, { ...form, unrefined: true });
  return toMesos(resources, form).map((resource, i) => ({ ...unrefined[i], ...resource }));
}

function heldResources(holdings: readonly RoleResources[]): mesos.Resource[] {
  return holdings.flatMap(({ role, resources }) => endpointResources(resources, role));
}

export function agentMessage(
  cluster: OperatorView,
  agent: AgentView,
  held: readonly RoleResources[],
): master.ResponseGetAgentsAgent {
  const { agentId, hostname, registeredMs, reregisteredMs, mode } = agent;
  const info = { hostname, port: DEFAULT_AGENT_PORT, ...agentInfoOf(agent), id: { value: agentId } };
  return {
    agent_info: info,
    active: isActive(agent),
    deactivated: mode.kind !== 'active',
    version: MESOS_VERSION,
    pid: `slave(1)@${formatAddress(agentAddressOf(agent), info.port)}`,
    registered_time: toNanoseconds(registeredMs),
    ...(agent.attachment > 1 ? { reregistered_time: toNanoseconds(reregisteredMs) } : {}),
    total_resources: endpointResources(agent.resources),
    allocated_resources: heldResources(held),
    offered_resources: heldResources(byRole(cluster.offersOfAgent(agentId))),
    capabilities: AGENT_CAPABILITIES,
    ...drainFields(cluster.stateMachine, agent),
  };
}

function drainFields(
  stateMachine: StateMachine,
  { agentId, mode }: AgentView,
): Partial<master.ResponseGetAgentsAgent> {
  if (mode.kind !== 'draining') return {};
  const grace = mode.maxGraceMs === null ? {} : { max_grace_period: toNanoseconds(mode.maxGraceMs) };
  return {
    drain_info: {
      state: isDrained(stateMachine, agentId) ? 'DRAINED' : 'DRAINING',
      config: { ...grace, mark_gone: mode.markGone },
    },
    estimated_drain_start_time: toNanoseconds(mode.sinceMs),
  };
}

/** Returns the framework's FrameworkInfo, without the roles that the caller may not see. */
export function frameworkInfo({ access }: OperatorView, framework: FrameworkView): mesos.FrameworkInfo {
  const { user, name, frameworkId } = framework;
  const info: mesos.FrameworkInfo = frameworkInfoOf(framework) ?? { user, name, id: { value: frameworkId } };
  if (access.allowsAll('framework.read')) return info;
  const sees = (role: string): boolean => seesFrameworkRole(access, framework, role);
  const { role, roles, offer_filters, ...rest } = info;
  return {
    ...rest,
    ...(role !== undefined && sees(role) && { role }),
    ...(roles && { roles: roles.filter(sees) }),
    ...(offer_filters && { offer_filters: pickRoles(offer_filters, sees) }),
  };
}

/** Returns the framework's offer constraints for the roles that the caller may see. */
export function offerConstraints({ access }: OperatorView, framework: FrameworkView): mesos.OfferConstraints {
  if (framework.constraints === undefined) return {};
  const all = mesosCodecs.offerConstraints.decode(framework.constraints);
  if (all.role_constraints === undefined) return all;
  const sees = (role: string): boolean => seesFrameworkRole(access, framework, role);
  return { ...all, role_constraints: pickRoles(all.role_constraints, sees) };
}

function pickRoles<Value>(
  byRoleName: Readonly<Record<string, Value>>,
  wanted: (role: string) => boolean,
): Record<string, Value> {
  return Object.fromEntries(Object.entries(byRoleName).filter(([role]) => wanted(role)));
}

export function frameworkMessage(
  cluster: OperatorView,
  framework: FrameworkView,
  held: readonly RoleResources[],
): master.ResponseGetFrameworksFramework {
  const { status, registeredMs, reregisteredMs } = framework;
  const offers = cluster.offersOfFramework(framework.frameworkId);
  const ended = status.kind === 'tearing-down' || status.kind === 'completed';
  return {
    framework_info: frameworkInfo(cluster, framework),
    active: status.kind === 'connected',
    connected: status.kind === 'connected',
    recovered: false,
    registered_time: toNanoseconds(registeredMs),
    reregistered_time: toNanoseconds(Math.max(registeredMs, reregisteredMs)),
    ...(ended ? { unregistered_time: toNanoseconds(status.sinceMs) } : {}),
    offers: offers.flatMap((offer) => mesosOffer(cluster.stateMachine, offer) ?? []),
    inverse_offers: inverseOffers(cluster.stateMachine, framework.frameworkId).flatMap(
      (offer) => mesosInverseOffer(cluster.stateMachine, offer) ?? [],
    ),
    allocated_resources: heldResources(held),
    offered_resources: heldResources(byRole(offers)),
    offer_constraints: offerConstraints(cluster, framework),
  };
}

export function executorInfo(
  { access, stateMachine }: OperatorView,
  executor: ExecutorView,
): mesos.ExecutorInfo {
  const { spec, resources, role, frameworkId } = executor;
  const info = mesosCodecs.executorInfo.decode(spec);
  return {
    ...(seesCommandValues(access, executorTarget(stateMachine, executor))
      ? info
      : withHiddenCommandValues(info)),
    framework_id: { value: frameworkId },
    resources: toMesos(resources, { allocatedTo: role }),
  };
}

/**
 * Builds Mesos's Operation message. An operation finishes when it is committed, so the state has only finished
 * operations whose status is not yet acknowledged.
 */
export function operationMessage(feedback: OperationStatusView): mesos.Operation {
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
