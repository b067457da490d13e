import { serviceLabels } from '../spec/index.js';
import { CLAIM_IDS, type api } from '../../protocol/wire/index.js';
import { APP_NAME, marathonLabel } from './names.js';
import type { DnsEndpoint } from './zone.js';

type Service = api.DiscoveredService;
type Port = api.DiscoveredServicePort;
/** Selects some of the ports of one version of a service. */
type Choice = (ports: readonly Port[]) => readonly Port[];

/** Resolves the DNS names of the catalogue's services. docs/reference/discovery.md lists the names. */
export class ServiceNames {
  /** The services by dotted (`web.shop`) and dashed (`web-shop`) name. In a clash, the first to claim a name keeps it. */
  private readonly dotted: Map<string, Service>;
  private readonly dashed: Map<string, Service>;

  constructor(services: Iterable<Service>) {
    const newestFirst = [...services].sort((a, b) => compareClaims(b, a));
    this.dotted = new Map(newestFirst.map((one) => [serviceLabels(one.name), one]));
    this.dashed = new Map(newestFirst.map((one) => [marathonLabel(one.name), one]));
  }

  /**
   * Replaces one service's entry. Returns false if the owner of its names may have changed; the caller must then build
   * a new `ServiceNames`.
   */
  update(service: Service): boolean {
    const [dotted, dashed] = [serviceLabels(service.name), marathonLabel(service.name)];
    const before = this.dotted.get(dotted);
    if (before?.name !== service.name || this.dashed.get(dashed) !== before) return false;
    if (compareClaims(before, service) !== 0) return false;
    this.dotted.set(dotted, service);
    this.dashed.set(dashed, service);
    return true;
  }

  /** Returns the endpoints of a name that ends in `service` or `marathon`, or null if there is no such name. */
  lookup(name: string): DnsEndpoint[] | null {
    if (!name.endsWith('.service')) return this.marathon(name);
    const below = name.slice(0, -'.service'.length);
    return this.service(below) ?? (this.isInner(below) ? [] : null);
  }

  /** Returns whether services have names below this name, as `web.shop.marathon` is below `shop.marathon`. */
  isMarathonGroup(name: string): boolean {
    const [, group] = /^([^_]+?)(?:\._(?:tcp|udp))?\.marathon(?:\.slave)?$/.exec(name) ?? [];
    return group !== undefined && this.isInner(group);
  }

  private service(name: string): DnsEndpoint[] | null {
    const whole = this.dotted.get(name);
    if (whole !== undefined)
      return whole.instances.flatMap((one) => (one.ready ? atFirstPort(whole, one) : []));
    const [first = '', ...rest] = name.split('.');
    if (first.startsWith('_')) return this.underscored(name);
    const service = this.dotted.get(rest.join('.'));
    if (service === undefined) return null;
    return ready(service, (ports) => ports.filter((one) => one.name === first)) ?? numbered(service, first);
  }

  /** Looks up an SRV name: `_PORT._PROTOCOL.SERVICE`, or Consul's `_SERVICE._PROTOCOL` and `_SERVICE._PORT`. */
  private underscored(name: string): DnsEndpoint[] | null {
    const [, portName, protocol, spelled = ''] = /^(?:_([^.]+)\.)?_(tcp|udp)\.([^_].*)$/.exec(name) ?? [];
    const named = this.dotted.get(spelled);
    if (named !== undefined) {
      if (portName === undefined) return [];
      return ready(named, (ports) =>
        ports.filter((one) => one.name === portName && one.protocol === protocol),
      );
    }
    const [, consulName = '', tag = ''] = /^_(.+)\._([^.]+)$/.exec(name) ?? [];
    const service = this.dotted.get(consulName);
    return service === undefined ? null : ready(service, tagged(tag));
  }

  /**
   * Returns whether other names lie below this name, as `web.shop` is below `shop`, and `_web.shop._tcp` is below
   * `shop._tcp` and `_tcp`.
   */
  private isInner(name: string): boolean {
    const [, group, tag] = /^(?:([^_]+)\.)?_([^.]+)$/.exec(name) ?? [name, name];
    for (const [spelled, service] of this.dotted) {
      if (group !== undefined && !spelled.endsWith(`.${group}`)) continue;
      if (tag === undefined || hasPort(service, tagged(tag))) return true;
    }
    return false;
  }

  /** Looks up a Mesos-DNS name of a Marathon app. An SRV name gives every matching port of the ready instances. */
  private marathon(name: string): DnsEndpoint[] | null {
    const { port, srv, protocol, plain } = APP_NAME.exec(name)?.groups ?? {};
    const spelled = srv ?? plain ?? '';
    const service = this.dashed.get(spelled) ?? this.dotted.get(spelled);
    if (service === undefined) return null;
    if (protocol === undefined)
      return service.instances.flatMap((one) => (one.ready ? { host: one.address } : []));
    const choose: Choice = (ports) =>
      ports.filter((one) => one.protocol === protocol && (port ?? one.name) === one.name);
    return ready(service, choose) ?? [];
  }
}

/** Orders services by when they claimed their names. The result is negative if `a` was first. */
function compareClaims(a: Service, b: Service): number {
  const orderOf = ({ claims }: Service): number => claims?.order[CLAIM_IDS.name] ?? 0;
  return orderOf(a) - orderOf(b) || a.created_ms - b.created_ms;
}

function tagged(tag: string): Choice {
  return (ports) =>
    [...ports.filter(({ name }) => name === tag), ...ports.filter(({ protocol }) => protocol === tag)].slice(
      0,
      1,
    );
}

function hasPort(service: Service, choose: Choice): boolean {
  return [service, ...service.earlier].some(({ ports }) => choose(ports).length > 0);
}

/** Returns the ready instances, each at the chosen ports of its own version, or null if no version has such a port. */
function ready(service: Service, choose: Choice): DnsEndpoint[] | null {
  if (!hasPort(service, choose)) return null;
  return service.instances.flatMap(({ ready, address, ports, earlier = -1 }) => {
    const chosen = ready ? choose((service.earlier[earlier] ?? service).ports) : [];
    return chosen.map(({ name }) => ({ host: address, port: ports[name] }));
  });
}

function atFirstPort(
  service: Service,
  { address, ports, earlier = -1 }: Pick<api.DiscoveredServiceInstance, 'address' | 'ports' | 'earlier'>,
): DnsEndpoint[] {
  const [first] = (service.earlier[earlier] ?? service).ports;
  return address === '' ? [] : [{ host: address, port: first && ports[first.name] }];
}

/**
 * Looks up an instance by its ordinal, whether or not it is ready. Peers need each other's addresses before they are
 * ready, and while an instance restarts.
 */
function numbered(service: Service, label: string): DnsEndpoint[] | null {
  const found = [...service.instances, ...service.vacancies].filter(
    ({ ordinal }) => ordinal !== undefined && String(ordinal) === label,
  );
  return found.length === 0 ? null : found.flatMap((one) => atFirstPort(service, one));
}
