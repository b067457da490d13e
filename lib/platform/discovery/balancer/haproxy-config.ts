// Renders HAProxy's configuration for a plan. The configuration needs HAProxy 2.6 or later.
import { isDeepStrictEqual } from 'node:util';
import { CHALLENGE_BACKEND, CHALLENGE_PATH, challengeBackend } from './challenges.js';
import { sourceOption, sourceRules } from './client-address.js';
import { ipv6BindLines, ipv6PortsIn } from './dual-stack.js';
import {
  CLIENT_USED_HTTPS,
  FROM_PROXY,
  FROM_WORKER,
  forwardingRules,
  proxyProtocolRules,
  type Forwarding,
} from './forwarding.js';
import { MAINTENANCE_PAGE, UNAVAILABLE_PAGE } from './pages.js';
import type { Backend, Frontend, Https, Ipv6Listeners, BalancerPlan, RoutingRule } from './plan.js';
import { bySpecificity } from './routes.js';
import { admissionLines, handlingLines, sharedSections } from './rules/lines.js';
import { SET_PLAIN_PATH, exceptionLines, plainPathCondition } from './rules/spellings.js';
import { HOSTS_PER_LINE, quoted } from './syntax.js';
import { logLines } from './traffic/log-format.js';

export type HaproxyListener = Pick<Frontend, 'port' | 'address'> & { readonly hasIpv6?: boolean };

interface Listening {
  readonly bind: string;
  readonly ipv6: Ipv6Listeners | undefined;
  readonly forwarding: Forwarding;
  readonly acmeHosts: readonly string[];
  readonly logTags: BalancerPlan['logTags'];
}

/**
 * The server options for HAProxy's own health check. It detects a dead instance on a host that has lost contact with the
 * masters, and a dead host whose firewall drops the load balancer's host probes.
 */
const CHECK = 'check inter 2s fall 2 rise 1';

/**
 * The retry settings: only failed connects are retried, since a request that an instance has begun may be what killed it.
 * HAProxy cannot tell such a death from the close of an idle connection. So a client's first request gets a new connection,
 * and for a later request HAProxy passes the close on to the client, in place of a 502.
 */
const RETRIES = ['retry-on conn-failure', 'http-reuse safe'];

/**
 * Closes half of the idle connections every 100 ms, so that none lasts until an instance's idle timeout, which may be 2
 * s.
 */
const CLOSE_IDLE = ' pool-purge-delay 100ms';

export function serverOptions(backend: Backend, server: string): string {
  const protocol = backend.http2Servers?.includes(server) === true ? ' proto h2' : '';
  return CHECK + (backend.mode === 'http' ? CLOSE_IDLE : '') + protocol + sourceOption(backend, server);
}

const HEAD = `# Written by tepui lb. Changes to this file are overwritten.
defaults
  timeout connect 1s
  timeout client 5m
  timeout server 5m
  # The most that HAProxy allows. Keep-alive probes find the peers that have gone.
  timeout tunnel 24d
  timeout client-fin 1h
  timeout server-fin 1h
  option tcpka
  timeout http-request 30s
  timeout http-keep-alive 60s
  balance roundrobin
  retries 3
  option redispatch 1
  option idle-close-on-response
  ${UNAVAILABLE_PAGE}
`;

/**
 * A file in HAProxy's private directory. Each line names a certificate's file there, and the hosts that it is served
 * for.
 */
export const CERTIFICATE_LIST = 'certificates.list';

/** A socket in HAProxy's private directory, on which `tepui lb` answers the requests for `READINESS_PATH`. */
export const READINESS_SOCKET = 'ready';
const READINESS_PATH = '/.well-known/tepui/ready';

export const REDIRECT = 'tepui-https';
/** HAProxy's expression for the request's host, without its port and without the dot that ends an absolute name. */
const HOST = 'req.hdr(host),field(1,:),lower,rtrim(.)';

export function serverName(server: string): string {
  return server.replaceAll(/[[\]]/g, '');
}

/**
 * The name of a dummy server that serves as a flag. It is enabled in a worker before a reload, so that the worker can tell
 * being replaced from being shut down. HAProxy 2.6 sets variables at run time only in its experimental mode.
 */
export const REPLACED = 'tepui-worker/replaced';

/**
 * Returns HAProxy's configuration. `bind` is the host to listen on, with an IPv6 address in brackets. `sockets` is the
 * private directory through which a replaced worker passes requests to the current worker, or null if `tepui lb` does
 * not run the configuration.
 */
