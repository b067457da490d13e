import { ANY_VERSION, TepuiError } from '../../base/primitives/index.js';
import {
  ADD_WATCH,
  CREATE_FLAGS,
  EVENT,
  OP,
  readAcls,
  readStat,
  ZK_ERROR,
  type CreateRequest,
  type JuteReader,
  type ZkRequest,
  type WireAcl,
  type WireStat,
} from '../../protocol/wire/zookeeper/index.js';
import { serverError } from './errors.js';
import { ZooKeeperSession, type ZkSessionOptions, type SessionPorts } from './session.js';

export type NodeKind =
  | { readonly kind: 'persistent' | 'ephemeral'; readonly sequential: boolean }
  | { readonly kind: 'container' }
  | { readonly kind: 'ttl'; readonly sequential: boolean; readonly ttlMs: number };

export interface NewNode {
  readonly path: string;
  /** The znode's data. ZooKeeper distinguishes null from empty data. */
  readonly data: Uint8Array | null;
  readonly acl: readonly WireAcl[];
  readonly kind: NodeKind;
}

export type ZooKeeperEvent = 'created' | 'deleted' | 'changed' | 'children';

export interface ZkClientListener {
  event(event: ZooKeeperEvent, path: string): void;
  /**
   * Called when the connection is lost, while the client looks for another server. Changes in the meantime may never be
   * reported. After `leftMs` the session may have expired, which the client cannot learn while it reaches no server.
   */
  interrupted(error: TepuiError, leftMs: number): void;
  /** Called when the session has reconnected, and its watches have been sent to the new server. */
  resumed(): void;
  /**
   * Called with SESSION_EXPIRED or AUTH_FAILED when the session is over. Treat its ephemeral znodes as gone. The client
   * delivers no further events.
   */
  ended(error: TepuiError): void;
}

export interface ZooKeeperOptions extends ZkSessionOptions {
  /** How long a request may take, in ms, including any switch to another server. */
  readonly timeoutMs: number;
}

const EVENTS: Readonly<Record<number, ZooKeeperEvent>> = {
  [EVENT.created]: 'created',
  [EVENT.deleted]: 'deleted',
  [EVENT.dataChanged]: 'changed',
  [EVENT.childrenChanged]: 'children',
};

const SILENT: ZkClientListener = {
  event: () => undefined,
  interrupted: () => undefined,
  resumed: () => undefined,
  ended: () => undefined,
};

/**
 * A client of the ZooKeeper protocol, which works with both ZooKeeper and Tepui. The first call opens the session, and
 * requests are sent in the order of the calls.
 *
 * A failed call rejects with a `TepuiError`. That is the server's refusal, or OUTCOME_UNKNOWN if a write was sent and
 * got no reply. If no server is available, it is UNREACHABLE, NO_LEADER or TLS, and nothing was done.
 */
export class ZooKeeper {
  private readonly session: ZooKeeperSession;
  private readonly timeoutMs: number;

  constructor(options: ZooKeeperOptions, ports: SessionPorts, listener: ZkClientListener = SILENT) {
    this.timeoutMs = options.timeoutMs;
    this.session = new ZooKeeperSession(options, ports, {
      event: (type, path) => {
        const event = EVENTS[type];
        if (event !== undefined) listener.event(event, path);
      },
      interrupted: (error, leftMs) => listener.interrupted(error, leftMs),
      resumed: () => listener.resumed(),
      ended: (error) => listener.ended(error),
    });
  }

  get(path: string): Promise<{ readonly data: Uint8Array | null; readonly stat: WireStat }> {
    return this.ask({ op: OP.getData, path, watch: false }, `get ${path}`, (r) => {
      const data = r.buffer();
      return { data: data === null ? null : Uint8Array.from(data), stat: readStat(r) };
    });
  }

  stat(path: string): Promise<WireStat> {
    return this.ask({ op: OP.exists, path, watch: false }, `stat ${path}`, readStat);
  }

  /** Returns the names of a znode's children, in no particular order. */
  children(path: string): Promise<{ readonly names: readonly string[]; readonly stat: WireStat }> {
    return this.ask({ op: OP.getChildren2, path, watch: false }, `ls ${path}`, (r) => {
      return { names: r.vector(4, () => r.requiredText('a name')), stat: readStat(r) };
    });
  }

