import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError, randomHex, type FrameworkId, type Random } from '../../../base/primitives/index.js';
import { DEFAULT_ROLE, roleFault } from '../../../base/resources/index.js';
import {
  FRAMEWORK_CAPABILITY,
  type StreamIdentity,
  type FrameworkFacts,
  type FrameworkSubscribe,
  type FrameworkUpdate,
  type StateMachine,
} from '../../../consensus/state/index.js';
import { mesosCodecs, type mesos } from '../../../protocol/wire/index.js';
import { compileConstraints } from '../allocator/constraints.js';
import { offerFiltersFault } from '../allocator/minimum.js';
import type { MasterContext } from '../context.js';
import { frameworkInfoOf } from '../mesos/index.js';
import { checkFacts, withPrincipal } from './authorize.js';
import type { CallOf } from './job.js';

/**
 * A cheap limit on a list of roles, which is checked before the list is deduplicated and sorted. It is far above the
 * number of roles that a framework may have.
 */
const LONGEST_ROLE_LIST = 10_000;

const CAPABILITY_BITS: Readonly<Record<mesos.FrameworkCapabilityType, number>> = {
  UNKNOWN: 0,
  REVOCABLE_RESOURCES: FRAMEWORK_CAPABILITY.revocableResources,
  TASK_KILLING_STATE: FRAMEWORK_CAPABILITY.taskKillingState,
  GPU_RESOURCES: FRAMEWORK_CAPABILITY.gpuResources,
  SHARED_RESOURCES: FRAMEWORK_CAPABILITY.sharedResources,
  PARTITION_AWARE: FRAMEWORK_CAPABILITY.partitionAware,
  MULTI_ROLE: FRAMEWORK_CAPABILITY.multiRole,
  RESERVATION_REFINEMENT: FRAMEWORK_CAPABILITY.reservationRefinement,
  REGION_AWARE: FRAMEWORK_CAPABILITY.regionAware,
};

const LONGEST_FAILOVER_MS = 2 ** 45;
/**
 * The longest failover timeout that Mesos accepts, because it stores nanoseconds in a signed 64-bit integer. Mesos
 * treats a negative timeout as zero.
 */
const MESOS_LONGEST_SECONDS = 9_223_372_036;

function invalid(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}

export interface Subscriber {
  readonly connection: StreamIdentity;
  /** The `Mesos-Stream-Id` of an HTTP stream. It is empty for a gRPC stream. */
  readonly streamId: string;
  readonly access: Access;
  /** The only Raft term in which the subscription may be applied, or 0 for any term. */
  readonly term: number;
  /** The scheduler's instance, or 0 if it names none. */
  readonly instance: number;
}

/**
 * Validates and authorizes a SUBSCRIBE, and builds its command. A framework without an id gets a random one. Throws a
 * TepuiError if the call is invalid, unsupported or not allowed.
 */
export function subscribeCommand(
  { replica, random }: MasterContext,
  { framework_id, subscribe }: CallOf<'SUBSCRIBE'>,
  { connection, streamId, access, term, instance }: Subscriber,
): FrameworkSubscribe {
  const frameworkId = idOf(framework_id?.value, subscribe.framework_info.id?.value, random);
  const overHttp = streamId !== '';
  // Over HTTP, as in Mesos, a returning framework keeps its stored `user` and `checkpoint`, whatever it sends.
  const kept = overHttp ? fixedFieldsOf(replica.stateMachine, frameworkId) : null;
  const info = {
    ...withPrincipal(replica.stateMachine, access, frameworkId, subscribe.framework_info),
    ...kept,
  };
  const command = {
    kind: 'framework-subscribe',
    ...factsOf(frameworkId, info, subscribe, overHttp),
    connection,
  } as const;
  checkFacts(replica.stateMachine, access, command);
  // The built-in framework needs no instance, because its term fences it.
  return term === 0
    ? { ...command, commandVersion: 3, streamId, instance }
    : { ...command, commandVersion: 2, streamId, term };
}

/**
 * Validates and authorizes an UPDATE_FRAMEWORK, and builds its command. Throws a TepuiError if the call is invalid,
 * unsupported or not allowed.
 */
