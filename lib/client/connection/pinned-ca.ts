import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { connect, type DetailedPeerCertificate } from 'node:tls';
import { setTimeout as delay } from 'node:timers/promises';
import { TepuiError } from '../../base/primitives/index.js';
import { parseAddress } from '../../protocol/net/index.js';

const ATTEMPT_MS = 3_000;
const PAUSE_MS = 250;

/**
 * Normalises a SHA-256 fingerprint to `sha256:` and 64 lower-case digits. It also accepts openssl's format, in upper
 * case with colons. Returns null if the text is not such a fingerprint.
 */
export function normalizeFingerprint(text: string): string | null {
  const digits = text
    .trim()
    .toLowerCase()
    .replace(/^sha256( fingerprint=|:)/, '')
    .replaceAll(':', '');
  return /^[0-9a-f]{64}$/.test(digits) ? `sha256:${digits}` : null;
}

/**
 * Finds the CA certificate with this fingerprint in the chain that a master presents, and returns it as PEM. No data is
 * sent over the unverified connection. Throws TLS if the servers that reply have another CA, and UNREACHABLE if none
 * replies in time.
 */
export async function fetchPinnedCa(
  addresses: readonly string[],
  fingerprint: string,
  timeoutMs: number,
): Promise<string> {
  const untilMs = performance.now() + timeoutMs;
  for (;;) {
    const failures: string[] = [];
    let foreign: string | undefined;
    for (const address of addresses) {
      const chain = await chainAt(address).catch(
        (error: Error) => void failures.push(`${address}: ${error.message.split('\n')[0]}`),
      );
      const found = chain?.find((one) => normalizeFingerprint(one.fingerprint256) === fingerprint);
      if (found !== undefined) return new X509Certificate(found.raw).toString();
      if (chain !== undefined) foreign = address;
    }
    if (foreign !== undefined) {
      throw new TepuiError(
        'TLS',
        `${foreign} does not have the CA ${fingerprint}: it belongs to another cluster, or that CA was retired`,
      );
    }
    if (performance.now() >= untilMs)
      throw new TepuiError('UNREACHABLE', `no master answered with TLS (${failures.join('; ')})`);
    await delay(PAUSE_MS);
  }
}

function chainAt(address: string): Promise<DetailedPeerCertificate[]> {
  const { host, port } = parseAddress(address);
  return new Promise((resolve, reject) => {
    const named = isIP(host) === 0 ? { servername: host } : {};
    const socket = connect({
      host,
      port,
      ...named,
      ALPNProtocols: ['h2'],
      rejectUnauthorized: false,
      timeout: ATTEMPT_MS,
    });
    socket.on('error', reject).once('timeout', () => socket.destroy(new Error('timed out')));
    socket.once('secureConnect', () => {
      const chain: DetailedPeerCertificate[] = [];
      let one: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
      // A root certificate is its own issuer, so stop at the first repeated certificate.
      for (; one?.raw !== undefined && !chain.includes(one); one = one.issuerCertificate) chain.push(one);
      socket.destroy();
      resolve(chain);
    });
  });
}
