import type { Logger } from '../../../base/primitives/index.js';
import { LocalUserGate, type LocalSocket } from '../../../base/tools/index.js';
import type { ConnectionCheck } from '../../../protocol/net/index.js';
import { lookUpClientSocket } from './client-sockets.js';

export interface LocalUserOptions {
  /** The users of the configuration key `localUsers`. */
  readonly uids: ReadonlySet<number>;
  /** Returns those of `sockets` that this cluster's tasks hold, which are admitted whatever their user. Absent: none are. */
  readonly ofTasks?: (sockets: readonly LocalSocket[]) => Promise<Set<LocalSocket>>;
  readonly logger: Pick<Logger, 'warn'>;
}

const LOG_EVERY_MS = 10_000;
const REMEDY = 'add the user to `localUsers` (`tepui dev --local-users`), or turn `auth` on';
const UNKNOWN_USER = `the user behind this connection cannot be determined, which a cluster without \`auth\` requires: set \`localUsers: ['*']\` (\`tepui dev --local-users '*'\`), or turn \`auth\` on`;

/**
 * Returns a check that admits a loopback connection if the client's socket belongs to root, to this process's user, to
 * the user who ran it with sudo, to one of `localUsers`, or to a task of this cluster. On Linux, admitting one of those
 * users takes one request to the kernel.
 */
export function localUserCheck({ uids, ofTasks, logger }: LocalUserOptions): ConnectionCheck {
  let loggedAtMs = -Infinity;
  const warn = (fields: Record<string, unknown>, message: string): void => {
    if (performance.now() - loggedAtMs < LOG_EVERY_MS) return;
    loggedAtMs = performance.now();
    logger.warn(fields, message);
  };
  const gate = new LocalUserGate({
    uids,
    findQuickly: lookUpClientSocket,
    alsoAdmitted: ofTasks,
    onSearchError: (error) => warn({ error: String(error) }, UNKNOWN_USER),
    refusal(uid, { localPort }) {
      // This refusal is not logged, since a health probe that has already closed its socket gets it too.
      if (uid === undefined) return UNKNOWN_USER;
      const refusal = `this cluster has no \`auth\`, so it serves only root and the user who started it, not uid ${uid}: ${REMEDY}`;
      warn({ uid, port: localPort }, `refused a connection: ${refusal}`);
      return refusal;
    },
  });
  return (socket) => gate.check(socket);
}
