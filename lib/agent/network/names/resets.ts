// Kills the sockets that lead to a lost host. A process that waits for a reply sends nothing that a rule could reject.
import type { Router } from '../types.js';
import type { Flows } from './flows.js';

/** The most terms in one filter of `ss`, whose size the kernel limits. */
const TERMS_PER_CALL = 200;

/** Resets the TCP connections to the subnet, both the host's and those of the tasks at `addresses`. */
export async function resetConnections(
  router: Router,
  flows: Flows,
  addresses: readonly string[],
  subnet: string,
): Promise<void> {
  const translated = await flows.translatedInto(subnet);
  // Delete the translations first, since a client may reconnect at once from the same port.
  await flows.forget(translated);
  const faults: unknown[] = [];
  for (const address of [router.hostAddress, ...addresses]) {
    const own = translated.filter(({ client }) => client === address);
    const terms = [
      `dst ${subnet}`,
      ...own.map((one) => `( dst ${one.virtual}:${one.port} and sport = :${one.clientPort} )`),
    ];
    while (terms.length > 0) {
      const filter = terms.splice(0, TERMS_PER_CALL).join(' or ');
      await router
        .runAt(address, 'ss', ['--kill', '--tcp', '--numeric', filter])
        .catch((error: unknown) => faults.push(error));
    }
  }
  if (faults.length > 0) throw faults[0];
}
