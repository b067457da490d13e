import { isDeepStrictEqual } from 'node:util';
import { usualOwnerOf } from '../../../base/primitives/index.js';
import { parseAddress } from '../../../protocol/net/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Certificates } from './certificates.js';
import { isTransparent, withReturnPaths } from './client-address.js';
import { withAvailableIpv6 } from './dual-stack.js';
import type { Forwarding } from './forwarding.js';
import { renderConfig, serverName, serverOptions, type HaproxyListener } from './haproxy-config.js';
import type { Haproxy } from './haproxy.js';
import { IN_USE, listenFault } from './listen-fault.js';
import { listenerKey, mayListenOn } from './ownership.js';
import { planBalancer, type Backend, type BalancerPlan } from './plan.js';
import { routesOf as serviceRoutes } from './routes.js';
import type { Passwords } from './rules/passwords.js';
import type { ServerHosts } from './server-hosts.js';
import type { BalancerTraffic } from './traffic/traffic.js';

export interface BalancerOptions extends Forwarding {
  readonly haproxy: Haproxy;
  /** The shared HTTP port, as `host:port`. Services with a port of their own get the same host. */
  readonly listen: string;
  /** Serves HTTPS on this port, on the host of `listen`. */
  readonly https?: { readonly port: number; readonly certificates: Certificates } | undefined;
  /** An IPv6 address on which to open the same ports as on the address of `listen`, if this host supports IPv6. */
  readonly ipv6Address?: string | undefined;
  /**
   * The port of the readiness check, which no route may take. It opens only after the first routes, so it looks free
   * until then.
   */
  readonly readyPort?: number | undefined;
  /** Opens the shared HTTP and HTTPS ports only while a route needs them. */
  readonly onDemand?: boolean | undefined;
  /** Probes the instances' hosts. Without these probes, only HAProxy's own checks find a silent host. */
  readonly hosts?: ServerHosts | undefined;
  /** The password digests for `lb.basicAuth`. Without them, such routes answer 503. */
  readonly passwords?: Passwords | undefined;
  readonly traffic?: BalancerTraffic | undefined;
  /** Called with each plan that has come into force and differs from the one before. */
  readonly onApplied: (plan: BalancerPlan) => void;
}

/**
 * Keeps HAProxy in step with the service catalogue. Instances are added and removed through HAProxy's runtime API,
 * which touches no connection. Only a change of routes or certificates causes a reload. Calls must not overlap.
 */
export class Balancer {
  private readonly options: BalancerOptions;
  private applied: BalancerPlan | null = null;
  /** Maps each host name to the PEM of the certificate that HAProxy has loaded for it. */
  private pems: ReadonlyMap<string, string> = new Map();
  /** The removed servers, as `backend/server`. They get no new requests, and are deleted after their last connection. */
  private readonly leaving: Set<string> = new Set();
  /** The default ports of SSH or Tepui that were once found in use on this host. The load balancer never takes them. */
  private readonly yielded: Set<number> = new Set();

  constructor(options: BalancerOptions) {
    this.options = options;
  }

  /** The hosts whose ACME challenges HAProxy answers now, and that have no certificate yet. */
  get waitingHosts(): readonly string[] {
    return this.applied?.challenges?.waiting ?? [];
  }

  get outcomes(): BalancerPlan['outcomes'] {
    return this.applied?.outcomes ?? [];
  }

  async apply(services: readonly api.DiscoveredService[]): Promise<void> {
    const { haproxy, hosts } = this.options;
    const lost = hosts?.takeLost();
    try {
      await this.applyPlan(services);
    } finally {
      if (lost !== undefined && lost.size > 0) await haproxy.closeConnectionsTo(lost);
    }
  }

