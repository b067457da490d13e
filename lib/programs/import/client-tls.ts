// Translates the `ssl.*` keys of zoo.cfg, and converts their stores to PEM.
import type { X509Certificate } from 'node:crypto';
import path from 'node:path';
import { readText } from '../../base/documents/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import { literalPath } from '../node/config/index.js';
import { readKeyStore, type KeyStore } from './key-stores.js';
import type { ClientAuth } from './protections.js';
import { locate, type ZooKeys, type ZooSurroundings } from './zoo-keys.js';

export interface ClientTls {
  /** Keys of the section `zookeeper`. */
  readonly settings: {
    readonly cert?: string;
    readonly key?: string;
    readonly clientCa?: string;
    readonly requireCertificate?: true | undefined;
  };
  /** The text of each file that the settings name, by path. */
  readonly files: ReadonlyMap<string, string>;
}

interface StoreKeys {
  readonly name: string;
  readonly location: string;
  readonly password: string;
  readonly passwordPath: string;
}

/** OpenSSL's trust settings in DER, as `openssl x509 -addtrust clientAuth` appends them to a certificate. */
const TRUSTED_FOR_CLIENTS = Buffer.from('300c300a06082b06010505070302', 'hex');

/** If a store cannot be converted, the reason becomes an entry of `zookeeper.unresolved`, and no file is written. */
export function translateClientTls(
  keys: ZooKeys,
  clientAuth: ClientAuth,
  surroundings: ZooSurroundings,
): ClientTls {
  keys.text('ssl.clientAuth');
  const [keyStore, trustStore] = [storeKeys(keys, 'ssl.keyStore'), storeKeys(keys, 'ssl.trustStore')];
  const requireCertificate = clientAuth === 'need' || undefined;
  // Without a trust store, ZooKeeper accepts no certificate.
  const hasCa = clientAuth === 'need' || (clientAuth === 'want' && trustStore.location !== '');
  const files = new Map<string, string>();
  const add = (name: string, text: string): string => {
    if (surroundings.outDir === null)
      throw new TepuiError('CONFIG', 'The stores are converted only with --out');
    const file = path.join(surroundings.outDir, name);
    files.set(file, text);
    return literalPath(file);
  };
  try {
    const own = serverPem(keys, open(keyStore, surroundings));
    const trusted = hasCa ? trustedPem(keys, open(trustStore, surroundings)) : null;
    const settings = {
      cert: add('zookeeper-cert.pem', own.cert),
      key: add('zookeeper-key.pem', own.key),
      ...(trusted !== null && { clientCa: add('zookeeper-client-ca.pem', trusted) }),
      requireCertificate,
    };
    const why = `converted to ${[...files.keys()].join(', ')}; renew those files from now on`;
    keys.notes.push({ key: 'ssl.keyStore.location', why });
    return { settings, files };
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    const names = hasCa
      ? '`zookeeper.cert`, `zookeeper.key` and `zookeeper.clientCa`'
      : '`zookeeper.cert` and `zookeeper.key`';
    keys.unresolved['ssl.keyStore.location'] =
      `${error.message}. Import again, or set ${names} to PEM files.`;
    return { settings: { requireCertificate }, files: new Map() };
  }
}

function storeKeys(keys: ZooKeys, name: string): StoreKeys {
  const text = (key: string): string => keys.text(`${name}.${key}`) ?? '';
  // The content of a store shows its type.
  text('type');
  return { name, location: text('location'), password: text('password'), passwordPath: text('passwordPath') };
}

function open(
  { name, location, password, passwordPath }: StoreKeys,
  { configDir, env }: ZooSurroundings,
): KeyStore {
  if (location === '')
    throw new TepuiError('CONFIG', `${name}.location is neither in zoo.cfg nor in the JVM flags`);
  const secret =
    passwordPath === ''
      ? password
      : readText(locate(passwordPath, configDir), { code: 'CONFIG', noun: 'password' }).replace(/\n$/, '');
  return readKeyStore(locate(location, configDir), secret, env);
}

function serverPem(keys: ZooKeys, store: KeyStore): { cert: string; key: string } {
  const entries = store.keys.filter(({ chain }) => chain.length > 0);
  const entry = entries.find(({ chain }) => !hasExpired(chain[0]!)) ?? entries[0];
  if (entry === undefined)
    throw new TepuiError('CONFIG', 'ssl.keyStore.location has no private key with a certificate');
  if (entries.length > 1)
    keys.notes.push({
      key: 'ssl.keyStore.location',
      why: `it has ${entries.length} keys, and the master shows only that of ${nameOf(entry.chain[0]!)}`,
    });
  return { cert: entry.chain.join(''), key: entry.key().export({ type: 'pkcs8', format: 'pem' }).toString() };
}

/**
 * Java ends a chain at any certificate of its trust store, and OpenSSL only at a root or at one with trust settings.
 * Adding an intermediate CA's root instead would admit the clients of that root's other CAs.
 */
function trustedPem(keys: ZooKeys, { trusted }: KeyStore): string {
  if (trusted.length === 0)
    throw new TepuiError('CONFIG', 'ssl.trustStore.location has no trusted certificate');
  const blocks = trusted.map((certificate) => {
    if (hasExpired(certificate))
      keys.notes.push({
        key: 'ssl.trustStore.location',
        why: `${nameOf(certificate)} has expired. ZooKeeper still admits its clients, but Tepui does not: renew it before you move`,
      });
    if (certificate.subject === certificate.issuer || !certificate.ca) return certificate.toString();
    const lines = Buffer.concat([certificate.raw, TRUSTED_FOR_CLIENTS])
      .toString('base64')
      .replaceAll(/.{1,64}/g, '$&\n');
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
  });
  return blocks.join('');
}

function hasExpired({ validTo }: X509Certificate): boolean {
  return Date.parse(validTo) < Date.now();
}

function nameOf({ subject = '' }: Partial<X509Certificate>): string {
  return JSON.stringify(subject.split('\n').reverse().join(','));
}
