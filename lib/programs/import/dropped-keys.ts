import { carriedKey } from './java-flags.js';

const PROPERTY_PREFIX = /^zookeeper\./;
/** The first pattern that matches a key of zoo.cfg says why Tepui has no counterpart. */
const REASONS: readonly (readonly [RegExp, string])[] = [
  [/^data(Log)?Dir$/, 'Tepui needs a directory of its own; `tepui import zookeeper` converts the data'],
  [
    /^(initLimit|syncLimit|connectToLearnerMasterLimit|electionAlg|cnxTimeout)$/,
    'Raft has its own timers, under `timing`',
  ],
  [
    /^(autopurge\.|snap|preAllocSize|txnLogSizeLimitInKb|commitLogCount)/,
    'Tepui compacts its log itself; for old copies of the data, set `backup`',
  ],
  [
    /^(forceSync|fsync\.|flushDelay|syncEnabled|maxBatchSize)/,
    'Tepui batches writes itself, and always syncs them',
  ],
  [/^(admin\.|metricsProvider\.)/, 'the AdminServer commands and /metrics are on `listen.http`'],
  [/^(sslQuorum|ssl\.quorum\.|portUnification)/, 'TLS between masters is `tls`, with PEM files'],
  [/^ssl\./, 'only the stores and clientAuth of a server with a TLS port are carried over'],
  [/^quorum\.auth\./, 'masters authenticate each other by `tls`'],
  [
    /^(kerberos\.|security\.auth_to_local)/,
    'only the rules for names are carried over, with the Krb5LoginModule of a JAAS file',
  ],
  [/^authProvider\./, 'digest, ip, x509, ensemble and SASL are built in, and no others'],
  [/^(sessionRequireClientSASLAuth|enforce\.auth\.)/, '`zookeeper.requireLogin` and `auth` require a login'],
  [
    /^requireClientAuthScheme$/,
    'ZooKeeper ignores it, and admitted clients without a login; to require one, set `zookeeper.requireLogin` and `auth`',
  ],
  [/^allowSaslFailedClients$/, 'a failed SASL login always closes the connection'],
  [/^DigestAuthenticationProvider\./, 'digest logins are always on, and use SHA-1'],
  [/^jaasLoginRenew$/, 'a master never contacts the KDC, so it has no ticket to renew'],
  [/^skipACL$/, 'ACLs are always checked'],
  [/superUser$/, 'a superuser by certificate needs a TLS port with a trust store that was read'],
  [/^(reconfigEnabled|extendedTypesEnabled|enforceQuota)$/, 'this is always on'],
  [/^standaloneEnabled$/, 'a single master can always be joined by more'],
  [/^(group|weight)\./, 'every voter has one vote'],
  [/^(peerType|observerMasterPort)$/, 'add a master that does not vote with `tepui members add`'],
  [/^localSessions/, 'Tepui has no local sessions'],
  [/^audit\./, 'writes to znodes are not audited'],
  [
    /^(globalOutstandingLimit|connection_throttle|request_throttle|largeRequest)/,
    'Tepui slows clients down by itself',
  ],
  [/^(serverCnxnFactory|nio\.|netty\.|commitProcessor\.)/, 'it tunes the Java server'],
];

export function whyDropped(key: string): string {
  if (PROPERTY_PREFIX.test(key) && carriedKey(key) !== undefined)
    return "zoo.cfg overrides it, or it is not among the server's JVM flags; it counts only if it restricts access";
  const bare = key.replace(PROPERTY_PREFIX, '');
  return REASONS.find(([pattern]) => pattern.test(bare))?.[1] ?? 'Tepui has no such setting';
}
