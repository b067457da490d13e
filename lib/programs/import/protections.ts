// What protected a ZooKeeper server, by its keys and their defaults.
import { TepuiError } from '../../base/primitives/index.js';
import { LOGIN_SCHEMES } from '../node/config/index.js';

export type ClientAuth = 'need' | 'want' | 'none';

export interface Protections {
  /** Servers had to use TLS, or to log in. */
  readonly protectsPeers: boolean;
  /** Whether TLS clients had to present a certificate, or were asked for one. */
  readonly clientAuth: ClientAuth;
  readonly needsLogin: boolean;
  /** The schemes of which a client needed one. */
  readonly loginSchemes: readonly string[] | undefined;
  /** The AdminServer was off, or had a protection of its own. */
  readonly closesHttp: boolean;
  /** Logins of the scheme `digest` worked as they do in Tepui. */
  readonly hasPlainDigest: boolean;
  /** Those for which the import has no setting to write, with what to do, by key. */
  readonly unresolved: Readonly<Record<string, string>>;
}

/**
 * Of Java's system properties. In zoo.cfg ZooKeeper ignores a key with this prefix, but the same setting may have reached it
 * as a flag of Java. So such a key can add a protection, and never removes one.
 */
const PROPERTY_PREFIX = 'zookeeper.';

type Applies = (value: string) => boolean;
type Rule = readonly [key: string, applies: Applies, advice: string];

const isTrue: Applies = (value) => value.toLowerCase() === 'true';
const isFalse: Applies = (value) => !isTrue(value);
const isSet: Applies = (value) => value !== '';
const lacksTls12: Applies = (value) => value.includes('TLSv1.3') && !/TLSv1(?!\.3)/.test(value);

const BUILT_IN_PROVIDER =
  /^org\.apache\.zookeeper\.server\.auth\.(SASL|X509|IP|Digest|Ensemble)AuthenticationProvider$/;
const NO_REVOCATION =
  'Tepui does not check whether a certificate is revoked. Use a new CA that has signed no revoked certificate.';
const ACCEPTS_TLS_12 = 'Tepui also accepts TLS 1.2, unless the master runs with NODE_OPTIONS=--tls-min-v1.3.';
const NO_PROVIDERS =
  'Tepui runs no custom provider, so its checks are not made. Use `auth` and policies instead.';
const OPEN_PEER_PORT =
  'Masters identify each other by certificates, not by host names or logins. Set `tls`, and give each master a certificate with the subject alternative name URI:tepui://master/ID.';

/** Each key exists under `ssl.` and `ssl.quorum.`. */
const TLS_RULES: readonly Rule[] = [
  ['crl', isTrue, NO_REVOCATION],
  ['ocsp', isTrue, NO_REVOCATION],
  ['enabledProtocols', lacksTls12, ACCEPTS_TLS_12],
  [
    'ciphersuites',
    isSet,
    "Tepui accepts Node's default ciphers, unless the master runs with NODE_OPTIONS=--tls-cipher-list=LIST.",
  ],
  [
    'clientHostnameVerification',
    isTrue,
    "Tepui does not compare a client's certificate with its address. Limit the addresses with a firewall.",
  ],
  ['context.supplier.class', isSet, 'Tepui runs no Java class. Check what this class enforced.'],
  ['authProvider', (value) => value !== 'x509', NO_PROVIDERS],
];

const DIGEST_RULES: readonly Rule[] = [
  [
    'DigestAuthenticationProvider.enabled',
    isFalse,
    'Tepui always accepts digest logins. Remove the digest entries from ACLs.',
  ],
  [
    'DigestAuthenticationProvider.digestAlg',
    (value) => !/^SHA-?1?$/i.test(value),
    'Tepui hashes digest logins only with SHA-1, so the old ACL entries and superDigest match no client. Write them again.',
  ],
];

const RULES: readonly Rule[] = [
  ...DIGEST_RULES,
  ['sslQuorum', isTrue, OPEN_PEER_PORT],
  ['quorum.auth.enableSasl', isTrue, OPEN_PEER_PORT],
  ['audit.enable', isTrue, 'Tepui does not audit writes to znodes.'],
];

