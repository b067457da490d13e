import { ADMINS, NOBODY, toLaunchGrant } from '../../../protocol/auth/index.js';
import { add, toMesos, type Resources } from '../../../base/resources/index.js';
import {
  API_VARIABLES,
  toNanoseconds,
  uploadUri,
  visibleLabels,
  type Delegated,
  type mesos,
} from '../../../protocol/wire/index.js';
import type { PlacementGrant } from '../engine/core.js';
import {
  BUNDLE_DIRECTORY,
  containersOf,
  podVariables,
  portVariable,
  renderSpec,
  type ContainerSpec,
  type LookupEndpoint,
  type Spec,
} from '../../../workloads/spec/index.js';
import { checksOf, commandOf, imageCheckOf, tcpCheckOf } from './checks.js';
import { networkContainer, withPinnedImage, podContainer, taskContainer, withUlimits } from './container.js';
import { POD_OVERHEAD, containerDemand, hostPortsOf, portResources } from './demand.js';
import { publishedPorts, reachablePorts } from './network.js';
import { podLaunch, taskLaunch, type TaskLaunchFacts } from './task-launch.js';
import { sharePasswords } from './shares.js';
import { uidOwnerOf } from './uid-owner.js';

export interface Peer {
  readonly ordinal: number;
  readonly name: string;
  readonly host: string;
  readonly ip: string;
  readonly ports: Readonly<Record<string, number>>;
}

/** What sets one instance or run apart from the others of its spec. */
export interface LaunchIdentity extends TaskLaunchFacts {
  /** The task id, or a pod's executor id. */
  readonly id: string;
  /** Further environment variables. The spec's own variables override them. */
  readonly env?: Readonly<Record<string, string>>;
  /** The ordinal, name and address of a stateful instance or a gang's rank. Its ports replace those that placement chose. */
  readonly self?: Peer;
  readonly peers?: readonly Peer[];
  /** The port on rank 0's host at which a gang's ranks meet (`MASTER_PORT`). It is among the resources of rank 0's task. */
  readonly masterPort?: number;
  /** The endpoints of each lookup, by its name in the spec's `lookups`. */
  readonly lookups?: Readonly<Record<string, readonly LookupEndpoint[]>>;
  readonly volumes?: Resources;
  /** The digest to which each image is pinned, by the image's name as the spec writes it. */
  readonly pins?: Readonly<Record<string, string>> | undefined;
}

type Place = Pick<PlacementGrant, 'agent' | 'role' | 'ports' | 'take' | 'renderMs'>;

/** Returns one task id for each container of an instance, the main container's first. */
export function taskIdsOf(spec: Spec, id: string): string[] {
  const containers = containersOf(spec);
  return containers.length === 1 ? [id] : containers.map(({ name }) => `${id}.${name}`);
}

/** Returns the spec with its templates rendered for one instance or task. Throws if a template fails or exceeds `limitMs`. */
export function renderFor(
  spec: Spec,
  { hostname: host, ip }: Place['agent'],
  ports: Readonly<Record<string, number>>,
  { id, self, peers = [], masterPort, lookups }: Omit<LaunchIdentity, 'allowed'>,
  limitMs?: number,
): Spec {
  const context = {
    ordinal: self?.ordinal ?? 0,
    instance: self?.name ?? id,
    host,
    ip,
    ports,
    peers,
    ...(masterPort !== undefined && { masterPort }),
    lookups,
  };
  return renderSpec(spec, context, limitMs);
}

