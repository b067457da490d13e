import type { SessionId } from '../../base/primitives/index.js';
import { coordinationService } from '../../protocol/wire/index.js';
import type { Endpoints } from './endpoints.js';

/** How long to wait for `CloseSession`. The wait can be short, because an unclosed session expires by itself. */
const CLOSE_TIMEOUT_MS = 500;

/** Closes the session if a serving master is connected, and then closes all connections. Never rejects. */
export async function closeSession(endpoints: Endpoints, session: SessionId | null): Promise<void> {
  try {
    const connection = endpoints.servingConnection();
    if (session !== null && connection !== null)
      await connection.call(coordinationService.methods.closeSession, { session }, CLOSE_TIMEOUT_MS);
  } catch {
    // Ignore the failure. The unused session expires by itself.
  } finally {
    endpoints.close();
  }
}
