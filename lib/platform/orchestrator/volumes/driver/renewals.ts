// Renews the leases of copy sets' primaries. A renewal waits for a quorum, but neither for the engine nor for the driver's other work.
import { TepuiError } from '../../../../base/primitives/index.js';
import { LeaderLease, type LeaderRenewal } from '../../../../workloads/leases/index.js';
import { CALL_METHODS } from '../../../../cluster/master/index.js';
import { currentState, type Replica } from '../../../../consensus/replica/index.js';
import { LEASE_GRANTS, LEASE_REQUESTS, type api } from '../../../../protocol/wire/index.js';
import { askStatus } from '../../copies/agent-calls.js';
import { peerOf } from '../../copies/plan.js';
import { setIndexOf } from '../../copies/set-index.js';
import { leasedSet } from '../core/copies/leases.js';
import { isConfirmed, setKey, setWrite, type CopySet } from '../core/copies/records.js';
import { LeaderTerm } from './leader-term.js';

/** Forwards an agent's request to renew its leases to the leader, under the id of the agent that sent it. */
export function askForLeases(replica: Replica, agentId: string, question: Uint8Array): Promise<Uint8Array> {
  const body = LEASE_REQUESTS.encode({ ...LEASE_REQUESTS.decode(question), agent_id: agentId });
  return new Promise((resolve, reject) =>
    replica.callLeader(CALL_METHODS.leases, body, (reply) =>
      reply.ok ? resolve(reply.body) : reject(new TepuiError(reply.code, reply.message)),
    ),
  );
}

/** Answers an agent's request to renew its leases. `leaderTerm` must be the term in which the request arrived. */
export async function renewLeases(leaderTerm: LeaderTerm | null, question: Uint8Array): Promise<Uint8Array> {
  const { agent_id: agentId, requests } = LEASE_REQUESTS.decode(question);
  if (
    leaderTerm === null ||
    !(await new Promise((resolve) => leaderTerm.parts.replica.verifyLeadership(resolve)))
  )
    throw new TepuiError('NO_LEADER', 'no quorum has confirmed the leader');
  await currentState(leaderTerm.parts.replica);
  const sets = setIndexOf(leaderTerm.parts.view).sets();
  const keys = new Map(sets.map((set) => [set.id, setKey(set)]));
  const grants = requests.map(async (request) => {
    const key = keys.get(request.set_id);
    // Grant a lease on an unknown set, since nobody promotes a copy of a set that the masters do not have.
    if (key === undefined) return [{ set_id: request.set_id, version: 0, grantors: [] }];
    return renew(leaderTerm, key, renewalOf(agentId, request)).catch(() => []);
  });
  return LEASE_GRANTS.encode({ grants: (await Promise.all(grants)).flat() });
}

/** Renews the lease of one copy set. Returns the lease's terms, or an empty list for a refusal. */
async function renew(leaderTerm: LeaderTerm, key: string, request: LeaderRenewal): Promise<api.LeaseGrant[]> {
  const { replica, view, clock } = leaderTerm.parts;
  const world = view.world();
  const set = world.record<CopySet>(key)?.value;
  if (set?.primary !== request.agentId || !isConfirmed(world, set) || !leaderTerm.leads()) return [];
  const [lease, leased] = [leaderTerm.leaseOf(set), leasedSet(world, set, replica.stateMachine.revision)];
  for (const agentId of lease.awaitedCopies(leased, request)) void hear(leaderTerm, lease, set, agentId);
  const step = lease.renew(leased, request, clock.monotonicMs());
  if (step.kind === 'refuse') return [];
  if (step.kind === 'grant') {
    const { version, grantors } = step.terms;
    return [
      { set_id: set.id, version, grantors: grantors.map((id) => peerOf(replica.stateMachine, world, id)) },
    ];
  }
  await leaderTerm.write([setWrite({ ...set, lease: step.record })]);
  return renew(leaderTerm, key, request);
}

/**
 * Asks a copy's agent for its epoch, and reports that to the lease. An agent that an operator has removed counts as having no copy.
 */
async function hear({ parts }: LeaderTerm, lease: LeaderLease, set: CopySet, agentId: string): Promise<void> {
  const sets = parts.view.world().agent(agentId) === null ? [] : (await askStatus(parts, agentId))?.sets;
  const { epoch = 0, primary: isPrimary = false } = sets?.find(({ id }) => id === set.id) ?? {};
  if (sets !== undefined) lease.heard(agentId, { epoch, isPrimary });
}

function renewalOf(agentId: string, { epoch, version, grantors, lags }: api.LeaseRequest): LeaderRenewal {
  const lagsMs = Object.fromEntries(lags.map((one) => [one.agent_id, one.lag_ms]));
  return { agentId, epoch, terms: { version, grantors }, lagsMs };
}
