import { PROTOCOL_OF } from '../../../base/primitives/index.js';
import {
  add,
  conserves,
  contains,
  convert,
  formatResources,
  isIndivisible,
  remaining,
  reservedRole,
  subtract,
  volumeId,
  type ResourceConversion,
  type ParsedResource,
  type Resources,
} from '../../../base/resources/index.js';
import type { AgentView, AgentVolume } from '../agents/types.js';
import { countFault } from '../checks.js';
import type { Subject } from '../refusals/subjects.js';
import type { State } from '../state.js';
import type { Refusal, CommandContext } from '../command-context.js';
import { refusal } from '../refusals/refusal.js';
import { ReservationShares } from './share.js';

/**
 * The limit on an agent's distinct reservations and volumes. It exists because every change rewrites the agent's whole
 * record.
 */
const ENTRIES_PER_AGENT = 2_000;

/**
 * A working copy of an agent's resources, on which one command tries its launches and conversions. The state does not
 * change until `commit`.
 */
export class AgentDraft {
  /** The resources that the command may still use. */
  left: Resources;
  private readonly state: State;
  private readonly agent: AgentView;
  private shares: ReservationShares | undefined;
  private total: Resources;
  private used: Resources;
  /** The agent's volumes. A volume that this command creates has the instance 0 until `commit` assigns a number. */
  private volumes: readonly AgentVolume[];

  /**
   * The command may use the part of `offered` that is still free. If `offered` is null, it may use all free resources.
   */
  constructor(state: State, agent: AgentView, offered: Resources | null) {
    this.state = state;
    this.agent = agent;
    this.total = agent.resources;
    this.volumes = agent.volumes;
    this.used = state.allocations.onAgent(agent.agentId);
    const free = remaining(this.total, this.used);
    this.left = offered === null ? free : subtract(offered, subtract(offered, free));
  }

  /**
   * Allocates resources to a task, or returns why they are not available. `who` is the subject of the error message.
   */
  take(who: Subject, id: string, needed: Resources): Refusal | null {
    const fault = this.shortageFault(who, id, needed);
    if (fault !== null) return fault;
    this.left = remaining(this.left, needed);
    this.used = add(this.used, needed);
    return null;
  }

  /** Applies the conversion to the draft, or returns why it is invalid. */
  convert(conversion: ResourceConversion): Refusal | null {
    const { consumed } = conversion;
    const busy = consumed.find(
      (one) => volumeId(one) !== null && this.used.some(({ key }) => key === one.key),
    );
    if (busy !== undefined) return refusal('volumeInUse', formatResources([busy]));
    if (!conserves(conversion)) return refusal('changesAmount');
    const total = convert(this.total, conversion);
    const volumes = this.volumesAfter(conversion);
    const fault =
      this.shortageFault('conversion', '', consumed) ??
      countFault('entries', Math.max(total.length, volumes.length), ENTRIES_PER_AGENT) ??
      this.volumesFault(volumes) ??
      (this.shares ??= new ReservationShares(this.state, this.agent)).fault(conversion, total);
    if (fault !== null) return fault;
    this.total = total;
    this.volumes = volumes;
    this.left = convert(this.left, conversion);
    return null;
  }

  commit(context: CommandContext): void {
    const { agent, state } = this;
    if (this.total === agent.resources) return;
    const { revision } = context;
    // Start at the revision or above. A restore rolls the agent's record back but raises the revision, so instance
    // numbers stay unique.
    let instance = Math.max(revision, ...agent.volumes.map((one) => one.instance + 1));
    const volumes = this.volumes.map((one) => (one.instance === 0 ? { ...one, instance: instance++ } : one));
    state.agents.put({ ...agent, resources: this.total, amounts: null, volumes, revision });
    context.events.push({ kind: 'agent-changed', revision, agentId: agent.agentId });
  }

  private shortageFault(who: Subject, id: string, needed: Resources): Refusal | null {
    const missing = subtract(needed, this.left);
    if (missing.length > 0)
      return refusal('shortage', who, id, formatResources(missing), formatResources(this.left));
    const whole = (part: ParsedResource): Resources => this.total.filter(({ key }) => key === part.key);
    const part = needed.find((one) => isIndivisible(one) && !contains([one], whole(one)));
    if (part === undefined) return null;
    return refusal('indivisible', who, id, formatResources([part]), formatResources(whole(part)));
  }

  /**
   * Returns the agent's volumes after the conversion. A volume that is both consumed and produced is being resized or
   * reserved again, so it keeps its directory.
   */
  private volumesAfter({ consumed, converted }: ResourceConversion): AgentVolume[] {
    const made = converted.filter((one) => volumeId(one) !== null);
    const kept = this.volumes.flatMap((volume) => {
      if (volume.destroyed || !consumed.some((one) => isVolume(one, volume))) return [volume];
      const at = made.findIndex((one) => volumeId(one) === volume.id && rootOf(one) === volume.root);
      if (at >= 0) return [{ ...volume, role: reservedRole(made.splice(at, 1)[0]!) ?? '' }];
      return volume.instance === 0 ? [] : [{ ...volume, destroyed: true }];
    });
    const created = made.map((one) => ({
      role: reservedRole(one) ?? '',
      id: volumeId(one) ?? '',
      root: rootOf(one),
      instance: 0,
      destroyed: false,
    }));
    return [...kept, ...created];
  }

  private volumesFault(volumes: readonly AgentVolume[]): Refusal | null {
    if (volumes.length > 0 && this.agent.protocol < PROTOCOL_OF.persistentVolumes)
      return refusal('agentLacksVolumes', this.agent.hostname);
    const names = new Set<string>();
    for (const { role, id, destroyed } of volumes) {
      if (destroyed) continue;
      if (names.has(`${role}\0${id}`)) return refusal('volumeExists', role, id);
      names.add(`${role}\0${id}`);
    }
    return null;
  }
}

/** Returns whether the resource refers to this volume. A destroyed volume matches no resource. */
export function isVolume(resource: ParsedResource, { role, id, destroyed }: AgentVolume): boolean {
  return !destroyed && volumeId(resource) === id && reservedRole(resource) === role;
}

function rootOf({ traits }: ParsedResource): string {
  return traits?.disk?.source?.root ?? '';
}
