/** Derives routes from marathon-lb's labels. Labels are users' text, so each value is checked like the same key of `lb`. */
import { remembered } from '../../../base/primitives/index.js';
import type { Problem } from '../../../base/documents/index.js';
import { HOST_NAME, URL_PATH, type PortSpec } from '../ports.js';
import type { ServiceSpec } from '../service.js';
import {
  haproxyKeys,
  hasHaproxyLabels,
  hasServicePorts,
  isBareRoute,
  servicePortsOf,
  type AssignedPorts,
} from './service-ports.js';

export interface LabelRoute {
  readonly mode: 'http' | 'tcp';
  /** The port to listen on. If absent, the route is on the load balancer's shared HTTP port. */
  readonly port?: number;
  readonly hosts: readonly string[];
  readonly path?: string;
  /** Whether plain HTTP is redirected to HTTPS. */
  readonly redirect?: boolean;
}

/** The routes that labels give one port. Only a load balancer of one of the marathon-lb `groups` serves them. */
interface PortRoutes {
  readonly groups: readonly string[];
  readonly routes: readonly LabelRoute[];
  readonly warnings: readonly Problem[];
}

/** The most pairs of a host and a path for one port. */
const MOST_ROUTES = 100;
const MOST_WARNINGS = 10;
const KNOWN = new Set(['GROUP', 'ENABLED', 'PORT', 'MODE', 'VHOST', 'PATH', 'REDIRECT_TO_HTTPS']);
/**
 * The unsupported labels that limit who may connect. A port with such a label is not served, as it would be
 * unprotected.
 */
