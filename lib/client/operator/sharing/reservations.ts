import { TepuiError } from '../../../base/primitives/index.js';
import {
  formatResources,
  isDynamicallyReserved,
  isRevocable,
  makeResource,
  normalize,
  parseResources,
  reservedRole,
  roleFault,
  subtract,
  take,
  toMesos,
  volumeId,
  withTraits,
  type ParsedResource,
  type Resources,
} from '../../../base/resources/index.js';
import { agentResources, allAgentResources, diskRoot, type AgentResources } from './agent-resources.js';
import type { SendCall } from './calls.js';
import { defaultOwner, type AskIdentity } from './owner.js';

/**
 * The resources that one agent reserves for one role, with the same type, principal and disk. `resources` is in Mesos's
 * syntax, such as `cpus:2;mem:1024`, and includes persistent volumes.
 */
export interface Reservation {
  readonly agentId: string;
  readonly role: string;
  /**
   * A `static` reservation comes from the agent's configuration. A `dynamic` one was made by an operator or a
   * framework.
   */
  readonly type: 'static' | 'dynamic';
  readonly principal: string | null;
  /** The root directory of the disk. Null for the agent's default disk and for resources other than disk. */
  readonly disk: string | null;
  readonly resources: string;
  /** The part of `resources` that tasks and executors hold. */
  readonly used: string;
}

export interface UnreserveOptions {
  /** The root directory of the disk that `disk:` in the resources refers to. Default: the agent's default disk. */
  readonly disk?: string | undefined;
}

export interface ReserveOptions extends UnreserveOptions {
  /**
   * Refines the reservation of this role, which must be an ancestor of the new role. Default: unreserved resources are
   * used.
   */
  readonly from?: string | undefined;
  /** The principal to record in the reservation. Default: none, or the caller if it may release only its own. */
  readonly principal?: string | undefined;
}

/** Reads and changes the resources that agents reserve for roles, as `operator.reservations`. */
export class Reservations {
  private readonly send: SendCall;
  private readonly askIdentity: AskIdentity;

  constructor(send: SendCall, askIdentity: AskIdentity) {
    this.send = send;
    this.askIdentity = askIdentity;
  }

  /** Lists the reservations of all agents, including unreachable agents. */
  async list(): Promise<Reservation[]> {
    return (await allAgentResources(this.send)).flatMap(reservationsOf);
  }

  /**
   * Reserves resources, such as `cpus:2;mem:1024`, on an agent for a role. Offers that contain them are rescinded, but
   * tasks are never killed. Rejects with INVALID_ARGUMENT if the agent does not have them free.
   */
  async reserve(
    agentId: string,
    role: string,
    resources: string,
    options: ReserveOptions = {},
  ): Promise<void> {
    const { from = null } = options;
    checkRole(role);
    const principal = options.principal ?? (await defaultOwner(this.askIdentity, 'reservation.delete', role));
    const source = await this.find(agentId, resources, options, {
      matches: (one) => reservedRole(one) === from,
      text: from === null ? 'unreserved' : `reserved for ${from}`,
    });
    const added = { type: 'DYNAMIC', role, principal, labels: [] } as const;
    const reserved = source.map((one) =>
      withTraits(one, { reservations: [...(one.traits?.reservations ?? []), added] }),
    );
    await this.send({
      type: 'RESERVE_RESOURCES',
      reserve_resources: { agent_id: { value: agentId }, resources: toMesos(reserved) },
    });
  }

  /**
   * Releases resources that are dynamically reserved for the role, regardless of the reservations' principals and
   * labels. Rejects with INVALID_ARGUMENT if tasks or volumes use them.
   */
  async unreserve(
    agentId: string,
    role: string,
    resources: string,
    options: UnreserveOptions = {},
  ): Promise<void> {
    checkRole(role);
    const reserved = await this.find(agentId, resources, options, {
      matches: (one) => reservedRole(one) === role && isDynamicallyReserved(one),
      text: `dynamically reserved for ${role}`,
    });
    await this.send({
      type: 'UNRESERVE_RESOURCES',
      unreserve_resources: { agent_id: { value: agentId }, resources: toMesos(reserved) },
    });
  }

  private async find(
    agentId: string,
    text: string,
    { disk }: UnreserveOptions,
    kind: { readonly matches: (resource: ParsedResource) => boolean; readonly text: string },
  ): Promise<Resources> {
    const wanted = parseResources(text);
    if (wanted.length === 0 || wanted.some(({ traits }) => traits !== null))
      invalid(`write the resources without a role and with an amount above 0, such as cpus:2;mem:1024`);
    const { total, used } = await agentResources(this.send, agentId);
    const fits = (one: ParsedResource): boolean =>
      kind.matches(one) &&
      !isRevocable(one) &&
      wanted.some(({ name }) => name === one.name) &&
      (one.name !== 'disk' || diskRoot(one) === (disk ?? null));
    const free = subtract(total, used).filter((one) => fits(one) && volumeId(one) === null);
    const { taken, missing } = take(free, wanted);
    if (missing.length === 0) return taken;
    const all = total.filter(fits);
    const rest =
      subtract(all, free).length === 0
        ? ''
        : `, of which ${formatWithoutRoles(free) || 'nothing'} is free of tasks and volumes`;
    return invalid(
      `${formatWithoutRoles(wanted)} is asked for, but the agent has ${formatWithoutRoles(all) || 'none of it'} ${kind.text}${rest}`,
    );
  }
}

function reservationsOf({ agentId, total, used }: AgentResources): Reservation[] {
  const describe = (one: ParsedResource): Omit<Reservation, 'resources' | 'used'> => ({
    agentId,
    role: reservedRole(one) ?? '',
    type: isDynamicallyReserved(one) ? 'dynamic' : 'static',
    principal: one.traits?.reservations.at(-1)?.principal ?? null,
    disk: diskRoot(one),
  });
  const keyOf = (one: ParsedResource): string => JSON.stringify(describe(one));
  const groups = new Map(
    total.filter((one) => reservedRole(one) !== null).map((one) => [keyOf(one), describe(one)]),
  );
  const held = subtract(total, subtract(total, used));
  return [...groups].map(([key, group]) => ({
    ...group,
    resources: formatWithoutRoles(total.filter((one) => keyOf(one) === key)),
    used: formatWithoutRoles(held.filter((one) => keyOf(one) === key)),
  }));
}

function formatWithoutRoles(resources: Resources): string {
  return formatResources(normalize(resources.map(({ name, amount }) => makeResource(name, amount))));
}

function checkRole(role: string): void {
  const fault = role === '*' ? 'nothing can be reserved for the role *; name another' : roleFault(role);
  if (fault !== null) invalid(fault);
}

function invalid(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}