export function updateCommand(
  stateMachine: StateMachine,
  frameworkId: FrameworkId,
  call: mesos.CallSubscribe,
  overHttp: boolean,
  access: Access,
): FrameworkUpdate {
  // An update does not change the principal. So fill in an omitted principal only if the framework has one, and do not
  // default to the caller's.
  const given = call.framework_info;
  const info = stateMachine.frameworks.get(frameworkId)?.principal
    ? withPrincipal(stateMachine, access, frameworkId, given)
    : given;
  if (info.id?.value !== frameworkId) invalid('framework_id differs from update_framework.framework_info.id');
  const checkpoint = info.checkpoint ?? false;
  if ((fixedFieldsOf(stateMachine, frameworkId)?.checkpoint ?? checkpoint) !== checkpoint)
    invalid('framework_info.checkpoint cannot change; keep it, or subscribe as a new framework');
  const facts = factsOf(frameworkId, info, call, overHttp);
  checkFacts(stateMachine, access, facts);
  return { kind: 'framework-update', ...facts };
}

function fixedFieldsOf(
  stateMachine: StateMachine,
  frameworkId: FrameworkId,
): { readonly user: string; readonly checkpoint: boolean } | null {
  const framework = stateMachine.frameworks.get(frameworkId);
  return framework && { user: framework.user, checkpoint: frameworkInfoOf(framework)?.checkpoint ?? false };
}

export function factsOf(
  frameworkId: FrameworkId,
  info: mesos.FrameworkInfo,
  call: mesos.CallSubscribe,
  overHttp: boolean,
): FrameworkFacts {
  const named = Math.max(info.roles?.length ?? 0, call.suppressed_roles?.length ?? 0);
  if (named > LONGEST_ROLE_LIST) invalid(`a list of roles has ${named} entries; name each role once`);
  const fault = offerFiltersFault(info);
  if (fault !== null) invalid(fault);
  const capabilities = capabilitiesOf(info);
  const roles = rolesOf(info, (capabilities & FRAMEWORK_CAPABILITY.multiRole) !== 0);
  if (overHttp && roles.length < (info.roles?.length ?? 0))
    invalid('framework_info.roles names a role twice');
  return {
    frameworkId,
    name: info.name,
    user: info.user,
    principal: info.principal ?? '',
    roles,
    suppressed: [...new Set(call.suppressed_roles)].sort(),
    failoverTimeoutMs: failoverMsOf(info.failover_timeout ?? 0, overHttp),
    capabilities,
    spec: mesosCodecs.frameworkInfo.encode({ ...info, id: { value: frameworkId } }),
    ...constraintsOf(call.offer_constraints ?? {}, roles),
  };
}

function constraintsOf(
  constraints: mesos.OfferConstraints,
  roles: readonly string[],
): Pick<FrameworkFacts, 'constraints'> {
  const constrained = [...compileConstraints(constraints).keys()];
  const foreign = constrained.find((role) => !roles.includes(role));
  if (foreign !== undefined)
    invalid(`offer_constraints: role ${foreign} is not one of the framework's roles`);
  return constrained.length === 0 ? {} : { constraints: mesosCodecs.offerConstraints.encode(constraints) };
}

function idOf(ofCall: string | undefined, ofInfo: string | undefined, random: Random): FrameworkId {
  const id = ofInfo ?? ofCall ?? '';
  if ((ofCall ?? id) !== id) invalid(`framework_id ${ofCall} differs from framework_info.id ${id}`);
  return (id === '' ? randomHex(random, 16) : id) as FrameworkId;
}

function capabilitiesOf(info: mesos.FrameworkInfo): number {
  return (info.capabilities ?? []).reduce(
    (bits, { type }) => bits | (type === undefined ? 0 : (CAPABILITY_BITS[type] ?? 0)),
    0,
  );
}

function rolesOf(info: mesos.FrameworkInfo, multiRole: boolean): string[] {
  const { role, roles = [] } = info;
  if (!multiRole && roles.length > 0)
    invalid('`roles` needs the capability MULTI_ROLE; without it set `role`');
  if (multiRole && role !== undefined) invalid('with the capability MULTI_ROLE set `roles`, not `role`');
  const wanted = multiRole ? roles : [role ?? DEFAULT_ROLE];
  for (const fault of wanted.map(roleFault)) if (fault !== null) invalid(fault);
  return [...new Set(wanted)].sort();
}

function failoverMsOf(seconds: number, overHttp: boolean): number {
  if (overHttp && Math.abs(seconds) > MESOS_LONGEST_SECONDS)
    invalid(`failover_timeout ${seconds} is out of range; the limit is ${MESOS_LONGEST_SECONDS} seconds`);
  if (overHttp && seconds < 0) return 0;
  if (!(seconds >= 0)) invalid(`failover_timeout ${seconds} is not a valid number of seconds`);
  return Math.min(Math.round(seconds * 1000), LONGEST_FAILOVER_MS);
}
