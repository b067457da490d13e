// Finds warnings about specs, from the spec alone and from the cluster's present agents and secrets.
import { UNRESTRICTED, type Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { hasSecret } from '../../../cluster/master/secrets/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import { mergeRanges, reservedRole, roleAndAncestors, type Range } from '../../../base/resources/index.js';
import {
  mayUseUnofferedHostPort,
  secretReferences,
  type Problem,
  type Spec,
} from '../../../workloads/spec/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Desired } from '../engine/core.js';
import type { EngineAgent } from '../engine/world.js';
import type { OrchestratorView } from '../host/view.js';
import type { ApplyContext } from './apply.js';
import { ownWarnings } from './digest.js';
import { sizeWarnings } from './faults.js';
import { fieldWarningFinder } from './placement-warnings.js';
import { sandboxDataWarnings } from '../compat/sandbox-data.js';

const MOST_PER_SPEC = 20;
const RANGES_SHOWN = 8;
const STRICT_SHOWN = 20;

type Cluster = Pick<ApplyContext, 'world' | 'agents' | 'access' | 'hasSecret'>;

/** Returns a function that gives a spec's warnings. Use it for one request only, since it caches the agents' ports. */
export function warningFinder(cluster: Cluster): (spec: Spec, byAdmin: boolean) => api.SpecWarning[] {
  const { world, agents } = cluster;
  let byRole: Map<string | null, Range[]> | undefined;
  const offeredTo = (role: string): Range[] => {
    const ports = (byRole ??= portsByRole(agents));
    return mergeRanges([null, ...roleAndAncestors(role)].flatMap((one) => ports.get(one) ?? []));
  };
  const knowsDirectPorts = agents.some(({ hostAccess }) => hostAccess !== undefined);
  const fieldWarnings = fieldWarningFinder(agents, cluster.access);
  return (spec, byAdmin) =>
    [
      ...sandboxDataWarnings(world, spec),
      ...sizeWarnings(spec, agents),
      ...ownWarnings(spec),
      ...fieldWarnings(spec).filter(({ isAdvice }) => !isAdvice),
      ...secretWarnings(spec, cluster),
      ...(knowsDirectPorts && byAdmin && mayUseUnofferedHostPort(spec) ? [] : portWarnings(spec, offeredTo)),
    ]
      .slice(0, MOST_PER_SPEC)
      .map((problem) => toWarning(spec, problem));
}

/** Returns a function that gives a spec's hints, which unlike warnings do not fail a `strict` apply. Use it for one request. */
export function adviceFinder({ agents, access }: Cluster): (spec: Spec) => api.SpecWarning[] {
  const fieldWarnings = fieldWarningFinder(agents, access);
  return (spec) =>
    fieldWarnings(spec)
      .filter(({ isAdvice }) => isAdvice)
      .slice(0, MOST_PER_SPEC)
      .map((problem) => toWarning(spec, problem));
}

export function toWarning(
  { kind, name }: Pick<api.SpecWarning, 'kind' | 'name'>,
  { path, text }: Problem,
): api.SpecWarning {
  return { kind, name, key: path.join('.'), message: text };
}

/** Throws INVALID_ARGUMENT if there are warnings, for an apply with `strict`. Its lines have the form of an apply's other faults. */
export function refuseWarnings(warnings: readonly api.SpecWarning[]): void {
  if (warnings.length === 0) return;
  const lines = warnings
    .slice(0, STRICT_SHOWN)
    .map(({ kind, name, key, message }) => `${kind} ${name}: ${key === '' ? '' : `${key}: `}${message}`);
  throw new TepuiError('INVALID_ARGUMENT', [...lines, 'strict makes these warnings errors'].join('\n'));
}

/**
 * Returns the warnings on the stored specs that the caller may read. Drills' jobs are left
 * out, since nobody wrote their specs or can correct them.
 */
export async function storedWarnings(
  view: OrchestratorView,
  stateMachine: StateMachine,
  access: Access,
): Promise<api.SpecWarning[]> {
  const world = view.world();
  const find = warningFinder({
    world,
    agents: world.agents(),
    access,
    hasSecret: (name) => hasSecret(stateMachine, name),
  });
  const each = await mapInSlices(world.owners().sort(), (owner) => {
    const desired = world.record<Desired<Spec>>(owner)?.value;
    if (desired === undefined || desired.deleted === true || 'drill' in desired) return [];
    const { kind, role, name } = desired.spec;
    return access.allows(`${kind}.read`, { role, name })
      ? find(desired.spec, desired.grant === UNRESTRICTED)
      : [];
  });
  return each.flat();
}

/** Warns of secrets that do not exist. Only a caller who may use or list a secret learns whether it exists. */
export function secretWarnings(spec: Spec, cluster: Cluster): Problem[] {
  const { access } = cluster;
  return secretReferences(spec)
    .filter(({ secret }) => !cluster.hasSecret(secret))
    .filter(
      ({ secret }) => access.allows('secret.use', { secret }) || access.allows('secret.list', { secret }),
    )
    .map(({ secret, path }) => ({
      path,
      text: `there is no secret ${secret}, and ${harmWithout(path)} without it. Store it with \`tepui secrets set ${secret}\``,
    }));
}

function harmWithout(secretAt: Problem['path']): string {
  if (secretAt[0] !== 'ports') return 'no task can start';
  return secretAt.at(-1) === 'basicAuth' ? 'the route answers 503' : 'there is no HTTPS';
}

/** Returns the port ranges of all agents, by the role that they are reserved for. The key null has the unreserved ones. */
function portsByRole(agents: readonly EngineAgent[]): Map<string | null, Range[]> {
  const all = new Map<string | null, Range[]>();
  for (const resource of agents.flatMap(({ resources }) => resources)) {
    if (resource.name !== 'ports' || resource.amount.type !== 'RANGES') continue;
    const role = reservedRole(resource);
    const ranges = all.get(role) ?? [];
    for (const range of resource.amount.ranges) ranges.push(range);
    all.set(role, ranges);
  }
  return new Map([...all].map(([role, ranges]) => [role, mergeRanges(ranges)]));
}

function portWarnings({ ports, role }: Spec, offeredTo: (role: string) => readonly Range[]): Problem[] {
  const offered = ports.some(({ hostPort }) => hostPort !== undefined) ? offeredTo(role) : [];
  return ports.flatMap(({ hostPort: port }, i) => {
    if (port === undefined || offered.some(({ begin, end }) => begin <= port && port <= end)) return [];
    const text = `no agent offers port ${port}, and no task can start without it; ${describeRanges(offered)}. Leave hostPort out, or add ${port} to the \`ports\` in an agent's resources`;
    return { path: ['ports', i, 'hostPort'], text };
  });
}

function describeRanges(ranges: readonly Range[]): string {
  if (ranges.length === 0) return 'there is no agent with ports for this role yet';
  const shown = ranges
    .slice(0, RANGES_SHOWN)
    .map(({ begin, end }) => (begin === end ? begin : `${begin}-${end}`));
  const more = ranges.length > RANGES_SHOWN ? ` and ${ranges.length - RANGES_SHOWN} more ranges` : '';
  return `the agents offer ${shown.join(', ')}${more}`;
}