const PROTECTIONS = ['AUTH', 'BACKEND_NETWORK_ALLOWED_ACL', 'BIND_ADDR', 'BIND_OPTIONS', 'SSL_CERT'];
/** Matches an action in an HAProxy template that denies clients, or a test of their password or address. */
const ACCESS_RULE = /\s(?:deny|reject|auth|tarpit|silent-drop)(?:\s|$)|http_auth|(?:\{|\bacl\s+\S+)\s+src\s/;
/**
 * Matches the names of template labels that set where a port listens or which requests reach it. Any value may restrict
 * access.
 */
const ROUTING_TEMPLATE = /FRONTEND|_ACL/;
/** Matches the names of template labels that hold lines of an HAProxy backend, other than the options of its servers. */
const BACKEND_TEMPLATE = /BACKEND_(?!SERVER_)\w{0,40}(?:HEAD|OPTIONS|GLUE|TO_HTTPS)/;
/** Matches a line of an HAProxy backend that cannot deny a client. */
const HARMLESS_LINE =
  /^(?:$|#|(?:backend|balance|hash-type|mode|(?:no )?option|timeout|retries|cookie|stick|stick-table|compression|(?:http|tcp)-check|default-server|fullconn|http-reuse|log|errorfile|reqadd|rspadd|http-(?:request|response) (?:set|add|del)-header)\b)/;

/** For each unsupported marathon-lb label, the key of `lb` that does the same. */
const EQUIVALENTS: ReadonlyMap<string, string> = new Map([
  ['AUTH', 'basicAuth'],
  ['BACKEND_NETWORK_ALLOWED_ACL', 'allow'],
  ['STICKY', 'sticky'],
  ['BACKEND_STICKY_OPTIONS', 'sticky'],
  ['USE_HSTS', 'headers'],
  ['BACKEND_HSTS_OPTIONS', 'headers'],
  ['HTTP_BACKEND_PROXYPASS_PATH', 'stripPath'],
]);

function equivalentOf(label: string): string {
  const key = EQUIVALENTS.get(label.replace(/^HAPROXY_\d+_/, ''));
  return key === undefined ? '' : ` (use \`lb.${key}\` in a spec file)`;
}

/**
 * Returns the routes that marathon-lb's labels and service ports give each of the spec's ports. An item is undefined
 * for a UDP port, and for a port whose `lb` is more than a plain TCP route.
 */
export function labelRoutes(spec: ServiceSpec, assigned?: AssignedPorts): (PortRoutes | undefined)[] {
  if (!hasServicePorts(spec)) return [];
  const numbers = servicePortsOf(spec, assigned);
  const isLabelled = hasHaproxyLabels(spec);
  const unknown = haproxyKeys(spec.labels).filter(isUnknown);
  const rules = new Set(
    unknown.filter((key) => /^HAPROXY_\d+_/.test(key) && mayRestrictAccess(key, spec.labels[key]!)),
  );
  const firstRules = new Map([...rules].reverse().map((key) => [key.split('_', 2)[1]!, key]));
  const ignored = unknown
    .filter((key) => !rules.has(key))
    .slice(0, MOST_WARNINGS)
    .map((key) => ({
      path: ['labels', key.slice(0, 100)],
      text: `\`tepui lb\` ignores this label${equivalentOf(key)}`,
    }));
  return spec.ports.map((port, i) => {
    if (port.protocol !== 'tcp' || (port.lb !== undefined && !isBareRoute(port))) return undefined;
    // Without labels, a host port is not opened on the load balancer too: apps on other agents may have the same.
    const own = portRoutes(
      spec,
      i,
      !isLabelled && isHostPort(spec, port) ? 0 : numbers[i]!,
      firstRules.get(String(i)),
    );
    return { ...own, warnings: [...own.warnings, ...ignored] };
  });
}

/** Returns the warnings about a service's marathon-lb labels, without repeats. */
export function labelWarnings(spec: ServiceSpec): Problem[] {
  if (hasHaproxyLabels(spec) && !hasServicePorts(spec)) {
    const text =
      "`tepui lb` ignores the HAPROXY_ labels of a pod. Route to it with a port's `lb` in a spec file";
    return [{ path: ['labels'], text }];
  }
  return [...new Set(labelRoutes(spec).flatMap((one) => one?.warnings ?? []))];
}

function isHostPort({ network }: ServiceSpec, { lb, hostPort }: PortSpec): boolean {
  return network === 'host' && lb === undefined && hostPort !== undefined;
}

function isUnknown(key: string): boolean {
  const name = /^HAPROXY_\d+_(.*)$/.exec(key)?.[1] ?? '';
  return key !== 'HAPROXY_GROUP' && !KNOWN.has(name) && !PROTECTIONS.includes(name);
}

function mayRestrictAccess(key: string, template: string): boolean {
  if (ROUTING_TEMPLATE.test(key) || ACCESS_RULE.test(template)) return true;
  return BACKEND_TEMPLATE.test(key) && !template.split('\n').every((line) => HARMLESS_LINE.test(line.trim()));
}

function isTrue(text: string): boolean {
  return ['true', 't', 'yes', 'y'].includes(text.toLowerCase());
}

function listIn(text: string | undefined, separator: string | RegExp): string[] {
  return [...new Set(text?.split(separator).map((one) => one.trim()))].filter((one) => one !== '');
}

const sharedGroups = remembered((labels: ServiceSpec['labels']) => listIn(labels['HAPROXY_GROUP'], ','));

/** Returns the routes that the labels give one port. `rule` is the port's first template label that may restrict access. */
function portRoutes(
  { labels }: ServiceSpec,
  index: number,
  servicePort: number,
  rule: string | undefined,
): PortRoutes {
  const keyOf = (name: string): string => `HAPROXY_${index}_${name}`;
  const label = (name: string): string | undefined => labels[keyOf(name)];
  const groups = label('GROUP') === undefined ? sharedGroups(labels) : listIn(label('GROUP'), ',');
  const closed = (name: string, why: string): PortRoutes => ({
    groups,
    routes: [],
    warnings: [
      {
        path: ['labels', keyOf(name)],
        text: `${why}${equivalentOf(keyOf(name))}, so \`tepui lb\` does not serve this port`,
      },
    ],
  });
  if (!isTrue(label('ENABLED') ?? 'true')) return { groups, routes: [], warnings: [] };
  const protection = PROTECTIONS.find((name) => label(name));
  if (protection !== undefined) return closed(protection, 'is not supported');
  if (rule !== undefined)
    return closed(rule.slice(keyOf('').length, 100), 'may restrict access, and templates are not supported');

  const port = Number(label('PORT') ?? servicePort);
  if (label('PORT') !== undefined && !(/^\d+$/.test(label('PORT')!) && port >= 1 && port <= 65_535))
    return closed('PORT', 'is not a port from 1 to 65535');
  const hosts = listIn(label('VHOST')?.toLowerCase(), ',');
  if (!hosts.every((host) => host.length <= 253 && !host.startsWith('*') && HOST_NAME.test(host)))
    return closed('VHOST', 'is not a list of host names such as a.example.com,b.example.com');
  const mode = label('MODE')?.toLowerCase() ?? (hosts.length > 0 ? 'http' : 'tcp');
  if (mode !== 'http' && mode !== 'tcp') return closed('MODE', 'is neither http nor tcp');
  const own: LabelRoute[] = port === 0 ? [] : [{ mode, port, hosts: [] }];
  if (hosts.length === 0) return { groups, routes: own, warnings: [] };
  if (mode === 'tcp') {
    const text = 'needs the mode http, so `tepui lb` serves only the service port';
    return { groups, routes: own, warnings: [{ path: ['labels', keyOf('VHOST')], text }] };
  }

  // HAProxy's flag -i may come before the paths.
  const given = listIn(label('PATH'), /\s+/).filter((one) => one !== '-i');
  if (!given.every((path) => path.length <= 1024 && URL_PATH.test(path)))
    return closed('PATH', 'is not a list of URL paths such as /api /docs');
  const paths = given.length === 0 ? [''] : [...new Set(given.map((path) => path.replace(/\/+$/, '')))];
  if (hosts.length * paths.length > MOST_ROUTES)
    return closed('VHOST', `makes more than ${MOST_ROUTES} pairs of a host and a path`);
  const redirect = isTrue(label('REDIRECT_TO_HTTPS') ?? '');
  const shared = paths.map((path): LabelRoute => ({ mode, hosts, path, redirect }));
  return { groups, routes: [...own, ...shared], warnings: [] };
}
