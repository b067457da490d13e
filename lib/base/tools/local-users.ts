// Admits the connections of a loopback listener by their Unix users.
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { TepuiError } from '../primitives/index.js';
import { searchSockets, type AcceptedConnection, type LocalSocket } from './client-sockets.js';
import { runToolSync } from './run.js';

export interface LocalUserGateOptions {
  /** The users who are admitted besides root, this process's user, and the user who started it with sudo. */
  readonly uids: ReadonlySet<number>;
  /** Finds one client's socket without a search, if it can. */
  readonly findQuickly?: (connection: AcceptedConnection) => LocalSocket | undefined;
  /** Returns those of other users' sockets that are admitted too. */
  readonly alsoAdmitted?: ((sockets: readonly LocalSocket[]) => Promise<Set<LocalSocket>>) | undefined;
  /** Returns the reason to refuse a connection. `uid` is undefined if the client has closed its socket, or the search has failed. */
  readonly refusal: (uid: number | undefined, connection: AcceptedConnection) => string;
  readonly onSearchError?: (error: unknown) => void;
}

/** The reason for refusing a connection, or null if it is admitted. */
type Refusal = string | null;

interface Waiting {
  readonly connection: AcceptedConnection;
  readonly client: LocalSocket | undefined;
  readonly resolve: (refusal: Refusal) => void;
}

/** After a search, the gate rests for this many times as long, so that a flood of strangers takes a fifth of the time at most. */
const REST_FACTOR = 4;

/** Returns the uids of a list of names and uids, or null if it admits everybody. Throws CONFIG. */
export function resolveLocalUsers(users: readonly string[]): Set<number> | null {
  return users.includes('*') ? null : new Set(users.map(uidOf));
}

function uidOf(user: string): number {
  try {
    return Number(/^\d+$/.test(user) ? user : runToolSync('id', ['-u', '--', user]));
  } catch (cause) {
    const message = `localUsers: this host has no user ${JSON.stringify(user)}: give a name or a uid`;
    throw new TepuiError('CONFIG', message, { cause });
  }
}

/** Connections that `findQuickly` does not settle wait for a search of the host's sockets, which they share. */
export class LocalUserGate {
  private readonly options: LocalUserGateOptions;
  private readonly uids: ReadonlySet<number>;
  private readonly verdicts: WeakMap<Socket, Refusal | Promise<Refusal>> = new WeakMap();
  private readonly waiting: Waiting[] = [];
  private isSearching = false;

  constructor(options: LocalUserGateOptions) {
    this.options = options;
    const sudoer = Number(process.env['SUDO_UID'] ?? 0);
    this.uids = new Set([0, process.geteuid?.() ?? 0, sudoer, ...options.uids]);
  }

  /** Returns a promise only while it has to look the client up, and is cheap to call again for the same socket. */
  check(socket: Socket): Refusal | Promise<Refusal> {
    let verdict = this.verdicts.get(socket);
    if (verdict === undefined) this.verdicts.set(socket, (verdict = this.decide(socket)));
    return verdict;
  }

  private decide(socket: Socket): Refusal | Promise<Refusal> {
    const { localAddress = '', localPort = 0, remoteAddress = '', remotePort = 0 } = socket;
    const connection = { localAddress, localPort, remoteAddress, remotePort };
    const client = this.options.findQuickly?.(connection);
    if (client !== undefined && this.uids.has(client.uid)) return null;
    const verdict = new Promise<Refusal>((resolve) => this.waiting.push({ connection, client, resolve }));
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
        this.options.onSearchError?.(error);
        return batch.map(({ connection }) => this.options.refusal(undefined, connection));
      });
      batch.forEach(({ resolve }, i) => resolve(refusals[i] as Refusal));
      await delay(REST_FACTOR * (performance.now() - startedMs), undefined, { ref: false });
    }
    this.isSearching = false;
  }

  private async search(batch: readonly Waiting[]): Promise<Refusal[]> {
    const { alsoAdmitted, refusal } = this.options;
    const found = await searchSockets(batch.flatMap(({ client, connection }) => (client ? [] : connection)));
    const clients = batch.map(({ client, connection }) => client ?? found.get(connection));
    const others = clients.flatMap((client) => (client && !this.uids.has(client.uid) ? client : []));
    const admitted = (await alsoAdmitted?.(others)) ?? new Set();
    return clients.map((client, i) =>
      client !== undefined && (this.uids.has(client.uid) || admitted.has(client))
        ? null
        : refusal(client?.uid, batch[i]!.connection),
    );
  }
}