  private async applyPlan(services: readonly api.DiscoveredService[]): Promise<void> {
    const { haproxy, listen, https, onDemand, onApplied } = this.options;
    if (!haproxy.running) this.applied = null;
    const whole = planBalancer(services, {
      host: parseAddress(listen).host,
      sharedPort: parseAddress(listen).port,
      httpsPort: https?.port,
      onDemand,
      passwords: await this.options.passwords?.select(services),
      obstacles: await this.obstacles(services),
    });
    const plan = await this.addIpv6(withReturnPaths(this.options.hosts?.steer(whole, services) ?? whole));
    const pems = (await https?.certificates.select(plan.https?.claims ?? [])) ?? this.pems;
    const hasSamePems = isDeepStrictEqual(pems, this.pems);
    const before = this.applied;
    if (hasSamePems && JSON.stringify(plan) === JSON.stringify(before)) return this.deleteLeaving();
    const inStep =
      before !== null &&
      hasSamePems &&
      routesOf(before) === routesOf(plan) &&
      (await this.changeServers(before, plan));
    if (!inStep) await this.reload(plan, pems);
    this.applied = plan;
    onApplied(plan);
  }

  private async addIpv6(plan: BalancerPlan): Promise<BalancerPlan> {
    const { haproxy, ipv6Address } = this.options;
    if (ipv6Address === undefined) return plan;
    const inherited = haproxy.inheritedListeners.flatMap(({ port, hasIpv6 }) =>
      hasIpv6 === true ? port : [],
    );
    return withAvailableIpv6(plan, ipv6Address, this.applied?.ipv6?.ports ?? inherited);
  }

  /**
   * Reloads HAProxy with the plan. If HAProxy refuses it, the old routes still get their new servers before this
   * throws.
   */
  private async reload(plan: BalancerPlan, pems: Balancer['pems']): Promise<void> {
    const { haproxy, listen } = this.options;
    try {
      if (plan.https !== undefined) await haproxy.setCertificates(pems);
      const load = (one: BalancerPlan): Promise<void> =>
        haproxy.load(
          renderConfig(one, listen.replace(/:\d+$/, ''), haproxy.directory, this.options),
          isTransparent(one),
        );
      await (this.options.traffic?.load(plan, load) ?? load(plan));
      this.pems = pems;
      this.leaving.clear();
    } catch (error) {
      const before = this.applied;
      if (before === null) throw error;
      // Keep the old values of the fields that only a reload changes, so that the next call tries the reload again.
      const backends = backendsAfterRefusal(before, plan).map((one, i) => {
        const { owner, maintenance } = before.backends[i]!;
        return { ...one, owner, maintenance };
      });
      const partial = { ...before, backends };
      if (await this.changeServers(before, partial)) this.applied = partial;
      throw error;
    } finally {
      await haproxy.removeCertificates();
    }
  }

  /**
   * Returns why each wanted listener that cannot be opened is blocked, by `listenerKey`. The plan leaves these listeners
   * out, so that one busy port blocks no other change.
   */
  private async obstacles(services: readonly api.DiscoveredService[]): Promise<Map<string, string>> {
    const { listen, https, onDemand = false, haproxy } = this.options;
    const { host, port: shared } = parseAddress(listen);
    const common = [shared, https?.port ?? []].flat().map((port) => ({ port, address: undefined }));
    const held: readonly HaproxyListener[] =
      this.applied === null ? haproxy.inheritedListeners : listenersOf(this.applied);
    const own = new Set([...held, ...(onDemand ? [] : common)].map(listenerKey));
    const heldPorts = new Set(held.map(({ port }) => port));
    const routes = services.flatMap((service) => serviceRoutes(service, shared));
    const wanted = [...routes, ...(routes.some(({ tls }) => tls !== undefined) ? common : [])];
    const obstacles = new Map<string, string>();
    for (const [key, { port, address }] of new Map(wanted.map((one) => [listenerKey(one), one]))) {
      if (own.has(key) || !mayListenOn(address, host)) continue;
      // A port that moves to another address is closed first, and is opened at the next call.
      const why = heldPorts.has(port)
        ? 'it has that port on another address'
        : await this.portFault(address ?? host, port);
      const where = address === undefined ? `port ${port}` : `port ${port} of ${address}`;
      if (why !== null) obstacles.set(key, `the load balancer cannot listen on ${where} (${why})`);
    }
    return obstacles;
  }