export function renderConfig(
  { frontends, backends, https, challenges, ipv6, logTags }: BalancerPlan,
  bind: string,
  sockets: string | null,
  forwarding: Forwarding = {},
): string {
  const listening = { bind, ipv6, forwarding, acmeHosts: challenges?.hosts ?? [], logTags };
  const sections = [
    ...sharedSections(backends, sockets),
    ...(https === undefined || sockets === null ? [] : httpsSections(https, listening, sockets)),
    ...frontends.flatMap((one) => frontendSections(one, listening, sockets, 'http')),
    ...(https === undefined ? noHttpsSections(frontends) : []),
    ...backends.map(backendLines),
    ...(challenges === undefined ? [] : [challengeBackend(challenges)]),
    // HAProxy does not start without a listener.
    ...(frontends.length > 0 || sockets === null
      ? []
      : [['frontend tepui-idle', `bind ${quoted(`unix@${sockets}/idle`)} mode 600`]]),
    ...(sockets === null ? [] : [readinessLines(sockets)]),
    ...(sockets === null ? [] : [['backend tepui-worker', 'server replaced unix@/dev/null disabled']]),
  ];
  return [HEAD, ...sections.map((lines) => `${lines.join('\n  ')}\n`)].join('\n');
}

/** Returns the backend for readiness checks. `maxconn` makes a flood of checks wait in HAProxy's queue. */
function readinessLines(directory: string): string[] {
  return [
    'backend tepui-ready',
    'mode http',
    `server lb ${quoted(`unix@${directory}/${READINESS_SOCKET}`)} maxconn 32`,
  ];
}

function httpsSections({ port, rules }: Https, listening: Listening, directory: string): string[][] {
  const location = `https://%[${HOST}]${port === 443 ? '' : `:${port}`}%[pathq]`;
  return [
    ['global', `crt-base ${quoted(directory)}`],
    ...frontendSections({ port, mode: 'http', rules: [...rules] }, listening, directory, 'https'),
    // Unlike 301, status 308 keeps a request's method and body.
    [`backend ${REDIRECT}`, 'mode http', `http-request redirect location ${location} code 308`],
  ];
}

/**
 * Returns the backend for plain HTTP requests to routes that need HTTPS, when only a trusted proxy in front can serve
 * HTTPS.
 */
function noHttpsSections(frontends: readonly Frontend[]): string[][] {
  if (!frontends.some(({ rules }) => rules.some((one) => one.redirects))) return [];
  const text = String.raw`"This site needs HTTPS, which its load balancer does not serve.\n"`;
  return [
    [
      `backend ${REDIRECT}`,
      'mode http',
      `http-request redirect location https://%[${HOST}]%[pathq] code 308 if ${FROM_PROXY}`,
      `http-request deny deny_status 503 content-type text/plain string ${text}`,
    ],
  ];
}

/**
 * Returns a port's frontend. An HTTP port also gets a backend that leads to the current worker, unless `sockets` is null.
 * After a reload, the old worker keeps its idle connections but learns of no more server changes, so it passes further
 * requests on. The PROXY protocol keeps the client's address.
 */
function frontendSections(
  { port, address, mode, rules }: Frontend,
  { bind, ipv6, forwarding, acmeHosts, logTags }: Listening,
  sockets: string | null,
  scheme: 'http' | 'https',
): string[][] {
  const list = quoted(`${sockets}/${CERTIFICATE_LIST}`);
  const tls =
    scheme === 'https' ? ` ssl crt-list ${list} strict-sni ssl-min-ver TLSv1.2 alpn h2,http/1.1` : '';
  const host = address === undefined ? bind : address.includes(':') ? `[${address}]` : address;
  const name = `frontend port-${port}${address === undefined ? '' : ` # only on ${address}`}`;
  const head = [name, `mode ${mode}`, `bind ${host}:${port}${tls}`];
  head.push(...ipv6BindLines(ipv6, port, tls), ...proxyProtocolRules(forwarding));
  if (mode === 'http') head.push(...forwardingRules(forwarding, scheme));
  head.push(...plainPathLines(rules), ...new Set(rules.flatMap((one) => exceptionLines(one.anySpelling))));
  const routes = routingLines(rules, forwarding);
  if (mode === 'http') routes.unshift(...challengeRules(acmeHosts));
  if (logTags !== undefined) head.push(...logLines(mode, logTags.get(port)!));
  if (sockets === null) return [[...head, ...routes]];
  const socket = quoted(`unix@${sockets}/${port}`);
  head.push(`bind ${socket} mode 600 accept-proxy name ${FROM_WORKER}`);
  if (mode === 'tcp') return [[...head, ...routes]];
  return [
    [
      ...head,
      `use_backend tepui-ready if { path ${READINESS_PATH} }`,
      `use_backend tepui-current-${port} if { stopping } { srv_is_up(${REPLACED}) }`,
      ...routes,
    ],
    [
      `backend tepui-current-${port}`,
      'mode http',
      'http-reuse never',
      `server worker ${socket} send-proxy-v2`,
    ],
  ];
}

/** Returns the rules that normalize the path. They cost time, so they run only for hosts that restrict access to a path. */
function plainPathLines(rules: readonly RoutingRule[]): string[] {
  const hosts = new Set(rules.flatMap(({ host, anySpelling }) => (anySpelling ? host : [])));
  if (hosts.has('')) return [SET_PLAIN_PATH];
  const joined = joinHosts([...hosts].map((host) => ({ host, path: '', backend: '' })));
  return joined.map((one) => SET_PLAIN_PATH + conditionOf(one.rule, one.hosts));
}

