// Builds the plan that tells an agent its copy sets: the groups of volumes that it copies to or from other agents.
import { createHash } from 'node:crypto';
import { TepuiError, type AgentId } from '../../../base/primitives/index.js';
import { changedAgentKey, isRevokedAgent } from '../../../cluster/master/agents/index.js';
import { quantityOf } from '../../../base/resources/index.js';
import type { StateMachine, StateEvent } from '../../../consensus/state/index.js';
import { COPY_PLAN, type api } from '../../../protocol/wire/index.js';
import type { ApiParts } from '../api/parts.js';
import type { World } from '../engine/world.js';
import { slotOf, volumesOf } from '../compat/stored-volumes.js';
import { instanceVolumeName } from '../volumes/volume.js';
import { copyOn, liveCopies, placeOf, type CopyPlace, type CopySet } from '../volumes/core/copies/records.js';
import { holdingOf, volumePath } from '../volumes/core/reservations.js';
import { setIndexOf } from './set-index.js';
import { COPY_HOST, changedAgent } from '../../../cluster/master/health/index.js';

export function setPlan(
  stateMachine: StateMachine,
  world: World,
  set: CopySet,
  forAgentId: string,
): api.CopySetPlan {
  const stored = stateMachine.agents.get(set.primary as AgentId)?.volumes ?? [];
  const members = set.members.flatMap((member) =>
    member.volumes.map(({ path, id }): api.CopyMember => {
      const known = stored.find((one) => one.id === id && one.role === set.role);
      const volume = volumesOf(world, member).find((one) => one.path === path);
      return {
        name: instanceVolumeName(member, path),
        volume: { id, instance: known?.instance ?? 0, root: known?.root ?? '' },
        size_mb: grantedMb(world, placeOf(copyOn(set, forAgentId), member), path) || (volume?.sizeMb ?? 0),
        unlimited: volume?.limitMb === undefined,
        used: slotOf(world, member)?.used?.includes(path) === true,
      };
    }),
  );
  return {
    id: set.id,
    epoch: set.epoch,
    primary: peerOf(stateMachine, world, set.primary),
    copies: liveCopies(set).map(({ agentId }) => peerOf(stateMachine, world, agentId)),
    members,
    interval_ms: 0,
  };
}

/**
 * Returns the disk reserved for a copy's volume. An agent preallocates the sizes in its
 * plan, so a copy that waits for more disk keeps its old size.
 */
function grantedMb(world: World, place: CopyPlace | undefined, path: string): number {
  const held = place === undefined ? [] : holdingOf(world, place).volumes;
  return (
    quantityOf(
      held.filter((one) => volumePath(one) === path),
      'disk',
    ) / 1000
  );
}

/**
 * Returns an agent's address and key for copying. A revoked agent has no key, so its peers
 * neither send it snapshots nor accept any from it.
 */
export function peerOf(stateMachine: StateMachine, world: World, agentId: string): api.CopyPeer {
  const { ip = '', copyHost } = world.agent(agentId) ?? {};
  const key = isRevokedAgent(stateMachine, agentId) ? '' : (copyHost?.key ?? '');
  return { agent_id: agentId, address: ip, port: copyHost?.port ?? 0, key };
}

/** Answers the agents' long polls for their copy sets (the question `copies`). */
export class CopyPlanFeed {
  private readonly parts: ApiParts;
  private readonly waiting: Map<string, (isChanged: boolean) => void> = new Map();
  /** The agents whose last plan had a copy set. They are woken by changes too, so that they learn when they have none left. */
  private readonly holders: Set<string> = new Set();
  private isFollowing = false;

  constructor(parts: ApiParts) {
    this.parts = parts;
  }

  /** Resolves with the agent's `CopyPlan` once its digest differs from `known`. Only one call can wait for each agent. */
  async planAfter(agentId: string, known: string): Promise<Uint8Array> {
    const { replica, view } = this.parts;
    if (!this.isFollowing) this.follow();
    for (;;) {
      const own = setIndexOf(view)
        .sets()
        .filter((set) => plannedAgents(set).includes(agentId));
      const sets = own.map((set) => setPlan(replica.stateMachine, view.world(), set, agentId));
      if (sets.length > 0) this.holders.add(agentId);
      else this.holders.delete(agentId);
      const digest = sets.length === 0 ? '' : createHash('sha256').update(JSON.stringify(sets)).digest('hex');
      if (digest !== known) return COPY_PLAN.encode({ digest, sets });
      this.waiting.get(agentId)?.(false);
      if (!(await new Promise<boolean>((resolve) => this.waiting.set(agentId, resolve))))
        throw new TepuiError('INVALID_ARGUMENT', 'the agent has asked for its copies again');
    }
  }

  private follow(): void {
    const { replica, view, timers } = this.parts;
    this.isFollowing = true;
    setIndexOf(view).listen(() => this.wake());
    replica.listen({
      applied: (events) => {
        if (this.holders.size > 0 && events.some(mayChangePlan)) timers.soon(() => this.wake());
      },
    });
  }

  private wake(): void {
    for (const agentId of [...this.holders, ...setIndexOf(this.parts.view).sets().flatMap(plannedAgents)]) {
      this.waiting.get(agentId)?.(true);
      this.waiting.delete(agentId);
    }
  }
}

function plannedAgents(set: CopySet): string[] {
  return set.members.length === 0 ? [] : [set.primary, ...liveCopies(set).map(({ agentId }) => agentId)];
}

function mayChangePlan(event: StateEvent): boolean {
  return (
    event.kind === 'agent-registered' ||
    event.kind === 'agent-changed' ||
    changedAgent(event, COPY_HOST) !== null ||
    changedAgentKey(event) !== null
  );
}
