import { TepuiError, type AgentId, type TaskId } from '../../../base/primitives/index.js';
import { replacedVariablesNote } from '../../../workloads/display/index.js';
import { agentAddressOf } from '../../../cluster/master/agents/index.js';
import { teamReservationsOn } from '../../../cluster/master/index.js';
import { announcedShutdown, copyHostOf, whyUnhealthy } from '../../../cluster/master/health/index.js';
import { agentInfoOf, reasonName, taskStateName } from '../../../cluster/master/mesos/index.js';
import { ENCRYPTION_GATE, membershipOf } from '../../network/index.js';
import { recordedSilence } from '../../network/reach/index.js';
import { ORCHESTRATOR_ID, isTerminal, type StateMachine } from '../../../consensus/state/index.js';
import {
  agentInfoExtension,
  checkPassed,
  mesosCodecs,
  readStatusDetails,
  restartReportOf,
  type mesos,
} from '../../../protocol/wire/index.js';
import type { EngineAgent, TaskFacts } from '../engine/world.js';

export function taskFacts(stateMachine: StateMachine, id: string): TaskFacts | null {
  const task = stateMachine.tasks.get(ORCHESTRATOR_ID, id as TaskId);
  if (task === null) return null;
  const status = statusOf(task.status);
  const { healthy = null, check_status: check, container_status: container } = status;
  const { agentId, role, resources, launchedMs, stateMs, exit, message } = task;
  const network = container?.network_infos?.find(({ name }) => name !== undefined);
  const details = readStatusDetails(status);
  const { image_digest: imageDigest = '', unkept_volumes: unkeptVolumes } = details;
  const state = taskStateName(task.state);
  const prepared = state === 'TASK_STARTING' ? details.prepared : undefined;
  const facts: TaskFacts = {
    id,
    agentId,
    role,
    resources,
    state,
    terminal: isTerminal(task.state),
    launchedMs,
    stateMs,
    killRequested: task.kill !== null,
    healthy,
    checkPassed: check === undefined ? null : checkPassed(check),
    checkStatus: check?.http?.status_code ?? null,
    address: network?.ip_addresses?.[0]?.ip_address ?? null,
    exit,
    reason: reasonName(task.reason),
    message,
    restarts: restartReportOf(details),
    ...(/^sha256:[0-9a-f]{64}$/.test(imageDigest) && { imageDigest }),
    ...(unkeptVolumes.length > 0 && { unkeptVolumes }),
    ...(state === 'TASK_STARTING' && details.pull_steps !== undefined && { pullSteps: details.pull_steps }),
    ...(details.architecture_warning !== undefined && { architectureWarning: details.architecture_warning }),
    ...(details.open_ports && { openPorts: details.open_ports.names }),
    ...(details.loopback_ports && { loopbackPorts: details.loopback_ports.names }),
    ...(prepared && { prepared }),
  };
  return details.replaced_variables ? withReplacedVariables(facts, details.replaced_variables.names) : facts;
}

/**
 * Adds a note on replaced variables to a task's failures. A program that listens on $HOST
 * and $PORT would fail with no hint of where the values came from.
 */
function withReplacedVariables(facts: TaskFacts, replacedVariables: readonly string[]): TaskFacts {
  const { state, healthy, message, restarts } = facts;
  const noted = (failure: string): string => `${failure}; ${replacedVariablesNote(replacedVariables)}`;
  const hasFailed = state === 'TASK_FAILED' || (state === 'TASK_KILLED' && healthy === false);
  return {
    ...facts,
    replacedVariables,
    ...(hasFailed && { message: noted(message) }),
    ...(restarts && { restarts: { ...restarts, message: noted(restarts.message) } }),
  };
}

export function agentFacts(stateMachine: StateMachine, id: string): EngineAgent | null {
  const agent = stateMachine.agents.get(id as AgentId);
  if (agent === null || agent.status.kind === 'removed') return null;
  const domain = agentInfoOf(agent)?.domain?.fault_domain;
  const { hostAccess } = agentInfoExtension.decode(agent.spec);
  const fault = whyUnhealthy(stateMachine, id, ENCRYPTION_GATE);
  const network = membershipOf(stateMachine, id);
  const copyHost = copyHostOf(stateMachine, id);
  const silence = recordedSilence(stateMachine, id);
  const shutdown = announcedShutdown(stateMachine, id);
  const teamReservations = teamReservationsOn(stateMachine, agent);
  return {
    id,
    hostname: agent.hostname,
    ip: agentAddressOf(agent) || agent.hostname,
    attributes: Object.fromEntries(agent.attributes.map(({ name, value }) => [name, value])),
    region: domain?.region.name ?? '',
    zone: domain?.zone.name ?? '',
    resources: agent.resources,
    ...(teamReservations.length > 0 && { teamReservations }),
    status: agent.status.kind,
    mode: shutdown === null ? agent.mode.kind : 'draining',
    ...(shutdown && { shutdown }),
    protocol: agent.protocol,
    ...(fault === null ? {} : { fault }),
    ...(network && { network }),
    ...(hostAccess && { hostAccess }),
    ...(copyHost && { copyHost }),
    ...(silence && { silence }),
  };
}

function statusOf(bytes: Uint8Array): Partial<mesos.TaskStatus> {
  try {
    return bytes.length === 0 ? {} : mesosCodecs.taskStatus.decode(bytes);
  } catch (error) {
    if (error instanceof TepuiError) return {};
    throw error;
  }
}
