// The ports of this host's master, agent, tasks and load balancers.
import { isIP } from 'node:net';
import { WEB_PORTS, type Socket } from '../../../agent/index.js';
import type { AgentSummary, Service, TaskSummary } from '../../../client/index.js';
import { isLoopbackAddress, parseAddress } from '../../../protocol/net/index.js';
import { OFF, listenOf, type AgentConfig, type MasterConfig } from '../../node/config/index.js';
import type { PackageInstallation } from '../../../platform/packages/index.js';
import { hasPort, type FirewallClaim, type PortRange } from './exposure.js';

type Details = Omit<FirewallClaim, 'protocol' | 'first' | 'last'>;

const BOTH = ['tcp', 'udp'] as const;

/** A tunnel's socket belongs to the kernel, and has no program. */
const isOfTepui = ({ program }: Socket): boolean => /^(?:$|node|tepui|MainThread|wireguard)/.test(program);

function onPort(protocol: FirewallClaim['protocol'], port: number, details: Details): FirewallClaim {
  return { protocol, first: port, last: port, ...details };
}

function listener(
  listen: string | null | undefined,
  details: Details,
  protocols: readonly FirewallClaim['protocol'][] = ['tcp'],
): FirewallClaim[] {
  if (!listen || listen === OFF) return [];
  const { host, port } = parseAddress(listen.replace(/^localhost:/, '127.0.0.1:'));
  const address = isIP(host) === 0 || /^[0.:]+$/.test(host) ? null : host;
  // With port 0, the socket is listed as another program's.
  return port === 0 ? [] : protocols.map((protocol) => onPort(protocol, port, { address, ...details }));
}

export function masterClaims(config: MasterConfig): FirewallClaim[] {
  const { grpc, peer, http, zookeeper, zookeeperPlain, zookeeperTls } = listenOf(config);
  const serves = config.auth?.mode === 'enforce' ? 'credentials' : 'anyone';
  const { clients, allow } = config.dns;
  return [
    ...listener(grpc, { use: 'master: gRPC, for agents and the CLI', serves }),
    ...listener(peer, {
      use: 'master: replication',
      serves: config.tls === undefined ? 'anyone' : 'credentials',
    }),
    ...listener(http, { use: 'master: web UI and HTTP APIs', serves }),
    ...listener(zookeeper, { use: 'master: ZooKeeper', serves }),
    ...listener(zookeeperPlain, { use: 'master: ZooKeeper without TLS', serves }),
    ...listener(zookeeperTls, { use: 'master: ZooKeeper with TLS', serves }),
    ...listener(
      config.listen.dns,
      { use: 'master: DNS', serves: clients === 'any' ? 'anyone' : 'cluster', alsoFrom: allow },
      BOTH,
    ),
  ];
}

/** `networkPort` is 0 without a cluster network. */
export function agentClaims({ listen, dns, tls }: AgentConfig, networkPort: number): FirewallClaim[] {
  const serves = tls === undefined ? 'anyone' : 'credentials';
  const internal = { serves: 'cluster', owns: isOfTepui } as const;
  const ofNetwork = [
    onPort('udp', networkPort, { use: 'cluster network: VXLAN', ...internal }),
    onPort('udp', networkPort + 1, { use: 'WireGuard, with encryption on', ...internal }),
    ...BOTH.map((protocol) => onPort(protocol, 5055, { use: 'cluster network: DNS', ...internal })),
  ];
  return [
    onPort('tcp', 9, { use: 'probes, which the kernel refuses', serves: 'anyone', owns: () => false }),
    ...listener(listen.http ?? '127.0.0.1:5051', { use: 'agent: HTTP', serves }),
    ...listener(listen.copies ?? '0.0.0.0:5056', {
      use: 'agent: copies of volumes',
      serves,
      owns: isOfTepui,
    }),
    ...listener(listen.dns, { use: 'agent: DNS', serves: 'cluster', alsoFrom: dns.allow }, BOTH),
    ...(networkPort === 0 ? [] : ofNetwork),
  ];
}

function portResources(resources: AgentSummary['totalNonScalar'], details: Details): FirewallClaim[] {
  const text = resources.find(({ name }) => name === 'ports')?.text ?? '';
  return [...text.matchAll(/(\d+)-(\d+)/g)].flatMap(([, first, last]) =>
    BOTH.map((protocol) => ({ protocol, first: Number(first), last: Number(last), ...details })),
  );
}

