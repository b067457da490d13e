// A process that waits for a lost host sends nothing that a rule could refuse, so its socket is closed from outside.
import type { Router } from '../types.js';
import type { Flows } from './flows.js';

/** The kernel limits the size of a filter. */
const TERMS_PER_CALL = 200;

/** Ends the TCP connections with the subnet, of the host and of the tasks at `addresses`. */
export async function resetConnections(
  router: Router,
  flows: Flows,
  addresses: readonly string[],
  subnet: string,
): Promise<void> {
  const translated = await flows.translatedInto(subnet);
  // First, since a client may connect again at once, from the same port.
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
