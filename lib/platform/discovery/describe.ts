// Builds a service's entry in the service catalogue.
import { isDeepStrictEqual } from 'node:util';
import {
  ServiceRecords,
  instancesInTraffic,
  isGone,
  keptHostName,
  serviceView,
  type ServiceView,
  type World,
} from '../orchestrator/index.js';
import { firstRuleKey, keyed, labelRoutes, type ServiceSpec } from '../../workloads/spec/index.js';
import { CLUSTER_NETWORK, type api } from '../../protocol/wire/index.js';
import { describeRoutes } from './describe-routes.js';

/** An earlier version, and the instances that still run it. */
interface RunningVersion {
  readonly spec: ServiceSpec;
  readonly ids: readonly string[];
}

/** Returns a service's entry, or null if there is no such service. `thumbprint` identifies the ACME account's key. */
export function describeService(world: World, name: string, thumbprint = ''): api.DiscoveredService | null {
  const view = serviceView(world, name);
  if (view === null) return null;
  const { spec, status } = view;
  const records = new ServiceRecords(world, name);
  const running = runningVersions(records, view);
  const hasRules = [view, ...running].some((one) => firstRuleKey(one.spec.ports) !== undefined);
  const declare = (one: ServiceSpec): api.DiscoveredServiceEarlier =>
    declaredIn(world, records, one, hasRules, thumbprint);
  const current = declare(spec);
  const { earlier, indexes } = earlierVersions(running, current, declare);
  const network = networkOf(records, view);
  const order = records.desired()?.claimOrder;
  const inTraffic = new Set(instancesInTraffic(world, records).map(({ id }) => id));
  const earlierRole = ([taskId = '']: readonly string[]): { role?: string } => {
    const role = world.task(taskId)?.role ?? spec.role;
    return role === spec.role ? {} : { role };
  };
  const nameIndexes = new Map(
    spec.keepHostname ? records.instances().map((one) => [one.id, one.nameIndex]) : [],
  );
  const keptName = (index: number | undefined): { hostname?: string; name_index?: number } =>
    index === undefined ? {} : { hostname: keptHostName(name, index), name_index: index };
  // A port on loopback is published only if it has a route, since a load balancer needs its number.
  const routed = [current, ...earlier].flatMap(({ ports }) => ports.filter(hasRoute).map((one) => one.name));
  const isPublished = (port: string, [taskId = '']: readonly string[]): boolean =>
    !world.task(taskId)?.loopbackPorts?.includes(port) || routed.includes(port);
  return {
    name,
    role: spec.role,
    ...(network && { network }),
    ...(order && { claims: { order } }),
    ...current,
    ...(records.desired()?.maintenance && { maintenance: true }),
    created_ms: status.created_ms,
    instances: status.instances.map(
      ({ id, ordinal, agent_id, ip, address, ports, version, cluster_network, task_ids }) => ({
        id,
        ...(ordinal === undefined ? {} : { ordinal }),
        agent_id,
        address: cluster_network ? address : ip,
        ports: Object.fromEntries(
          ports.filter((one) => isPublished(one.name, task_ids)).map((one) => [one.name, one.port]),
        ),
        version,
        ready: inTraffic.has(id),
        ...hostFields(world, agent_id, cluster_network === true),
        ...(cluster_network && {
          cluster_network,
          ...earlierRole(task_ids),
          ...keptName(nameIndexes.get(id)),
        }),
        ...(indexes.has(id) && { earlier: indexes.get(id)! }),
      }),
    ),
    earlier,
    vacancies: spec.stateful ? vacancies(world, records, view) : [],
  };
}

export function hasRoute(port: api.DiscoveredServicePort): boolean {
  return (port.lb ?? port.address_lb ?? port.ruled ?? port.labelled) !== undefined;
}

function hostFields(
  world: World,
  agentId: string,
  isInNetwork: boolean,
): Pick<api.DiscoveredServiceInstance, 'gateway' | 'host_gone'> {
  const agent = world.agent(agentId);
  const gateway = isInNetwork ? agent?.network?.gateway : undefined;
  return { ...(gateway !== undefined && { gateway }), ...(isGone(agent) && { host_gone: true }) };
}

