// Finds a request's real client and scheme behind other proxies. These rules come first in a frontend, so later rules see
// the result.

export interface Forwarding {
  /** The addresses and subnets whose connections begin with a PROXY header. */
  readonly proxies?: readonly string[] | undefined;
  /** The addresses and subnets whose X-Forwarded-For and X-Forwarded-Proto are believed. */
  readonly trustedProxies?: readonly string[] | undefined;
  /** Whether to remove headers such as X-Real-IP from requests that do not come from a trusted proxy. Default: true. */
  readonly dropClientHeaders?: boolean | undefined;
}

/**
 * The name of the socket listener through which an old HAProxy worker passes requests to the current one after a reload.
 * The old worker has already applied this file's rules to them.
 */
export const FROM_WORKER = 'worker';

/**
 * An HAProxy condition: the client used HTTPS, perhaps only as far as a trusted proxy. Never true without trusted
 * proxies.
 */
export const CLIENT_USED_HTTPS = '{ var(txn.scheme) -m str https }';

/**
 * The headers in which proxies tell an application about the client, its scheme and its URL. CGI reads `Proxy` as
 * $HTTP_PROXY.
 */
const PROXY_HEADERS = [
  '(x-)?(original-)?forwarded(-.*)?',
  '(x-)?(real|client|true-client|cluster-client|originating|remote|proxyuser)-ip',
  '(cf-connecting|fastly-client|fly-client|proxy-client|wl-proxy-client)-ip(v6)?',
  'x-(remote-addr|envoy-external-address|host|http-host-override|script-name|(url-)?scheme)',
  'x-(original|rewrite)-(url|uri|host)',
  'front-end-https|cf-visitor|proxy',
];
/** The rule that removes `PROXY_HEADERS`. HAProxy has the names in lower case, and many applications read `_` and `.` as `-`. */
const DROP_PROXY_HEADERS = `http-request del-header '^(${PROXY_HEADERS.join('|').replaceAll('-', '[-_.]')})$' -m reg`;
/** The most proxies that are followed in X-Forwarded-For. HAProxy can address only the last 10 values of a header. */
const MOST_HOPS = 10;
/** A condition that excludes 6to4 clients, since HAProxy would match such an address against the IPv4 address in it. */
export const NOT_6TO4 = '!{ src 2002::/16 }';
const IS_PASSED_ON = `{ so_name -m str ${FROM_WORKER} }`;
const IS_PROXY = `tepui-proxy ${NOT_6TO4}`;
/** An HAProxy condition: the request came from a trusted proxy. `txn.hops` counts the accepted X-Forwarded-For values. */
export const FROM_PROXY = '{ var(txn.hops) -m found }';

export function proxyProtocolRules({ proxies = [] }: Forwarding): string[] {
  return proxies.map(
    (source) =>
      `tcp-request connection expect-proxy layer4 if { src ${source} }${source.includes(':') ? '' : ` ${NOT_6TO4}`}`,
  );
}

/**
 * Returns a frontend's rules for forwarding headers. `scheme` is the scheme that the listener serves. The rules end by
 * removing X-Forwarded-For, which the backends then set to the client's address.
 */
export function forwardingRules(
  { trustedProxies = [], dropClientHeaders = true }: Forwarding,
  scheme: 'http' | 'https',
): string[] {
  const drops = dropClientHeaders ? [DROP_PROXY_HEADERS] : [];
  const setScheme = `http-request set-header X-Forwarded-Proto ${scheme}`;
  const dropChain = ['http-request del-header X-Forwarded-For', 'http-request del-header Forwarded'];
  if (trustedProxies.length === 0) return [...drops, setScheme, ...dropChain];
  return [
    ...trustedProxies.map((source) => `acl tepui-proxy src ${source}`),
    `http-request set-var(txn.hops) int(0) if !${IS_PASSED_ON} ${IS_PROXY}`,
    ...[...drops, setScheme].map((rule) => `${rule} if !${IS_PASSED_ON} !${FROM_PROXY}`),
    `${setScheme} unless { req.hdr(x-forwarded-proto,1) -i http https }`,
    'http-request set-var(txn.scheme) req.hdr(x-forwarded-proto,1),lower',
    `http-request set-header X-Forwarded-Proto %[var(txn.scheme)] if ${FROM_PROXY}`,
    ...chainRules(),
    // Turn `::ffff:a.b.c.d` back into IPv4. A PROXY header has one address family, so an old worker that passes a request
    // on writes an IPv4 client in this form if the client's proxy connected over IPv6.
    `http-request set-src src,ipmask(32) if ${IS_PASSED_ON} { src ::ffff:0:0/96 }`,
    ...dropChain,
  ];
}

/**
 * Returns the rules that take the client's address from X-Forwarded-For. They read it from the right, up to the first
 * address that is not a trusted proxy, and stop before a value that is not an address.
 */
function chainRules(): string[] {
  const rules = [
    // Remove everything up to the last quote, since a client's unclosed quote would hide the commas that the proxies
    // add.
    `replace-header X-Forwarded-For '^.*"(.*)$' 'unknown\\1'`,
    // Some proxies add a port, or write an IPv4 address in its mapped form.
    `replace-value X-Forwarded-For '^\\[([^]]*)\\](:[0-9]+)?$' '\\1'`,
    `replace-value X-Forwarded-For '^(::ffff:)?([0-9.]{7,15})(:[0-9]+)?$' '\\2'`,
  ].map((rule) => `http-request ${rule} if ${FROM_PROXY}`);
  for (let hop = 1; hop <= MOST_HOPS; hop++) {
    const address = `req.hdr_ip(x-forwarded-for,-${hop})`;
    rules.push(
      `http-request set-var(txn.hops) int(${hop}) if { var(txn.hops) -m int ${hop - 1} } ${IS_PROXY} { ${address} -m found }`,
      `http-request set-src ${address} if { var(txn.hops) -m int ${hop} }`,
    );
  }
  return rules;
}
