// Writes WireGuard's configuration, and parses the output of `wg show DEVICE dump`.
import type { EncryptedTunnel } from './routing.js';

/** The keepalive interval. Keepalives give idle peers handshakes too, and renew a rebooted host's sessions at once. */
const KEEPALIVE_S = 25;
/** The age at which a handshake is stale. A session lasts 180 s at most, and the next keepalive renews it. */
const STALE_MS = 240_000;
/**
 * How long a peer's handshake may stay stale before the peer counts as silent. WireGuard retries a handshake every 5 s.
 */
const TIMEOUT_MS = 15_000;

export interface DeviceState {
  readonly privateKey: string;
  readonly publicKey: string;
  readonly port: number;
  readonly peers: readonly { readonly key: string; readonly address: string; readonly handshakeMs: number }[];
}

export function parseDump(dump: string): DeviceState {
  const [own = [], ...peers] = dump
    .trim()
    .split('\n')
    .map((line) => line.split('\t'));
  return {
    privateKey: own[0] ?? '',
    publicKey: own[1] ?? '',
    port: Number(own[2]),
    peers: peers.map(([key = '', , , allowed = '', seconds]) => ({
      key,
      address: allowed.replace(/\/32$/, ''),
      handshakeMs: Number(seconds) * 1000,
    })),
  };
}

/** Returns the configuration for `wg syncconf`, or null if the device already has it. */
export function changedConfiguration(
  { port, peers }: EncryptedTunnel,
  privateKey: string,
  device: DeviceState,
): string | null {
  const keyed = peers.filter((one) => one.public_key !== '');
  const present = new Map(device.peers.map(({ key, address }) => [key, address]));
  const hasPeers =
    present.size === keyed.length && keyed.every((one) => present.get(one.public_key) === one.address);
  if (hasPeers && device.privateKey === privateKey && device.port === port) return null;
  const sections = keyed.map(
    ({ address, public_key: key }) =>
      `[Peer]\nPublicKey=${key}\nEndpoint=${address}:${port}\nAllowedIPs=${address}/32\nPersistentKeepalive=${KEEPALIVE_S}\n`,
  );
  return `[Interface]\nPrivateKey=${privateKey}\nListenPort=${port}\n${sections.join('')}`;
}

/** Finds the WireGuard peers that have had no recent handshake, despite time for several tries. */
export class SilentPeers {
  /** When each peer's handshake was first found stale, by public key. */
  private sinceMs: ReadonlyMap<string, number> = new Map();

  /** Takes in the device's state, and returns the addresses of the silent peers. */
  update({ peers }: DeviceState, nowMs: number): string[] {
    const stale = peers.filter(({ handshakeMs }) => nowMs - handshakeMs > STALE_MS);
    this.sinceMs = new Map(stale.map(({ key }) => [key, this.sinceMs.get(key) ?? nowMs]));
    return stale
      .flatMap(({ key, address }) => (nowMs - this.sinceMs.get(key)! >= TIMEOUT_MS ? address : []))
      .sort();
  }
}