export function taskClaims(
  agent: AgentSummary,
  services: readonly Service[],
  tasks: readonly TaskSummary[],
): FirewallClaim[] {
  const ofServices = new Set(
    services.flatMap(({ instances }) => instances.flatMap(({ taskIds }) => taskIds)),
  );
  const others = tasks.filter(({ id }) => !ofServices.has(id));
  return [
    ...portResources(agent.totalNonScalar, {
      use: 'the ports that tasks are given',
      serves: 'anyone',
      owns: () => false,
    }),
    ...services.flatMap((service) => serviceClaims(service, agent.id)),
    ...others.flatMap(({ name, nonScalar }) =>
      portResources(nonScalar, { use: `task ${name}`, serves: 'anyone' }),
    ),
  ];
}

/** A fixed host port counts on every agent, since its instance may move here. */
function serviceClaims({ name, spec, instances }: Service, agentId: string): FirewallClaim[] {
  const { ports, network } = spec!;
  const assigned = instances.flatMap((one) =>
    one.agentId === agentId && network !== 'cluster' ? one.ports : [],
  );
  return ports.flatMap(({ name: portName, protocol, hostPort, hostAddress }) => {
    const here = assigned.filter((one) => one.name === portName).map(({ port }) => port);
    return [...new Set([...here, hostPort ?? []].flat())].map((port) =>
      onPort(protocol, port, {
        use: `service ${name}: ${portName}`,
        serves: 'anyone',
        address: hostAddress?.startsWith('127.') === true ? hostAddress : null,
        forwarded: network !== 'host',
        isPublic: WEB_PORTS.includes(port),
        // The agent reserves a forwarded port with a socket.
        owns: network === 'host' ? () => here.includes(port) : isOfTepui,
      }),
    );
  });
}

/** `installed` has the parameters of each installation of the package lb. A load balancer that was started by hand has only sockets. */
export function balancerClaims(
  installed: readonly PackageInstallation['params'][],
  services: readonly Service[],
  sockets: readonly Socket[],
): FirewallClaim[] {
  const claims = new Map<number, FirewallClaim>();
  const add = (port: number, use: string, details: Partial<Details>): void => {
    if (!(port > 0) || claims.has(port)) return;
    const usual = {
      serves: 'anyone',
      isPublic: WEB_PORTS.includes(port),
      owns: (one: Socket) => one.isBalancer,
    } as const;
    claims.set(port, onPort('tcp', port, { use: `load balancer: ${use}`, ...usual, ...details }));
  };
  for (const { httpPort, httpsPort, readyPort, address, proxyFrom } of installed) {
    const common = {
      address: address === '127.0.0.1' ? address : null,
      alsoFrom: typeof proxyFrom === 'object' ? proxyFrom : [],
    };
    add(Number(httpPort), 'HTTP', { ...common, isPublic: true });
    add(Number(httpsPort), 'HTTPS', { ...common, isPublic: true });
    add(Number(readyPort), 'readiness', { ...common, owns: isOfTepui });
    for (const { name, spec } of services)
      for (const { lb } of spec!.ports)
        add(lb?.port ?? 0, name, { ...common, address: lb?.address ?? common.address });
  }
  for (const { port, address, isBalancer } of sockets) if (isBalancer) add(port, 'a route', { address });
  return [...claims.values()];
}

/** A port that is published on loopback gets no rule, so it does not stand for that port on other addresses. */
function covers(claim: FirewallClaim, one: Pick<Socket, 'protocol' | 'port' | 'address'>): boolean {
  const isLocal = claim.forwarded === true && isLoopbackAddress(claim.address ?? '');
  return hasPort(claim, one) && (!isLocal || isLoopbackAddress(one.address ?? ''));
}

/** Adds the ports that tasks listen on without declaring them, and those of `--public` that a task may use later. */
export function withUndeclared(
  declared: readonly FirewallClaim[],
  sockets: readonly Socket[],
  publicPorts: readonly PortRange[],
): FirewallClaim[] {
  const listening = sockets
    .filter((one) => one.isOfCluster && !declared.some((claim) => covers(claim, one)))
    .map(({ protocol, port, address, program }) =>
      onPort(protocol, port, {
        use: `not declared: ${program}`,
        serves: 'anyone',
        address,
        isPublic: WEB_PORTS.includes(port),
      }),
    );
  const used = [...declared, ...listening];
  const unused = publicPorts
    .filter(
      ({ protocol, first, last }) =>
        !used.some((one) => covers(one, { protocol, port: first, address: null }) && last <= one.last),
    )
    .map((range): FirewallClaim => ({
      ...range,
      use: 'named by --public',
      serves: 'anyone',
      owns: () => false,
    }));
  return [...used, ...unused];
}
