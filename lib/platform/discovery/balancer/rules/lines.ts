// Renders the rules of routes, such as `allow` and `basicAuth`, as lines of HAProxy's configuration.
import { NOT_6TO4 } from '../forwarding.js';
import type { Backend } from '../plan.js';
import { HOSTS_PER_LINE, quoted } from '../syntax.js';
import type { PasswordList } from './passwords.js';
import type { BackendPolicy } from './policy.js';
import { spellingLines } from './spellings.js';

const TEXT_TYPES = [
  'text/html text/plain text/css text/csv text/xml text/javascript text/markdown image/svg+xml',
  'application/json application/javascript application/xml application/xhtml+xml application/wasm',
  'application/rss+xml application/atom+xml application/ld+json application/manifest+json',
].join(' ');

/** The bytes of added headers above which a route needs `LARGER_RESERVE`. HAProxy answers 500 if its 1 KiB runs out. */
const FEW_HEADER_BYTES = 512;
const LARGER_RESERVE = ['global', `tune.bufsize ${16_384 + 5120}`, `tune.maxrewrite ${1024 + 5120}`];

const AUTHORIZATION = 'req.fhdr(authorization)';
const IS_BASIC = `{ ${AUTHORIZATION} -m beg -i 'basic ' }`;

/**
 * Returns the lines that refuse requests: to a closed route, from other sources, above the rate, or with an unsafe
 * path.
 */
export function admissionLines({ mode, policy }: Backend): string[] {
  if (policy === undefined) return [];
  const refuse = (status: number): string =>
    mode === 'tcp' ? 'tcp-request content reject' : `http-request deny deny_status ${status}`;
  const { closed, allow = [], rate } = policy;
  if (closed !== undefined) return [refuse(503)];
  const lines = allow.length === 0 ? [] : allowLines(allow, refuse(403));
  return [...lines, ...(rate === undefined ? [] : rateLines(rate)), ...spellingLines(policy)];
}

function allowLines(allow: readonly string[], refusal: string): string[] {
  const families = [
    { name: 'allowed4', guard: ` ${NOT_6TO4}`, sources: allow.filter((one) => !one.includes(':')) },
    { name: 'allowed6', guard: '', sources: allow.filter((one) => one.includes(':')) },
  ].filter(({ sources }) => sources.length > 0);
  const lines: string[] = [];
  for (const { name, sources } of families)
    for (let at = 0; at < sources.length; at += HOSTS_PER_LINE)
      lines.push(`acl ${name} src ${sources.slice(at, at + HOSTS_PER_LINE).join(' ')}`);
  return [...lines, `${refusal} unless ${families.map(({ name, guard }) => name + guard).join(' || ')}`];
}

/**
 * Returns the lines of a rate limit. Refused requests do not count, so a fast client still gets its rate. An IPv6 /64
 * is one client.
 */
function rateLines({ id, requests, seconds }: NonNullable<BackendPolicy['rate']>): string[] {
  const answer = String.raw`content-type text/plain string "Too many requests.\n" hdr Retry-After ${seconds}`;
  return [
    'http-request set-var(txn.rated) src',
    `http-request set-var(txn.rated) src,ipmask(32,64) unless { src 0.0.0.0/0 } ${NOT_6TO4}`,
    `http-request track-sc0 str(${id}),concat(,txn.rated) table tepui-rates-${seconds}`,
    `http-request deny deny_status 429 ${answer} if { sc0_gpc0_rate ge ${requests} }`,
    'http-request sc-inc-gpc0(0)',
  ];
}

/**
 * Returns the HAProxy lines for a request that `admissionLines` has let in: CORS preflights, passwords, redirects, path stripping,
 * cookies, headers, compression and the server's timeout. There are none for a TCP backend.
 */
export function handlingLines({ mode, policy }: Backend): string[] {
  if (policy === undefined || mode === 'tcp') return [];
  const { headers = {}, compress, timeout_ms } = policy;
  return [
    ...preflightLines(policy),
    ...passwordLines(policy),
    ...hidingLines(policy),
    ...redirectLines(policy),
    ...stripLines(policy),
    ...cookieLines(policy),
    ...Object.entries(headers).map(([name, value]) =>
      value.trim() === ''
        ? `http-after-response del-header ${name}`
        : `http-after-response set-header ${name} ${literal(value.trim())}${invitesCaching(name, value) ? ' if { status lt 400 }' : ''}`,
    ),
    ...(compress === true ? ['compression algo gzip', `compression type ${TEXT_TYPES}`] : []),
    ...(timeout_ms === undefined ? [] : [`timeout server ${timeout_ms}ms`]),
  ];
}

/**
 * Whether a header lets caches keep the response. Such a header is not added to errors, or caches would still show the
 * error after the site is back.
 */
function invitesCaching(name: string, value: string): boolean {
  return /cache-control$|^(?:expires|surrogate-control)$/i.test(name) && !/no-(?:store|cache)/i.test(value);
}

