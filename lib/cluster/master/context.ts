import type { Access, UidRange } from '../../protocol/auth/index.js';
import type {
  AgentId,
  Clock,
  FrameworkId,
  Logger,
  Random,
  TaskId,
  Timers,
  Timing,
} from '../../base/primitives/index.js';
import {
  encodeCharged,
  type ProposalOutcome,
  type Replica,
  type StillWanted,
} from '../../consensus/replica/index.js';
import type { ParsedResource, ResourceConversion, Resources } from '../../base/resources/index.js';
import {
  encodeCommand,
  type Command,
  type PlainCommand,
  type StateMachine,
  type RecordWrite,
  type StateEvent,
  type TaskView,
} from '../../consensus/state/index.js';
import type { LaunchHook, api, mesos } from '../../protocol/wire/index.js';

/** The dependencies and hooks that all loops and services of this module share. */
export interface MasterContext {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /** This master's fault domain. */
  readonly domain?: mesos.DomainInfo | undefined;
  readonly launchHook?: LaunchHook | undefined;
  /** Default: `DEFAULT_UIDS`. */
  readonly uids?: UidRange | undefined;
  readonly probes?: MasterProbes | undefined;
  /** Throws a TepuiError if these volumes must not be destroyed now. */
  readonly checkDestroy?: ((volumes: Resources) => void) | undefined;
  /**
   * Throws QUOTA_EXCEEDED if an operator's reservation of disk exceeds the quota limit of a role, unless `mayPass`
   * returns true for that role.
   */
  readonly checkReserve?:
    ((conversion: ResourceConversion, mayPass: (role: string) => boolean) => void) | undefined;
  /**
   * Returns the disk space of a role's volume copies that counts against its quota limit but is not reserved. The
   * allocator subtracts it from what the role may be offered.
   */
  readonly unreservedDiskMb?: ((role: string) => number) | undefined;
  /** Returns false for a reservation or volume that another team than the framework's owns. */
  readonly isOfferedTo?: OwnerFilter | undefined;
  readonly isMovedByFramework?: IsMovedByFramework | undefined;
  /** Returns the writes that revoke the certificate of an agent that the operator removes. Absent if removals revoke nothing. */
  readonly revocationOf?: ((agentId: AgentId) => RecordWrite[]) | undefined;
  readonly agentGate?: AgentOfferGate | undefined;
  /**
   * Returns further record writes that follow from an agent's report about its host. They are committed together with
   * the writes about the host's health.
   */
  readonly hostReportWrites?:
    ((stateMachine: StateMachine, agentId: AgentId, report: api.HostReport) => RecordWrite[]) | undefined;
}

export type OwnerFilter = (frameworkId: FrameworkId, agentId: AgentId, resource: ParsedResource) => boolean;

/** An extra condition that an agent must meet to get offers. The condition is evaluated from records in the state. */
export interface AgentOfferGate {
  /**
   * Returns why the agent gets no offers, as a clause that can follow "because". Returns null if the agent meets the
   * condition.
   */
  whyClosed(stateMachine: StateMachine, agentId: string): string | null;
  /** Returns the agent for which the event may have changed the result of `whyClosed`, or null. */
  changedAgent(event: StateEvent): AgentId | null;
}

/**
 * Returns whether the task's framework moves the task off a draining agent by itself. A drain without a deadline does
 * not kill such a task.
 */
export type IsMovedByFramework = (task: TaskView) => boolean;

/** The hooks through which a master reports its work to metrics and traces. */
export interface MasterProbes {
  /** Records the duration of each slice of an allocation round. */
  readonly allocation: Timing;
  /**
   * Called when this master forwards an ACCEPT to the leader. The returned function is called with the error code if
   * the ACCEPT is refused, or with null if it succeeds.
   */
  accepting?: (
    frameworkId: FrameworkId,
    taskIds: readonly TaskId[],
    access: Access,
  ) => (refusal: string | null) => void;
}

/** Puts the revocation of an agent's certificate before the command that removes it, so that it cannot register again in between. */
export function withRevocation(
  { revocationOf }: Pick<MasterContext, 'revocationOf'>,
  command: PlainCommand,
): PlainCommand[] {
  const writes = command.kind === 'agent-remove' ? (revocationOf?.(command.agentId) ?? []) : [];
  return writes.length === 0 ? [command] : [{ kind: 'records-write', term: 0, writes }, command];
}

export function proposeCommand(
  context: MasterContext,
  command: Command,
  done: (outcome: ProposalOutcome) => void,
): void {
  context.replica.propose(encodeCommand(command), done);
}

/**
 * Encodes and proposes a command. After a change of leader, the command is resent only if `wanted` still returns true
 * (see `Replica.proposeWhile`).
 */
export function proposeWhile(
  context: MasterContext,
  wanted: StillWanted,
  command: Command,
  done: (outcome: ProposalOutcome) => void,
  account: number = 0,
): void {
  context.replica.proposeWhile(wanted, encodeCharged(context.replica, command, account), done);
}

/** Returns 16 random bytes, for example for the seed of a sweep or the uuid of a status update. */
export function randomBytes16(context: MasterContext): Uint8Array {
  const bytes = new Uint8Array(16);
  const view = new DataView(bytes.buffer);
  for (let at = 0; at < 16; at += 4) view.setUint32(at, context.random.uint32());
  return bytes;
}
