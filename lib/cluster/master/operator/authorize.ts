// Authorizes the operator calls that change the cluster, against the roles, agents, frameworks and resources that they
// affect.
import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { StateMachine, PlainCommand } from '../../../consensus/state/index.js';
import { authorizeConversion, type ConversionKind } from '../access/conversions.js';
import { checkFramework } from '../access/targets.js';
import { OPERATOR_ACTIONS } from './actions.js';
import type { OperatorChangeCall } from './commands.js';

/**
 * The maximum number of roles that are authorized for one call, because each costs a check and an audit entry. One
 * commit could not change this many anyway.
 */
const ROLES_PER_CALL = 2_000;

/**
 * Authorizes the targets that the call names directly. This runs before the call is validated, because validation
 * errors could reveal details of the target.
 */
export function checkChange(stateMachine: StateMachine, access: Access, call: OperatorChangeCall): void {
  const action = OPERATOR_ACTIONS[call.type];
  if (call.type === 'TEARDOWN')
    return checkFramework(stateMachine, access, action, call.teardown.framework_id.value);
  const roles = rolesOf(call);
  if (roles.length > ROLES_PER_CALL)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `the call names ${roles.length} roles; split it into calls of 1000`,
    );
  for (const role of roles) access.check(action, { role: role ?? '' });
  const id = agentOf(call);
  if (id !== undefined) access.check(action, { id });
}

/** Authorizes the call's conversions, and returns the commands with the owners of what they make. May throw OwnerUnrecorded. */
export function authorizeCommands(
  replica: Replica,
  access: Access,
  call: OperatorChangeCall,
  commands: readonly PlainCommand[],
): PlainCommand[] {
  const kind = conversionKindOf(call);
  return commands.map((command) => {
    if (kind === null || command.kind !== 'agent-convert') return command;
    const conversions = command.conversions.map((one) => ({
      ...one,
      converted: authorizeConversion(replica, access, kind, command.agentId, one),
    }));
    return { ...command, conversions };
  });
}

function rolesOf(call: OperatorChangeCall): (string | undefined)[] {
  switch (call.type) {
    case 'UPDATE_WEIGHTS':
      return (call.update_weights.weight_infos ?? []).map(({ role }) => role);
    case 'UPDATE_QUOTA':
      return (call.update_quota.quota_configs ?? []).map(({ role }) => role);
    case 'SET_QUOTA':
      return [call.set_quota.quota_request.role];
    case 'REMOVE_QUOTA':
      return [call.remove_quota.role];
    default:
      return [];
  }
}

/** Returns the id of the agent that the call changes. No policy rule tests the id, but the audit log records it. */
function agentOf(call: OperatorChangeCall): string | undefined {
  switch (call.type) {
    case 'DRAIN_AGENT':
      return call.drain_agent.agent_id.value;
    case 'DEACTIVATE_AGENT':
      return call.deactivate_agent.agent_id.value;
    case 'REACTIVATE_AGENT':
      return call.reactivate_agent.agent_id.value;
    case 'MARK_AGENT_GONE':
      return call.mark_agent_gone.agent_id.value;
    default:
      return undefined;
  }
}

function conversionKindOf(call: OperatorChangeCall): ConversionKind | null {
  switch (call.type) {
    case 'RESERVE_RESOURCES':
      return (call.reserve_resources.source?.length ?? 0) > 0 ? 'RESERVE_AGAIN' : 'RESERVE';
    case 'UNRESERVE_RESOURCES':
      return 'UNRESERVE';
    case 'CREATE_VOLUMES':
      return 'CREATE';
    case 'DESTROY_VOLUMES':
      return 'DESTROY';
    case 'GROW_VOLUME':
    case 'SHRINK_VOLUME':
      return call.type;
    default:
      return null;
  }
}