/**
 * Returns a frontend's routing rules. A rule that matches other spellings of a path comes after the equally specific exact
 * rules, so that a restricted route for `/API` takes no requests from a route for `/api`.
 */
function routingLines(rules: readonly RoutingRule[], forwarding: Forwarding): string[] {
  const exact = rules.map((rule): RoutingRule => {
    const { anySpelling: _, ...rest } = rule;
    return rest;
  });
  return joinHosts([...exact, ...rules.filter((one) => one.anySpelling)].sort(bySpecificity)).flatMap(
    ({ rule, hosts }) => useBackendLines(rule, conditionOf(rule, hosts), forwarding),
  );
}

/** Returns a route's `use_backend` lines. HTTPS that ends at a trusted proxy is not redirected, since that would loop. */
function useBackendLines(
  { backend, redirects }: RoutingRule,
  condition: string,
  { trustedProxies = [] }: Forwarding,
): string[] {
  const usual = `use_backend ${redirects ? REDIRECT : backend}${condition}`;
  if (!redirects || trustedProxies.length === 0) return [usual];
  return [`use_backend ${backend}${condition || ' if'} ${CLIENT_USED_HTTPS}`, usual];
}

/** Returns the rules that route ACME challenges. They must come before every route and redirect. */
function challengeRules(hosts: readonly string[]): string[] {
  const rules: string[] = [];
  for (let at = 0; at < hosts.length; at += HOSTS_PER_LINE) {
    const names = hosts.slice(at, at + HOSTS_PER_LINE).join(' ');
    rules.push(
      `use_backend ${CHALLENGE_BACKEND} if { path_beg ${CHALLENGE_PATH} } { ${HOST} -m str ${names} }`,
    );
  }
  return rules;
}

/** Returns the listeners of a configuration that `renderConfig` wrote. */
export function listenersIn(config: string): HaproxyListener[] {
  const found = config.matchAll(/^frontend port-(\d+)(?: # only on (\S+))?$/gm);
  const onIpv6 = ipv6PortsIn(config);
  return [...found].map(([, port, address]) => ({
    port: Number(port),
    address,
    hasIpv6: onIpv6.includes(Number(port)),
  }));
}

/**
 * Joins neighbouring rules that differ only in the host. HAProxy tries rules one by one, but finds a rule's hosts in a
 * tree.
 */
function joinHosts(rules: readonly RoutingRule[]): { rule: RoutingRule; hosts: string[] }[] {
  const joined: { rule: RoutingRule; hosts: string[] }[] = [];
  for (const rule of rules) {
    const last = joined.at(-1);
    if (last !== undefined && last.hosts.length < HOSTS_PER_LINE && canShareLine(last.rule, rule))
      last.hosts.push(rule.host);
    else joined.push({ rule, hosts: [rule.host] });
  }
  return joined;
}

function canShareLine(a: RoutingRule, b: RoutingRule): boolean {
  const isSameAction = a.backend === b.backend && a.redirects === b.redirects;
  return (
    isSameAction &&
    a.path === b.path &&
    isDeepStrictEqual(a.anySpelling, b.anySpelling) &&
    matchMethod(a.host) === matchMethod(b.host)
  );
}

/** Returns HAProxy's match method: `str` for a host name, `end` for a wildcard, and null for a catch-all route. */
function matchMethod(host: string): 'str' | 'end' | null {
  if (host === '') return null;
  return host.startsWith('*') ? 'end' : 'str';
}

/** Returns a rule's `if` condition. A path matches whole segments: `/api` matches `/api/users`, but not `/apiary`. */
function conditionOf({ host, path, anySpelling }: RoutingRule, hosts: readonly string[]): string {
  const method = matchMethod(host);
  const byHost = method === null ? '' : ` { ${HOST} -m ${method} ${hosts.join(' ').replaceAll('*', '')} }`;
  const test = anySpelling ? plainPathCondition(path, anySpelling) : `{ path,concat(/) -m beg ${path}/ }`;
  const byPath = path === '' ? '' : ` ${test}`;
  return byHost + byPath === '' ? '' : ` if${byHost}${byPath}`;
}

function backendLines(backend: Backend): string[] {
  const { name, mode, servers } = backend;
  return [
    `backend ${name}`,
    `mode ${mode}`,
    ...(mode === 'http' ? ['option forwardfor', ...RETRIES] : []),
    ...admissionLines(backend),
    // These rules come after `admissionLines`, since they replace the client address that `lb.allow` checks.
    ...sourceRules(backend),
    ...(backend.maintenance ? [MAINTENANCE_PAGE] : []),
    ...handlingLines(backend),
    ...servers.map((server) => `server ${serverName(server)} ${server} ${serverOptions(backend, server)}`),
  ];
}
