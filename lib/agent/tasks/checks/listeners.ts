// Finds the ports that a task serves only on loopback. It does not connect, which would end some debuggers' sessions.
import fs from 'node:fs';
import { endianness } from 'node:os';

const LISTEN = '0A';
/** Matches, in hexadecimal, the addresses in 127.0.0.0/8, their IPv4-mapped IPv6 forms, and ::1. */
const LOOPBACK = /^(?:(?:0{20}ffff)?7f.{6}|0{31}1)$/;

/** Maps each TCP port with a listener in the process's network namespace to whether all its listeners are on loopback. */
export async function readListeners(pid: number): Promise<Map<number, boolean>> {
  const found = new Map<number, boolean>();
  for (const table of ['tcp', 'tcp6']) {
    const file = await fs.promises.open(`/proc/${pid}/net/${table}`).catch(() => null);
    try {
      for await (const line of file?.readLines() ?? []) {
        const [, words, hexPort, state] = /^ *\d+: (\w+):(\w+) \S+ (\w+)/.exec(line) ?? [];
        if (words === undefined) continue;
        // The kernel lists the listeners first.
        if (state !== LISTEN) break;
        const [address, port] = [Buffer.from(words, 'hex'), parseInt(hexPort!, 16)];
        if (endianness() === 'LE') address.swap32();
        found.set(port, found.get(port) !== false && LOOPBACK.test(address.toString('hex')));
      }
    } finally {
      await file?.close();
    }
  }
  return found;
}