  /**
   * Returns why a port cannot be opened, or null. A default port of SSH or Tepui that was once busy stays reserved, so that
   * its owner can restart.
   */
  private async portFault(host: string, port: number): Promise<string | null> {
    if (port === this.options.readyPort) return 'it is the port of its readiness check';
    const fault = this.yielded.has(port) ? IN_USE : await listenFault(host, port);
    const owner = usualOwnerOf(port);
    if (fault !== IN_USE || owner === undefined) return fault;
    this.yielded.add(port);
    return `it belongs to ${owner} on this host; if that has changed, restart the load balancer`;
  }

  /** Adds and removes servers through the runtime API. Returns false if HAProxy did not accept a change. */
  private async changeServers(before: BalancerPlan, plan: BalancerPlan): Promise<boolean> {
    const known = new Map(before.backends.map(({ name, servers }) => [name, servers]));
    const additions: string[] = [];
    const removals: string[] = [];
    for (const backend of plan.backends) {
      const { name, servers } = backend;
      const [old, wanted] = [new Set(known.get(name)), new Set(servers)];
      for (const server of servers.filter((one) => !old.has(one))) {
        const id = `${name}/${serverName(server)}`;
        this.leaving.delete(id);
        additions.push(
          `add server ${id} ${server} ${serverOptions(backend, server)}`,
          // HAProxy computes no cookie for a server that is added at run time.
          ...(backend.policy?.cookie === undefined ? [] : [`enable dynamic-cookie backend ${name}`]),
          `enable health ${id}`,
          `set server ${id} state ready`,
        );
      }
      for (const server of [...old].filter((one) => !wanted.has(one))) {
        const id = `${name}/${serverName(server)}`;
        this.leaving.add(id);
        removals.push(`set server ${id} state maint`);
      }
    }
    for (const line of [...additions, ...removals]) {
      const answer = await this.options.haproxy.command(line).catch(() => 'no answer');
      if (!/^(?:$|New server registered|Already exists)/.test(answer)) return false;
    }
    return true;
  }

  private async deleteLeaving(): Promise<void> {
    for (const id of this.leaving) {
      if (!/still has connections/.test(await this.options.haproxy.command(`del server ${id}`)))
        this.leaving.delete(id);
    }
  }
}

/**
 * Returns the backends for the old routes after a failed reload. A service whose new access rules are not in force gets
 * no servers.
 */
function backendsAfterRefusal(before: BalancerPlan, refused: BalancerPlan): Backend[] {
  const serviceOf = ({ name }: Backend): string => name.split(':')[0]!;
  const guardedRules = ({ frontends, backends }: BalancerPlan): [rule: string, backend: Backend][] => {
    const guarded = new Map(
      backends
        .filter(({ policy }) => policy?.closed ?? policy?.allow ?? policy?.passwords)
        .map((one) => [one.name, one]),
    );
    return frontends.flatMap(({ port, rules }) =>
      rules
        .filter(({ backend }) => guarded.has(backend))
        .map((rule): [string, Backend] => [JSON.stringify([port, rule]), guarded.get(rule.backend)!]),
    );
  };
  const inForce = new Map(guardedRules(before));
  const exposed = new Set(
    guardedRules(refused).flatMap(([rule, backend]) => (inForce.has(rule) ? [] : serviceOf(backend))),
  );
  const wanted = new Map(refused.backends.map((one) => [one.name, one]));
  return before.backends.map((one) =>
    exposed.has(serviceOf(one)) ? { ...one, servers: [] } : (wanted.get(one.name) ?? one),
  );
}

function routesOf({ frontends, ipv6, backends, https, challenges }: BalancerPlan): string {
  const sources = backends.map(({ returnPaths }) => returnPaths);
  const owners = backends.map(({ owner, maintenance }) => [owner, maintenance]);
  return JSON.stringify([
    frontends,
    ipv6,
    owners,
    sources,
    https?.rules,
    challenges?.thumbprint,
    challenges?.hosts,
  ]);
}

function listenersOf({ frontends, https }: BalancerPlan): HaproxyListener[] {
  return [...frontends, ...(https === undefined ? [] : [{ port: https.port }])];
}
