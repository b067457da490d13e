import { networkInterfaces } from 'node:os';
import { subnetMatcher } from '../../protocol/net/index.js';

const KEEP_MS = 1000;

let own: { readonly readMs: number; readonly matches: (address: string) => boolean } | null = null;

/** Returns whether the address leads to this host. */
export function isOwnAddress(address: string): boolean {
  if (own === null || performance.now() - own.readMs > KEEP_MS) {
    const assigned = Object.values(networkInterfaces()).flatMap((list = []) =>
      list.map((one) => one.address),
    );
    own = { readMs: performance.now(), matches: subnetMatcher(['127.0.0.0/8', '::1', ...assigned]) };
  }
  return own.matches(address);
}