/** The LAUNCH of a task, or the LAUNCH_GROUP of a pod. Throws INVALID_ARGUMENT if a template cannot be rendered. */
export function launchOperation(given: Spec, grant: Place, identity: LaunchIdentity): mesos.OfferOperation {
  const { agent, role } = grant;
  const { id, self, masterPort, volumes = [], shared = [] } = identity;
  const hostPorts = self?.ports ?? hostPortsOf(given, grant.ports);
  const ports = reachablePorts(given, agent, hostPorts);
  const { hostname: host, ip } = agent;
  const spec = renderFor(given, agent, ports, identity, grant.renderMs);
  const allocated = (resources: Resources): mesos.Resource[] => toMesos(resources, { allocatedTo: role });
  const ofPorts = spec.portVariables ? portVariables(spec, ports) : {};
  const ofApi = spec.api && Object.fromEntries(API_VARIABLES.map((name) => [name, '']));
  const env = {
    ...(spec.portVariables && { HOST: host }),
    TEPUI_HOST_IP: ip,
    ...ofPorts,
    ...ofApi,
    ...identity.env,
  };
  const portVariableNames = spec.portVariables ? ['HOST', ...Object.keys(ofPorts)] : [];
  const portOf = (name: string | undefined): number =>
    spec.ports.find((port) => port.name === name)?.containerPort ?? ports[name ?? '']!;
  const published = { ...spec, ports: publishedPorts(spec, agent) };
  const onHost = new Map(published.ports.map(({ name }) => [name, hostPorts[name]!]));
  const containers = containersOf(spec).map((one) => withPinnedImage(one, identity.pins ?? {}));
  const isPod = containers.length > 1;
  const paths = [
    ...volumes.map(({ traits }) => traits?.disk?.volume?.containerPath ?? ''),
    ...shared.map(({ path }) => path),
  ];
  const heldPorts = new Set(Object.values(hostPorts));
  for (const { port } of identity.directPorts ?? []) heldPorts.delete(port);
  if (masterPort !== undefined && self?.ordinal === 0) heldPorts.add(masterPort);
  if (identity.launcherPort !== undefined) heldPorts.add(identity.launcherPort);
  const taskIds = taskIdsOf(spec, id);
  const ownLabels = Object.entries(spec.labels).map(([key, value]) => ({ key, value }));
  const ofSpec = uidOwnerOf({ grant: identity.allowed, installation: identity.installation });
  const tasks = containers.map((one, i): Delegated<mesos.TaskInfo> => {
    const own = add(containerDemand(one), i === 0 ? portResources([...heldPorts]) : []);
    const container = withSecretFiles(
      one,
      withUlimits(one, isPod ? podContainer(one, paths) : taskContainer(published, one, hostPorts)),
    );
    const launch = taskLaunch(spec, one, identity, {
      isMain: i === 0,
      isPod,
      portOf,
      portVariableNames,
    });
    const uidOwner = ofSpec ?? (identity.adminsUser && one.user === NOBODY ? ADMINS : undefined);
    const imageCheck = i === 0 ? imageCheckOf(spec) : undefined;
    return {
      name: i === 0 ? spec.name : `${spec.name}.${one.name}`,
      task_id: { value: taskIds[i]! },
      agent_id: { value: agent.id },
      resources: allocated(add(grant.take(own), isPod ? [] : volumes)),
      command: processOf(one, { ...env, ...podVariables(spec, one, onHost) }, i === 0 ? spec : {}),
      kill_policy: { grace_period: toNanoseconds(one.stopGrace * 1000) },
      labels: { labels: visibleLabels(ownLabels, launch) },
      launch,
      ...(container && { container }),
      ...(i === 0 && { discovery: discoveryOf(spec, ports) }),
      ...checksOf(one, portOf),
      ...(i === 0 && identity.portCheck && { check: tcpCheckOf(identity.portCheck, portOf) }),
      ...(imageCheck && { health_check: imageCheck }),
      ...limitsOf(one),
      grant: { ...toLaunchGrant(identity.allowed), ...(uidOwner !== undefined && { uidOwner }) },
    };
  });
  if (!isPod) return { type: 'LAUNCH', launch: { task_infos: tasks } };
  const container = networkContainer(published, hostPorts);
  const launch = podLaunch(spec, identity, agent);
  const labels = visibleLabels([], launch);
  const executor: Delegated<mesos.ExecutorInfo> = {
    type: 'DEFAULT',
    executor_id: { value: id },
    resources: allocated(add(grant.take(POD_OVERHEAD), volumes)),
    launch,
    ...(labels.length > 0 && { labels: { labels } }),
    ...(container && { container }),
  };
  return { type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } };
}

