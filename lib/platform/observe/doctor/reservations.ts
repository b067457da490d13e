import { abandonmentTest, resourcesOf, teamReservationsOn } from '../../../cluster/master/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { Access, ApiIdentity } from '../../../protocol/auth/index.js';
import { apiIdentities } from '../../orchestrator/index.js';
import type { ObservedMaster } from '../source.js';
import { CLUSTER, MOST_OF_A_CODE, type Finding } from './finding.js';

const COMMANDS_SHOWN = 10;

/** Needs `token.read`, since a finding shows that a principal has no valid token. */
export function reservationFindings(source: ObservedMaster, access: Access): Finding[] {
  const [{ mode, hasAuthenticator }, { stateMachine }] = [source.master.authority, source.replica];
  if (mode !== 'enforce' || hasAuthenticator || !access.allows('token.read')) return [];
  return abandonedFindings(
    stateMachine,
    apiIdentities(source.orchestrator.world(), stateMachine),
    source.clock.wallMs(),
  );
}

/** Reports, for each principal and role, the reservations of a team in whose name nobody can call any more. */
export function abandonedFindings(
  state: StateMachine,
  apis: readonly ApiIdentity[],
  nowMs: number,
): Finding[] {
  const all = state.agents
    .list()
    .flatMap((agent) => (agent.status.kind === 'removed' ? [] : teamReservationsOn(state, agent)));
  const distinct = new Map(all.map((one) => [`${one.role} ${one.principal}`, one]));
  const abandoned = [...distinct.values()].filter(abandonmentTest(state, apis, nowMs));
  return abandoned.slice(0, MOST_OF_A_CODE).map(({ principal, role }) => {
    const leftovers = resourcesOf(state, principal, role);
    const further = leftovers.length - COMMANDS_SHOWN;
    return {
      code: 'reservation-abandoned',
      severity: 'warning',
      ...CLUSTER,
      identity: `${role} ${principal}`,
      summary: `Resources stay reserved in role ${role} for ${principal}, who has no valid token or policy any more`,
      evidence: [
        'nobody is left in its team, and other teams cannot use them',
        ...leftovers.slice(0, COMMANDS_SHOWN).map(({ kind, name, remedy }) => `${kind} ${name}: ${remedy}`),
        ...(further > 0 ? [`${further} more are not shown`] : []),
      ],
      remedy:
        'Save the files that you need from any volumes, and then run the listed commands in their order.',
      command: leftovers[0]!.remedy,
    };
  });
}
