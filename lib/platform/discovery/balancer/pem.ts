// Checks the value of a secret that `lb.certificate` names. No message here may quote any of that value.
import { X509Certificate, createPrivateKey, type KeyObject } from 'node:crypto';
import { TepuiError } from '../../../base/primitives/index.js';

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;
const LONGEST_CHAIN = 10;

/** Returns only the key, its certificate and the rest of the chain from a secret's value. Throws INVALID_ARGUMENT. */
export function normalizedPem(value: string): string {
  const refusal = (why: string): TepuiError =>
    new TepuiError(
      'INVALID_ARGUMENT',
      `${why}; it must hold a certificate, its chain and its unencrypted key in PEM, as \`cat fullchain.pem key.pem\` gives`,
    );
  const blocks = value.match(CERTIFICATE) ?? [];
  if (blocks.length === 0) throw refusal('it has no certificate');
  if (blocks.length > LONGEST_CHAIN) throw refusal(`it has more than ${LONGEST_CHAIN} certificates`);
  let chain: X509Certificate[];
  let key: KeyObject;
  try {
    chain = blocks.map((block) => new X509Certificate(block));
  } catch {
    throw refusal('one of its certificates is damaged');
  }
  try {
    // Without a passphrase, OpenSSL might ask the terminal for one.
    key = createPrivateKey({ key: value, passphrase: '' });
  } catch {
    throw refusal('it has no key that can be read');
  }
  const leaf = chain.find((one) => one.checkPrivateKey(key));
  if (leaf === undefined) throw refusal('its key belongs to none of its certificates');
  return [key.export({ type: 'pkcs8', format: 'pem' }), leaf, ...chain.filter((one) => one !== leaf)].join(
    '',
  );
}

/** Returns why clients would refuse the certificate for a host of `lb.hosts`, or null. */
export function certificateFault(leaf: X509Certificate, host: string, nowMs: number): string | null {
  const names = (leaf.subjectAltName ?? '').toLowerCase().split(', ');
  const isNamed = host.startsWith('*')
    ? names.includes(`dns:${host}`)
    : leaf.checkHost(host, { partialWildcards: false }) !== undefined;
  if (!isNamed) return `its certificate is not for ${host}`;
  const [from, to] = [new Date(leaf.validFrom), new Date(leaf.validTo)];
  if (nowMs < from.getTime()) return `its certificate is not valid before ${from.toISOString()}`;
  return nowMs > to.getTime() ? `its certificate expired at ${to.toISOString()}` : null;
}
