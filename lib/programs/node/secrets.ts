import { X509Certificate } from 'node:crypto';
import { TepuiError } from '../../base/primitives/index.js';
import type { SaslUsers } from '../../cluster/coordination/index.js';
import { identityOf, identityUri, loadTls, type ServerTlsFiles } from '../../protocol/net/index.js';
import type { LoadedTls } from './certificates.js';
import type { MasterConfig } from './config/master-config.js';
import { saslUsersOf } from './config/zookeeper.js';

/** What was read from files that the configuration of a master names. */
export interface Secrets {
  readonly tls: LoadedTls | null;
  /** The same certificate, with the authority of agents. */
  readonly grpcTls: LoadedTls | null;
  /** The same certificate, with the authority of ZooKeeper clients. */
  readonly zookeeperTls: LoadedTls | null;
  /** For `listen.zookeeperTls` and port unification: `zookeeper.cert`, or else the same as `zookeeperTls`. */
  readonly zookeeperOwnTls: LoadedTls | null;
  readonly saslUsers: SaslUsers;
}

/** Throws TLS or CONFIG, naming the file. */
export function readSecrets({ tls, zookeeper }: MasterConfig): Secrets {
  const own = tls === undefined ? null : load(tls);
  const trusting = (ca: string | undefined, setting: string): LoadedTls | null =>
    own === null || ca === undefined ? own : load({ ...own.files, ca, settings: { ca: setting } });
  const { cert, key, clientCa } = zookeeper;
  const settings = { cert: 'zookeeper.cert', key: 'zookeeper.key', ca: 'zookeeper.clientCa' };
  const zookeeperTls = trusting(clientCa, settings.ca);
  return {
    tls: own,
    grpcTls: trusting(tls?.agentCa, 'tls.agentCa'),
    zookeeperTls,
    zookeeperOwnTls:
      cert === undefined || key === undefined ? zookeeperTls : load({ cert, key, ca: clientCa, settings }),
    saslUsers: saslUsersOf(zookeeper),
  };
}

/** Throws TLS if the other masters would refuse this master's certificate at their peer ports. */
export function checkOwnCertificate({ id, tls }: MasterConfig, secrets: Secrets): void {
  if (secrets.tls === null) return;
  const { subjectAltName = '' } = new X509Certificate(secrets.tls.material.cert);
  const identity = identityOf({ subjectaltname: subjectAltName });
  if (identity === null ? tls?.allowUnnamed : identity.kind === 'master') return;
  const remedy = `issue it with the subject alternative name URI:${identityUri({ kind: 'master', name: id })}`;
  throw new TepuiError(
    'TLS',
    identity === null
      ? `tls.cert names no master: ${remedy}, and each agent's with URI:tepui://agent/ID. If tls.ca signs for no client, you can set tls.allowUnnamed: true instead`
      : `tls.cert is for ${identity.kind} ${identity.name}: ${remedy}`,
  );
}

function load(files: ServerTlsFiles): LoadedTls {
  return { files, material: loadTls(files) };
}