function withSecretFiles(
  one: ContainerSpec,
  container: mesos.ContainerInfo | null,
): mesos.ContainerInfo | null {
  const secretFiles = { ...one.secretFiles, ...sharePasswords(one) };
  const volumes = Object.entries(secretFiles).map(([container_path, name]): mesos.Volume => ({
    container_path,
    mode: 'RO',
    source: { type: 'SECRET', secret: { type: 'REFERENCE', reference: { name } } },
  }));
  if (volumes.length === 0) return container;
  return { type: 'MESOS', ...container, volumes: [...(container?.volumes ?? []), ...volumes] };
}

function processOf(
  one: ContainerSpec,
  common: Readonly<Record<string, string>>,
  { bundle, upload }: { readonly bundle?: Spec['bundle']; readonly upload?: string | undefined },
): mesos.CommandInfo {
  const plain = Object.entries({ ...common, ...one.env }).filter(
    ([name]) => !Object.hasOwn(one.secrets, name),
  );
  const secrets = Object.entries(one.secrets).map(
    ([name, secret]) =>
      ({ name, type: 'SECRET', secret: { type: 'REFERENCE', reference: { name: secret } } }) as const,
  );
  const fetched = one.uris.map(({ uri, path, extract, executable, cache }) => ({
    value: uri,
    extract,
    executable,
    cache,
    ...(path !== undefined && { output_file: path }),
  }));
  const files = one.files.map(({ path, content, executable }) => ({
    value: `data:;base64,${Buffer.from(content).toString('base64')}`,
    output_file: path,
    extract: false,
    executable,
  }));
  const bundled = bundle
    ? [
        {
          value:
            bundle.upload !== undefined
              ? uploadUri(bundle.upload).value
              : `data:;tar-sha256=${bundle.sha256};base64,${bundle.data}`,
          output_file: `${BUNDLE_DIRECTORY}.tar.gz`,
          extract: true,
        },
      ]
    : [];
  return {
    ...programOf(one),
    environment: { variables: [...plain.map(([name, value]) => ({ name, value })), ...secrets] },
    uris: [...fetched, ...bundled, ...(upload === undefined ? [] : [uploadUri(upload)]), ...files],
    ...(one.user !== undefined && { user: one.user }),
  };
}

function programOf({ command, image, args = [] }: ContainerSpec): mesos.CommandInfo {
  if (command === undefined) return { shell: false, arguments: args };
  // Drop the program's name from the arguments, since a container of type DOCKER does not expect it there.
  if (typeof command !== 'string' && image !== undefined)
    return { ...commandOf(command), arguments: command.slice(1) };
  return commandOf(command);
}

/** Returns the port variables that Marathon sets, such as `PORT0` and `PORTS`. */
function portVariables(spec: Spec, ports: Readonly<Record<string, number>>): Record<string, string> {
  const numbers = spec.ports.map(({ name }) => String(ports[name]));
  const entries = spec.ports.flatMap(({ name }, i) => [
    [`PORT${i}`, numbers[i]!],
    [portVariable(name), numbers[i]!],
  ]);
  return numbers.length === 0
    ? {}
    : { ...Object.fromEntries(entries), PORT: numbers[0], PORTS: numbers.join(',') };
}

function discoveryOf(spec: Spec, ports: Readonly<Record<string, number>>): mesos.DiscoveryInfo {
  const named = spec.ports.map(({ name, protocol }) => ({ name, protocol, number: ports[name]! }));
  return { visibility: 'FRAMEWORK', name: spec.name, ports: { ports: named } };
}

function limitsOf({ limits }: ContainerSpec): Pick<mesos.TaskInfo, 'limits'> {
  const given = Object.entries(limits).flatMap(([name, limit]) =>
    limit === undefined ? [] : [[name, { value: limit === 'unlimited' ? Infinity : limit }] as const],
  );
  return given.length === 0 ? {} : { limits: Object.fromEntries(given) };
}