  /** Creates a znode and returns its actual path, which for a sequential znode ends with a number. */
  create(node: NewNode): Promise<{ readonly path: string; readonly stat: WireStat }> {
    return this.ask(createRequest(node), `create ${node.path}`, (r) => {
      return { path: r.requiredText('a path'), stat: readStat(r) };
    });
  }

  set(path: string, data: Uint8Array | null, version: number = ANY_VERSION): Promise<WireStat> {
    return this.ask({ op: OP.setData, path, data, version }, `set ${path}`, readStat);
  }

  delete(path: string, version: number = ANY_VERSION): Promise<void> {
    return this.ask({ op: OP.delete, path, version }, `rm ${path}`, () => undefined);
  }

  getAcl(path: string): Promise<{ readonly acl: readonly WireAcl[]; readonly stat: WireStat }> {
    return this.ask({ op: OP.getAcl, path }, `getAcl ${path}`, (r) => {
      return { acl: readAcls(r), stat: readStat(r) };
    });
  }

  /** Replaces a znode's ACL. `version` is compared with the ACL's version, `aversion`. */
  setAcl(path: string, acl: readonly WireAcl[], version: number = ANY_VERSION): Promise<WireStat> {
    return this.ask({ op: OP.setAcl, path, acl, version }, `setAcl ${path}`, readStat);
  }

  /**
   * Waits until the server has applied all writes that were acknowledged before this call, so that the next read
   * reflects them.
   */
  sync(path: string): Promise<void> {
    return this.ask({ op: OP.sync, path }, `sync ${path}`, () => undefined);
  }

  /** Returns the identities as which the server has authenticated this client. */
  whoAmI(): Promise<readonly { readonly scheme: string; readonly id: string }[]> {
    return this.ask({ op: OP.whoAmI }, 'whoami', (r) =>
      r.vector(8, () => ({ scheme: r.requiredText('a scheme'), id: r.text() ?? '' })),
    );
  }

  /**
   * Adds a persistent watch on a znode and its list of children, or with `recursive` on all of its descendants too. The
   * watch lasts until the client is closed.
   */
  async watch(path: string, recursive: boolean): Promise<void> {
    const kind = recursive ? ADD_WATCH.persistentRecursive : ADD_WATCH.persistent;
    await this.ask({ op: OP.addWatch, path, kind }, `watch ${path}`, () => undefined);
    this.session.keepWatching(path, recursive);
  }

  /** Closes the session, which deletes its ephemeral znodes. */
  close(): Promise<void> {
    return new Promise((resolve) => this.session.close(resolve));
  }

  private ask<T>(request: ZkRequest, what: string, read: (body: JuteReader) => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.session.submit(request, what, this.timeoutMs, (error, err, body) => {
        if (error !== null || body === null) return reject(error!);
        if (err !== ZK_ERROR.ok) return reject(serverError(err, what));
        try {
          resolve(read(body));
        } catch (cause) {
          reject(new TepuiError('INTERNAL', `${what}: the answer cannot be read`, { cause }));
        }
      });
    });
  }
}

function createRequest({ path, data, acl, kind }: NewNode): CreateRequest {
  const node = { path, data, acl, ttlMs: -1 };
  switch (kind.kind) {
    case 'container':
      return { ...node, op: OP.createContainer, flags: CREATE_FLAGS.container };
    case 'ttl': {
      const flags = kind.sequential ? CREATE_FLAGS.ttlSequential : CREATE_FLAGS.ttl;
      return { ...node, op: OP.createTtl, flags, ttlMs: kind.ttlMs };
    }
    case 'ephemeral':
      return {
        ...node,
        op: OP.create2,
        flags: kind.sequential ? CREATE_FLAGS.ephemeralSequential : CREATE_FLAGS.ephemeral,
      };
    case 'persistent':
      return {
        ...node,
        op: OP.create2,
        flags: kind.sequential ? CREATE_FLAGS.persistentSequential : CREATE_FLAGS.persistent,
      };
  }
}
