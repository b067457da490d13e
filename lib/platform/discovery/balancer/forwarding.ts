// Finds a request's client and scheme behind other proxies. These rules come first in a frontend, so all later ones see the result.

export interface Forwarding {
  /** The addresses and subnets whose connections begin with a PROXY header. */
  readonly proxies?: readonly string[] | undefined;
  /** The addresses and subnets whose X-Forwarded-For and X-Forwarded-Proto are believed. */
  readonly trustedProxies?: readonly string[] | undefined;
  /** Removes `PROXY_HEADERS`, unless a trusted proxy sent them. Default: true. */
  readonly dropClientHeaders?: boolean | undefined;
}

/** The name of the listener through which a replaced worker passes requests on. That worker has applied these rules already. */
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
/**
 * The rule that removes those headers. HAProxy has the names in lower case, and many applications take `_` and `.` for
 * `-`.
 */
const DROP_PROXY_HEADERS = `http-request del-header '^(${PROXY_HEADERS.join('|').replaceAll('-', '[-_.]')})$' -m reg`;
/** The most proxies that are followed in X-Forwarded-For. HAProxy can address only the last 10 values of a header. */
const MOST_HOPS = 10;
/** A condition that excludes 6to4 clients, since HAProxy would match such an address against the IPv4 address in it. */
export const NOT_6TO4 = '!{ src 2002::/16 }';
const IS_PASSED_ON = `{ so_name -m str ${FROM_WORKER} }`;
const IS_PROXY = `tepui-proxy ${NOT_6TO4}`;
/** A condition: the request came from a trusted proxy. `txn.hops` counts the accepted values of X-Forwarded-For. */
export const FROM_PROXY = '{ var(txn.hops) -m found }';

export function proxyProtocolRules({ proxies = [] }: Forwarding): string[] {
  return proxies.map(
    (source) =>
      `tcp-request connection expect-proxy layer4 if { src ${source} }${source.includes(':') ? '' : ` ${NOT_6TO4}`}`,
  );
}

/**
 * Returns a frontend's rules for forwarding headers. `scheme` is the listener's. The backends add X-Forwarded-For
 * again.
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
    // Unmap the client's address. A PROXY header has one family, so a replaced worker maps an IPv4 client whose proxy
    // used IPv6.
    `http-request set-src src,ipmask(32) if ${IS_PASSED_ON} { src ::ffff:0:0/96 }`,
    ...dropChain,
  ];
}

/**
 * Returns the rules that read X-Forwarded-For from the right, up to the first address that is no trusted proxy. They
 * stop before a value that is no address.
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
