// Finds gangs that could never start, even with the cluster to themselves.
import { UNRESTRICTED } from '../../../protocol/auth/index.js';
import { describeWait } from '../../../client/placement/index.js';
import { asDeclared, roleAndAncestors } from '../../../base/resources/index.js';
import { CLUSTER_NETWORK } from '../../../protocol/wire/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import { describeAmounts, describeLimit, describeRules } from '../engine/gangs/entries.js';
import { openingsOn, packWithMasterPort, type GangShape } from '../engine/gangs/packing.js';
import { Sites, usableAmount, needOf, scalarsFor, type Supply } from '../engine/gangs/sites.js';
import type { EngineAgent } from '../engine/world.js';
import { requestOf } from '../launch/index.js';

interface Cluster {
  readonly agents: readonly EngineAgent[];
  readonly quotaLimit?: (role: string, resource: string) => number | undefined;
}

const NO_NETWORK =
  'gang.mpi: needs the cluster network, which is off. Set network.range on the masters, or let whoever reaches the agents run code in the job with `network: host` (CLI: --host-network)';

/**
 * Returns a function that finds a gang's faults. Use it for one request only, since it caches the agents' resources. It does not
 * check the size in a cluster without agents, or if the gang's size and needs are unchanged.
 */
export function gangFaultFinder(cluster: Cluster): (spec: Spec, before: Spec | null) => string[] {
  const { agents } = cluster;
  const found = new Map<string, string[]>();
  let empty: { readonly sites: Sites; readonly supply: Supply } | undefined;
  const sizeFaultsOf = (shape: GangShape): string[] => {
    if (empty === undefined) {
      const sites = new Sites(agents);
      const declared = agents.map(({ resources }) => resources.map(asDeclared));
      empty = { sites, supply: sites.supply((at, role, name) => usableAmount(declared[at]!, role, name)) };
    }
    return sizeFaults(shape, empty.sites, empty.supply);
  };
  return (spec, before) => {
    if (lacksNetwork(spec, agents)) return [NO_NETWORK];
    const shape = shapeOf(spec);
    const key = JSON.stringify(shape);
    if (shape === null || key === JSON.stringify(before && shapeOf(before))) return [];
    if (!found.has(key))
      found.set(key, [...quotaFaults(shape, cluster), ...(agents.length === 0 ? [] : sizeFaultsOf(shape))]);
    return found.get(key)!;
  };
}

function lacksNetwork(spec: Spec, agents: readonly EngineAgent[]): boolean {
  const needsIt = spec.kind === 'job' && spec.gang?.mpi === true && spec.network === CLUSTER_NETWORK;
  return needsIt && agents.length > 0 && agents.every(({ network }) => network === undefined);
}

/**
 * Returns a gang's size, resources and constraints, or null if the spec is no gang. It leaves out needs that an agent's upgrade or
 * configuration could meet.
 */
function shapeOf(spec: Spec): GangShape | null {
  if (spec.kind !== 'job' || spec.gang === undefined) return null;
  const { role, cpus, memMb, scalars, ports, constraints = [] } = requestOf(spec, UNRESTRICTED);
  return {
    request: { role, cpus, memMb, scalars, ports, constraints },
    count: spec.count,
    within: spec.gang.within,
  };
}

function quotaFaults({ request, count }: GangShape, { quotaLimit }: Cluster): string[] {
  return Object.entries(scalarsFor(needOf(request), count)).flatMap(([name, wanted]) => {
    const limitOf = (role: string): number => (quotaLimit?.(role, name) ?? Infinity) / 1000;
    const role = roleAndAncestors(request.role).find((one) => limitOf(one) < wanted);
    if (role === undefined) return [];
    return `count: ${describeLimit(name, wanted, role, limitOf(role))}; lower count or ${name}, or raise the limit`;
  });
}

function sizeFaults(shape: GangShape, sites: Sites, supply: Supply): string[] {
  const { request, count, within } = shape;
  const need = needOf(request);
  const { sites: suited, excluded } = sites.suitedTo(request, within);
  const openings = openingsOn(suited, need, (name) => supply(request.role, name));
  const { whole, fitting } = packWithMasterPort(sites, shape, openings, () => supply(request.role, 'ports'));
  if (whole.length > 0) return [];
  const rules = describeRules(shape);
  const reasons = [...excluded].map(([reason, agents]) => ({ reason, agents }));
  if (openings.length > 0 && openings.every(({ at }) => supply(request.role, 'ports')[at] === 0))
    return [`gang: no suitable agent has a port for MASTER_PORT; add \`ports\` to the agents' resources`];
  return [
    `count: at most ${fitting} of the gang's ${count} tasks fit into the empty cluster${rules === '' ? '' : ` (${rules})`}, with ${describeAmounts(scalarsFor(need, 1))} each` +
      (reasons.length === 0 ? '' : `; ruled out: ${describeWait({ reasons })}`) +
      (suited.length === 0
        ? '. No agent qualifies: change what rules them out, or add agents'
        : '. Lower count or the resources, or add agents'),
  ];
}