/**
 * Returns a service's settings in the cluster network, or null if it is not in that network. A service that leaves the
 * network keeps its virtual address while it has instances there.
 */
function networkOf(
  records: ServiceRecords,
  { spec, status }: ServiceView,
): api.DiscoveredServiceNetwork | null {
  const number = records.desired()?.virtualNumber;
  if (number === undefined) return null;
  const isLeaving = spec.network !== CLUSTER_NETWORK;
  if (isLeaving && !status.instances.some((one) => one.cluster_network)) return null;
  const last =
    (isLeaving && records.versions().find((one) => one.spec.network === CLUSTER_NETWORK)?.spec) || spec;
  const { roles = [], anyRole = false, services, networks } = last.allowFrom ?? {};
  const subsetNumbers = new Map(records.desired()?.subsetNumbers);
  return {
    virtual_number: number,
    aliases: last.aliases ?? [],
    roles,
    any_role: anyRole,
    only_clients: (services ?? networks) !== undefined,
    clients: services ?? [],
    networks: networks ?? [],
    subsets: (last.subsets ?? []).flatMap(({ interval, ...subset }) => {
      const own = subsetNumbers.get(subset.name);
      return own === undefined
        ? []
        : { ...subset, virtual_number: own, interval_ms: Math.round(interval * 1000) };
    }),
    ...(last.allowFrom?.hostUsers === false && { refuses_host_users: true }),
    ...(last.earlyTraffic === true && { early_traffic: true }),
  };
}

function declaredIn(
  world: World,
  records: ServiceRecords,
  spec: ServiceSpec,
  hasRules: boolean,
  thumbprint: string,
): api.DiscoveredServiceEarlier {
  const { labels, ports } = spec;
  const labelled = labelRoutes(spec, records.desired()?.servicePorts).map(
    (one) =>
      one && {
        groups: one.groups,
        routes: one.routes.map((route) => ({ port: 0, path: '', ...route })),
        warnings: one.warnings.map(keyed),
      },
  );
  return {
    labels,
    ports: ports.map(({ name, protocol, labels, lb }, i) => ({
      name,
      protocol,
      labels,
      ...(labelled[i] && { labelled: labelled[i] }),
      ...(lb?.clientAddress === true && { client_address: true }),
      ...describeRoutes(world, lb, hasRules, thumbprint),
    })),
  };
}

/**
 * Groups the outdated instances by version. `lb` can change without a restart, so an instance belongs to the newest version
 * whose spec hash it has, whichever version launched it.
 */
function runningVersions(records: ServiceRecords, { status }: ServiceView): RunningVersion[] {
  const old = new Set(status.instances.flatMap((one) => (one.current ? [] : one.id)));
  if (old.size === 0) return [];
  const instances = records.instances();
  return records.versions().flatMap(({ hash, spec }) => {
    const ids = instances.filter((one) => one.hash === hash && old.delete(one.id)).map(({ id }) => id);
    return ids.length === 0 ? [] : { spec, ids };
  });
}

function earlierVersions(
  running: readonly RunningVersion[],
  current: api.DiscoveredServiceEarlier,
  declare: (spec: ServiceSpec) => api.DiscoveredServiceEarlier,
): { earlier: api.DiscoveredServiceEarlier[]; indexes: Map<string, number> } {
  const earlier: api.DiscoveredServiceEarlier[] = [];
  const indexes = new Map<string, number>();
  for (const { spec, ids } of running) {
    const declared = declare(spec);
    if (isDeepStrictEqual(declared, current)) continue;
    for (const id of ids) indexes.set(id, earlier.length);
    earlier.push(declared);
  }
  return { earlier, indexes };
}

function vacancies(
  world: World,
  records: ServiceRecords,
  { status }: ServiceView,
): api.DiscoveredServiceVacancy[] {
  const taken = new Set(status.instances.map(({ ordinal }) => ordinal));
  const slots = new Map(records.slots().map((slot) => [slot.ordinal, slot]));
  return Array.from({ length: status.desired }, (_, ordinal) => ordinal)
    .filter((ordinal) => !taken.has(ordinal))
    .map((ordinal) => {
      const slot = slots.get(ordinal);
      return { ordinal, address: (slot && world.agent(slot.agentId)?.ip) ?? '', ports: slot?.ports ?? {} };
    });
}