/** Quotes text for an argument that HAProxy reads as a log format. */
function literal(text: string): string {
  return quoted(text.replaceAll('%', '%%'));
}

/**
 * Returns the line that answers a CORS preflight with the route's headers, since browsers send no password in a
 * preflight.
 */
function preflightLines({ passwords, headers = {} }: BackendPolicy): string[] {
  const hasCors = Object.keys(headers).some((name) => name.toLowerCase() === 'access-control-allow-origin');
  if (passwords === undefined || !hasCors) return [];
  return [
    'http-request return status 204 if METH_OPTIONS { req.hdr(access-control-request-method) -m found }',
  ];
}

/**
 * Returns the line that checks a password by its HMAC. HAProxy's user lists would run crypt(3) for each request, on
 * shared threads.
 */
function passwordLines({ passwords }: BackendPolicy): string[] {
  if (passwords === undefined) return [];
  return [
    `http-request auth realm Restricted unless { req.fhdr_cnt(authorization) eq 1 } ${IS_BASIC} ${isListed(passwords)}`,
  ];
}

function isListed({ salt, file }: PasswordList): string {
  return `{ '${AUTHORIZATION},word(2," "),b64dec,hmac(sha256,${salt}),hex' -m str -f ${quoted(file)} }`;
}

function hidingLines({ strip_authorization, hidden = [] }: BackendPolicy): string[] {
  const remove = 'http-request del-header authorization';
  if (strip_authorization === true) return [remove];
  if (hidden === 'all') return [`${remove} if ${IS_BASIC}`];
  return hidden.map((list) => `${remove} if ${IS_BASIC} ${isListed(list)}`);
}

function redirectLines({ redirect_to: host, httpsPort }: BackendPolicy): string[] {
  if (host === undefined) return [];
  const to = (scheme: string, port: string): string =>
    `http-request redirect location ${scheme}://${host}${port}%[pathq] code 308`;
  const samePort = '%[var(txn.port)]';
  return [
    `http-request set-var-fmt(txn.port) :%[req.hdr(host),field(2,:)] if { req.hdr(host),field(2,:) -m reg '^[0-9]+$' }`,
    `${to('https', samePort)} if { req.hdr(x-forwarded-proto) -i https }`,
    httpsPort === undefined ? to('http', samePort) : to('https', httpsPort === 443 ? '' : `:${httpsPort}`),
  ];
}

function stripLines({ strip_prefix: prefix }: BackendPolicy): string[] {
  if (prefix === undefined) return [];
  const slashed = `${literal(prefix)}/%[pathq,bytes(${prefix.length})]`;
  return [
    // Redirect browsers to the prefix with a slash, which relative links need. An API's clients may follow no redirect.
    `http-request redirect location ${slashed} code 307 if METH_GET { path -m str ${prefix} } { req.hdr(accept) -m beg text/html }`,
    `http-request set-header X-Forwarded-Prefix ${literal(prefix)}`,
    String.raw`http-request replace-path '^.{${prefix.length}}/*(.*)' '/\1' if { path,concat(/) -m beg ${prefix}/ }`,
  ];
}

/**
 * Returns the lines for sticky sessions. The cookie is a hash of the instance's address, so all load balancers agree on
 * it.
 */
function cookieLines({ cookie }: BackendPolicy): string[] {
  if (cookie === undefined) return [];
  return [
    `cookie ${cookie.name} insert indirect nocache dynamic httponly${cookie.isSecure ? ' secure' : ''} attr SameSite=Lax`,
    `dynamic-cookie-key ${cookie.key}`,
  ];
}

/**
 * Returns the sections that all routes share: larger buffers if needed, and the tables of rate counters. Sharing the tables
 * bounds their memory. At a reload, the old worker hands them to the new one through HAProxy's `peers`.
 */
export function sharedSections(backends: readonly Backend[], sockets: string | null): string[][] {
  const periods = new Set(backends.flatMap(({ policy }) => policy?.rate?.seconds ?? []));
  const hasPeer = periods.size > 0 && sockets !== null;
  const peer = ['peers tepui-reload', `peer "$HAPROXY_LOCALPEER" ${quoted(`unix@${sockets}/peer`)}`];
  const hasManyHeaders = backends.some(
    ({ policy }) =>
      policy !== undefined && JSON.stringify([policy.headers, policy.strip_prefix]).length > FEW_HEADER_BYTES,
  );
  return [
    ...(hasManyHeaders ? [LARGER_RESERVE] : []),
    ...(hasPeer ? [peer] : []),
    ...[...periods].map((seconds) => [
      `backend tepui-rates-${seconds}`,
      `stick-table type string len 56 size 200k expire ${2 * seconds}s${hasPeer ? ' peers tepui-reload' : ''} store gpc0,gpc0_rate(${seconds}s)`,
    ]),
  ];
}
