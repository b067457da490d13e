import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { TepuiError, type Logger } from '../../../base/primitives/index.js';
import type { ConnectionCheck } from '../../../protocol/net/index.js';
import type { LocalSocket } from '../../common/platform/linux-sockets.js';
import type { AcceptedConnection } from '../../common/platform/types.js';
import { unixUser } from '../../common/platform/unix-user.js';
import { askKernel, searchSockets } from './client-sockets.js';
import { socketsOfTasks, type IsOwnAgent } from './task-processes.js';

export interface LocalUserOptions {
  /** The users of the configuration key `localUsers`. */
  readonly uids: ReadonlySet<number>;
  /** Selects the agents whose tasks are admitted, whatever their users. Absent: tasks get no such right. */
  readonly isOwnAgent?: IsOwnAgent;
  readonly logger: Pick<Logger, 'warn'>;
}

type Verdict = ReturnType<ConnectionCheck>;

interface Waiting {
  readonly connection: AcceptedConnection;
  readonly client: LocalSocket | undefined;
  readonly resolve: (refusal: string | null) => void;
}

/** After a search, the gate rests for this many times as long, so that a flood of strangers takes a fifth of the time at most. */
const REST_FACTOR = 4;
const LOG_EVERY_MS = 10_000;
const REMEDY = 'add the user to `localUsers` (`tepui dev --local-users`), or turn `auth` on';
const UNKNOWN_USER = `the user behind this connection cannot be determined, which a cluster without \`auth\` requires: set \`localUsers: ['*']\` (\`tepui dev --local-users '*'\`), or turn \`auth\` on`;

/** Returns the uids of the key `localUsers`, or null if it admits everybody. Throws CONFIG. */
export function resolveLocalUsers(users: readonly string[]): Set<number> | null {
  const uidOf = (user: string): number => {
    const uid = /^\d+$/.test(user) ? Number(user) : unixUser(user)?.uid;
    if (uid !== undefined) return uid;
    throw new TepuiError(
      'CONFIG',
      `localUsers: this host has no user ${JSON.stringify(user)}: give a name or a uid`,
    );
  };
  return users.includes('*') ? null : new Set(users.map(uidOf));
}

/**
 * Admits a loopback connection if the client's socket belongs to root, to this process's user, to the user who started
 * this process with sudo, to one of `localUsers`, or to a task of this cluster.
 *
 * On Linux, admitting one of those users takes one request to the kernel. All other connections wait for a search of
 * the host's sockets and processes, which they share, and which runs in slices.
 */
export class LocalUserGate {
  private readonly options: LocalUserOptions;
  private readonly uids: ReadonlySet<number>;
  private readonly verdicts: WeakMap<Socket, Verdict> = new WeakMap();
  private readonly waiting: Waiting[] = [];
  private isSearching = false;
  private loggedAtMs = -Infinity;

  constructor(options: LocalUserOptions) {
    this.options = options;
    const sudoer = Number(process.env['SUDO_UID'] ?? 0);
    this.uids = new Set([0, process.geteuid?.() ?? 0, sudoer, ...options.uids]);
  }

  readonly check: ConnectionCheck = (socket) => {
    let verdict = this.verdicts.get(socket);
    if (verdict === undefined) this.verdicts.set(socket, (verdict = this.decide(socket)));
    return verdict;
  };

  private decide(socket: Socket): Verdict {
    const { localAddress = '', localPort = 0, remoteAddress = '', remotePort = 0 } = socket;
    const connection = { localAddress, localPort, remoteAddress, remotePort };
    const client = askKernel(connection);
    if (client !== undefined && this.uids.has(client.uid)) return null;
    const verdict = new Promise<string | null>((resolve) =>
      this.waiting.push({ connection, client, resolve }),
    );
    void verdict.then((refusal) => this.verdicts.set(socket, refusal));
    if (!this.isSearching) void this.serveWaiting();
    return verdict;
  }

  private async serveWaiting(): Promise<void> {
    this.isSearching = true;
    while (this.waiting.length > 0) {
      const batch = this.waiting.splice(0);
      const startedMs = performance.now();
      const refusals = await this.search(batch).catch((error: unknown) => {
        this.warn({ error: String(error) }, UNKNOWN_USER);
        return batch.map(() => UNKNOWN_USER);
      });
      batch.forEach(({ resolve }, i) => resolve(refusals[i] as string | null));
      await delay(REST_FACTOR * (performance.now() - startedMs), undefined, { ref: false });
    }
    this.isSearching = false;
  }

  private async search(batch: readonly Waiting[]): Promise<(string | null)[]> {
    const { isOwnAgent } = this.options;
    const found = await searchSockets(batch.flatMap(({ client, connection }) => (client ? [] : connection)));
    const clients = batch.map(({ client, connection }) => client ?? found.get(connection));
    const others = clients.flatMap((client) => (client && !this.uids.has(client.uid) ? client : []));
    const ofTasks = isOwnAgent === undefined ? new Set() : await socketsOfTasks(others, isOwnAgent);
    return clients.map((client, i) => {
      // Not logged, since a probe that has closed its socket gets this refusal too.
      if (client === undefined) return UNKNOWN_USER;
      if (this.uids.has(client.uid) || ofTasks.has(client)) return null;
      const refusal = `this cluster has no \`auth\`, so it serves only root and the user who started it, not uid ${client.uid}: ${REMEDY}`;
      this.warn(
        { uid: client.uid, port: batch[i]!.connection.localPort },
        `refused a connection: ${refusal}`,
      );
      return refusal;
    });
  }

  private warn(fields: Record<string, unknown>, message: string): void {
    if (performance.now() - this.loggedAtMs < LOG_EVERY_MS) return;
    this.loggedAtMs = performance.now();
    this.options.logger.warn(fields, message);
  }
}