const LOGIN_SWITCHES = ['sessionRequireClientSASLAuth', 'enforce.auth.enabled'];
const UNCERTAIN_LOGIN =
  'ZooKeeper reads this name only as a JVM flag, and may have admitted clients without a login. If `ps -ww -o args= PID` does not show the flag, remove `auth` and `zookeeper.requireLogin`, and name the client ports in `openListeners`.';

/** Throws CONFIG. */
export function findProtections(entries: ReadonlyMap<string, string>, servesTls: boolean): Protections {
  const holds = (key: string, applies: Applies): boolean =>
    [entries.get(key), entries.get(PROPERTY_PREFIX + key)].some(
      (value) => value !== undefined && applies(value),
    );
  const isOn = (key: string): boolean => holds(key, isTrue);
  const tlsRules = (prefix: string): Rule[] => [
    ...TLS_RULES.map(([key, ...rest]): Rule => [prefix + key, ...rest]),
    // Without `enabledProtocols`, older releases enable only this protocol.
    ...(entries.has(`${prefix}enabledProtocols`)
      ? []
      : [[`${prefix}protocol`, lacksTls12, ACCEPTS_TLS_12] as const]),
  ];
  const providerRules = [...entries.keys()]
    .flatMap((key) => /^(?:zookeeper\.)?(authProvider\..+)$/.exec(key)?.[1] ?? [])
    .map((key): Rule => [key, (value) => !BUILT_IN_PROVIDER.test(value), NO_PROVIDERS]);
  const rules = [
    ...(servesTls || isOn('client.portUnification') ? tlsRules('ssl.') : []),
    ...(isOn('sslQuorum') ? tlsRules('ssl.quorum.') : []),
    ...providerRules,
    ...RULES,
  ];
  const clientAuth =
    !servesTls || holds('ssl.clientAuth', (value) => /^need$/i.test(value))
      ? 'need'
      : clientAuthOf(entries.get('ssl.clientAuth') ?? '');
  const schemes =
    entries.get('enforce.auth.schemes') ?? entries.get(`${PROPERTY_PREFIX}enforce.auth.schemes`);
  const loginSchemes = isOn('sessionRequireClientSASLAuth')
    ? ['sasl']
    : isOn('enforce.auth.enabled')
      ? knownSchemes(schemes ?? '')
      : undefined;
  const needsLogin = loginSchemes !== undefined;
  const isCertain = LOGIN_SWITCHES.some((key) => isTrue(entries.get(key) ?? ''));
  return {
    protectsPeers: isOn('sslQuorum') || isOn('quorum.auth.enableSasl'),
    clientAuth,
    needsLogin,
    loginSchemes,
    closesHttp:
      holds('admin.enableServer', isFalse) || isOn('admin.needClientAuth') || isOn('admin.forceHttps'),
    hasPlainDigest: !DIGEST_RULES.some(([key, applies]) => holds(key, applies)),
    unresolved: {
      ...(needsLogin && !isCertain && { [PROPERTY_PREFIX + LOGIN_SWITCHES.find(isOn)!]: UNCERTAIN_LOGIN }),
      ...Object.fromEntries(
        rules.filter(([key, applies]) => holds(key, applies)).map(([key, , advice]) => [key, advice]),
      ),
    },
  };
}

/** An empty list would admit everybody, so a list of custom schemes becomes `sasl`. */
function knownSchemes(list: string): string[] {
  const given = list.split(',').map((scheme) => scheme.trim());
  const known = LOGIN_SCHEMES.filter((scheme) => given.includes(scheme));
  return known.length > 0 ? known : ['sasl'];
}

/** `need` is the default. */
function clientAuthOf(clientAuth: string): ClientAuth {
  if (/^(need|want|none|)$/i.test(clientAuth)) return (clientAuth.toLowerCase() || 'need') as ClientAuth;
  throw new TepuiError(
    'CONFIG',
    `ssl.clientAuth must be need, want or none, not ${JSON.stringify(clientAuth)}`,
  );
}
