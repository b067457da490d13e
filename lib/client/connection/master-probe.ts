import { once } from 'node:events';
import { checkServerIdentity, connect } from 'node:tls';
import { masterTlsOptions, parseAddress } from '../../protocol/net/index.js';
import { reasonOf } from './tcp-probe.js';

const PROBE_MS = 3_000;

/**
 * The result of probing an address. `direct` means that a master replied with a certificate that names the address.
 * `translated` means that a master replied, but its certificate does not name the address, as happens behind NAT.
 */
export type MasterProbe = { readonly address: string } & (
  { readonly kind: 'direct' | 'translated' } | { readonly kind: 'failed'; readonly reason: string }
);

/**
 * Checks which addresses lead from this host to a master whose certificate the CA signed. It performs only TLS
 * handshakes.
 */
export function probeMasters(addresses: readonly string[], ca: string): Promise<MasterProbe[]> {
  return Promise.all(addresses.map((address) => probeMaster(address, ca)));
}

async function probeMaster(address: string, ca: string): Promise<MasterProbe> {
  const { host, port } = parseAddress(address);
  const socket = connect({ ...masterTlsOptions(host), port, ca, ALPNProtocols: ['h2'] });
  const timer = setTimeout(() => socket.destroy(new Error('no answer')), PROBE_MS);
  try {
    await once(socket, 'secureConnect');
    const isNamed = checkServerIdentity(host, socket.getPeerCertificate()) === undefined;
    return { address, kind: isNamed ? 'direct' : 'translated' };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return { address, kind: 'failed', reason: reasonOf(code ?? message) };
  } finally {
    clearTimeout(timer);
    socket.destroy();
  }
}
