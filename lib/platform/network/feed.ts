import { createHash } from 'node:crypto';
import { TepuiError, type AgentId } from '../../base/primitives/index.js';
import { changedAgentKey, isRevokedAgent } from '../../cluster/pki/index.js';
import { currentState, type Replica } from '../../consensus/replica/index.js';
import type { StateEvent } from '../../consensus/state/index.js';
import { NETWORK_PLAN, type api } from '../../protocol/wire/index.js';
import { agentAddressOf } from '../../cluster/master/agents/index.js';
import { encryptionPlan } from './encryption/plan.js';
import { ENCRYPTION, changedEncryption, isEncrypted, provenAddress } from './encryption/records.js';
import { NETWORK_NAMESPACE, SETTINGS, SUBNET, WANTED, networkState } from './records.js';

const OFF: api.NetworkPlan = { digest: '', wanted: false, members: [], agent_id: '', address: '' };
const HOST_EVENTS: ReadonlySet<StateEvent['kind']> = new Set([
  'agent-registered',
  'agent-disconnected',
  'agent-unreachable',
  'agent-removed',
  'member-changed',
]);

/** Sends each agent its configuration (plan) for the cluster network, whenever the agent's copy is out of date. */
export class NetworkFeed {
  private readonly replica: Replica;
  private readonly waiting: Map<AgentId, (isChanged: boolean) => void> = new Map();
  /** The part of the plan that all agents share. Null after a change, until it is read again. */
  private common: api.NetworkPlan | null = null;
  /** The ids of the agents with a revoked certificate. The plan leaves them out until they register with a new one. */
  private revoked: ReadonlySet<string> = new Set();

  constructor(replica: Replica) {
    this.replica = replica;
  }

  /** Starts to follow the state, and returns a function that stops it. */
  start(): () => void {
    return this.replica.listen({ applied: (events) => this.applied(events), reset: () => this.changed() });
  }

  /**
   * Resolves with the agent's `NetworkPlan` once the plan's digest differs from `digest`. If the same agent calls again
   * meanwhile, the earlier call rejects.
   */
  async planAfter(agentId: AgentId, digest: string): Promise<Uint8Array> {
    for (;;) {
      // Catch up first, so that an agent that comes from another master never gets an older plan.
      if (this.planFor(agentId).digest !== digest) await currentState(this.replica);
      // Refuse an unknown agent, which would otherwise get the plan of a cluster without encryption.
      if (this.replica.stateMachine.agents.get(agentId) === null)
        throw new TepuiError('UNKNOWN_AGENT', `the masters do not know the agent ${agentId}`);
      const plan = this.planFor(agentId);
      if (plan.digest !== digest) return NETWORK_PLAN.encode(plan);
      this.waiting.get(agentId)?.(false);
      if (!(await new Promise<boolean>((resolve) => this.waiting.set(agentId, resolve))))
        throw new TepuiError('INVALID_ARGUMENT', 'the agent has asked for the network again, or was removed');
    }
  }

  private applied(events: readonly StateEvent[]): void {
    for (const event of events) {
      if (event.kind === 'agent-registered' && this.revoked.has(event.agentId)) this.changed();
      if (event.kind !== 'agent-removed') continue;
      this.waiting.get(event.agentId)?.(false);
      this.waiting.delete(event.agentId);
    }
    const hasEncryption = this.common?.encryption !== undefined;
    if (events.some(concernsPlans) || (hasEncryption && events.some(concernsEncryption))) this.changed();
  }

  private changed(): void {
    this.common = null;
    for (const wake of this.waiting.values()) wake(true);
    this.waiting.clear();
  }

  private planFor(agentId: AgentId): api.NetworkPlan {
    const common = (this.common ??= this.read());
    const agent = this.replica.stateMachine.agents.get(agentId);
    if (common === OFF || agent === null) return OFF;
    const address = agentAddressOf(agent);
    const plan = { ...common, digest: `${common.digest} ${agentId} ${address}`, agent_id: agentId, address };
    if (common.encryption === undefined) return plan;
    const proven = provenAddress(agent);
    return {
      ...plan,
      digest: `${plan.digest} ${proven}`,
      encryption: { ...common.encryption, address: proven },
    };
  }

  private read(): api.NetworkPlan {
    const { stateMachine } = this.replica;
    const { settings, wanted, subnets } = networkState(stateMachine);
    const encryption = isEncrypted(stateMachine) ? encryptionPlan(stateMachine) : null;
    if (settings === null && encryption === null) return OFF;
    this.revoked = new Set([...subnets.keys()].filter((agentId) => isRevokedAgent(stateMachine, agentId)));
    const members = [...subnets]
      .filter(([agentId, one]) => one.retired_ms === 0 && !this.revoked.has(agentId))
      .map(([agent_id, { subnet, address }]) => ({ agent_id, subnet, address }));
    const plan = {
      ...OFF,
      ...(settings && { settings, wanted, members }),
      ...(encryption && { encryption }),
    };
    return { ...plan, digest: createHash('sha256').update(NETWORK_PLAN.encode(plan)).digest('base64') };
  }
}

function concernsPlans(event: StateEvent): boolean {
  if (event.kind === 'restored' || changedAgentKey(event) !== null) return true;
  if (event.kind !== 'record-changed' || event.namespace !== NETWORK_NAMESPACE) return false;
  return [WANTED, SETTINGS, ENCRYPTION].includes(event.key) || event.key.startsWith(SUBNET);
}

function concernsEncryption(event: StateEvent): boolean {
  return HOST_EVENTS.has(event.kind) || changedEncryption(event) !== null;
}
