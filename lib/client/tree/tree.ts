import { setMaxListeners } from 'node:events';
import { TepuiError } from '../../base/primitives/index.js';
import type { Given, api } from '../../protocol/wire/index.js';
import { closeSession } from '../connection/close-session.js';
import { checkAddresses, systemPorts, type ClientPorts } from '../connection/connection.js';
import { Deferred } from '../connection/deferred.js';
import { Endpoints } from '../connection/endpoints.js';
import { MasterRequests } from '../connection/requests.js';
import {
  ACL,
  ANY,
  DURATION,
  FLAG,
  FUNCTION,
  READ_OPTIONS,
  SIGNAL,
  VERSION,
  checkArgument,
  checkNoFurtherArguments,
  checkSpelling,
  checkOptions,
  checkPath,
  wholeNumber,
  type OptionRules,
} from './arguments.js';
import type { TreeContext } from './context.js';
import { NO_DATA, dataBytes, foundFromWire, statFromWire } from './data.js';
import { Feed, firstValue } from './feed.js';
import { LeaderSource } from './leader.js';
import { waitForLock } from './lock-wait.js';
import {
  CREATE_OPTIONS,
  encodeCreate,
  encodeOperations,
  encodeSetAcl,
  wireVersion,
  type WireOperation,
} from './operations.js';
import { Registrar } from './registration.js';
import { SessionOpener } from './session-opener.js';
import { ZnodeStream } from './stream.js';
import { SubtreeSource } from './subtree.js';
import type {
  CampaignOptions,
  CreateOptions,
  Created,
  ElectionGrant,
  Found,
  FoundAcl,
  Grant,
  Leader,
  LockOptions,
  ReadOptions,
  Registration,
  SemaphoreOptions,
  Stat,
  Subtree,
  Transacted,
  TransactionOperation,
  TreeOptions,
  WatchLeaderOptions,
  WatchUpdate,
  Written,
  ZnodeAcl,
  ZnodeData,
  ZnodeWatchOptions,
} from './types.js';
import { WatchSource } from './watch.js';
import type { Committed } from './writes.js';

const WAIT_OPTIONS: OptionRules = { signal: SIGNAL, timeoutMs: DURATION, onWaiting: FUNCTION };
const SEMAPHORE_OPTIONS: OptionRules = { ...WAIT_OPTIONS, value: ANY };
const LOCK_OPTIONS: OptionRules = { ...SEMAPHORE_OPTIONS, shared: FLAG };
const WATCH_OPTIONS: OptionRules = { signal: SIGNAL, onStale: FUNCTION, onCurrent: FUNCTION };

/** The fences of the trees that belong to schedulers' replicas. They are no part of the public class. */
const FENCES = new WeakMap<Tree, WireOperation>();

/** Makes each later write of the tree begin with this check, except for those of its locks and registrations. */
export function fenceWrites(tree: Tree, fence: WireOperation): void {
  FENCES.set(tree, fence);
}

/**
 * A gRPC client for the cluster's znodes, which are the same znodes that ZooKeeper clients see. It has transactions,
 * watches, locks and elections. It connects at the first call, and keeps the process alive until `close`.
 *
 * Writes are pipelined, and each takes effect at most once, in the order of the calls. The client resends an unanswered
 * write on its next connection, and the masters then return the stored first reply.
 *
 * A call rejects with a {@link TepuiError}. If its `certainty` is `not-done`, the call had no effect. If it is
 * `unknown`, the write may have taken effect, so read the znode before you repeat the write. ACLs know a client with
 * credentials as `sasl:PRINCIPAL`.
 */
export class Tree {
  private readonly context: TreeContext;
  private readonly stream: ZnodeStream;
  private readonly requests: MasterRequests;
  private readonly sessions: SessionOpener;
  private readonly closing: AbortController = new AbortController();
  private readonly closed: Deferred<void> = new Deferred();

  /**
   * Creates the client without connecting. Throws INVALID_ARGUMENT for a malformed address, token or option, and TLS if
   * the token would be sent unencrypted. `ports` is for tests.
   */
  constructor(options: TreeOptions, ports: ClientPorts = systemPorts(options)) {
    checkAddresses(options.addresses);
    const { sessionTimeoutMs, onSessionLost, callTimeoutMs } = options;
    checkOptions(
      'Tree',
      { sessionTimeoutMs, onSessionLost, callTimeoutMs, window: options.window },
      {
        callTimeoutMs: DURATION,
        window: wholeNumber(1),
        sessionTimeoutMs: wholeNumber(1),
        onSessionLost: FUNCTION,
      },
    );
    checkSpelling('Tree', options, [
      'sessionTimeoutMs',
      'callTimeoutMs',
      'onSessionLost',
      'window',
      'token',
      'tls',
    ]);
    const { world, dial } = ports;
    const endpoints = new Endpoints(options.addresses, dial, world);
    this.context = { endpoints, world, callTimeoutMs: callTimeoutMs ?? 30_000 };
    this.stream = new ZnodeStream(this.context, options.window ?? 256);
    this.requests = new MasterRequests(endpoints, world, this.context.callTimeoutMs, { sharesProbes: true });
    this.sessions = new SessionOpener(this.context, this.requests, this.stream.writes, options);
    // Each watch listens.
    setMaxListeners(0, this.closing.signal);
  }

  /**
   * Creates a znode, which by default is persistent and has no data. Rejects with NODE_EXISTS if the znode exists, and
   * with NO_NODE if its parent does not.
   */
  create(
    path: string,
    data: ZnodeData | undefined,
    options: CreateOptions & { readonly ephemeral: true },
  ): Promise<Created & { readonly signal: AbortSignal }>;
  create(path: string, data?: ZnodeData, options?: CreateOptions): Promise<Created>;
  create(path: string, data: ZnodeData = NO_DATA, options: CreateOptions = {}): Promise<Created> {
    return new Promise((resolve, reject) => {
      checkPath(path);
      const bytes = dataBytes(data);
      checkOptions('create', options, CREATE_OPTIONS);
      this.transact([encodeCreate(path, bytes, options)]).then(({ index, term, results: [result] }) => {
        resolve({ index, term, ...result!, stat: result!.stat! });
      }, reject);
    });
  }

  /**
   * Replaces a znode's data. With `version`, it rejects with BAD_VERSION unless the znode's `stat.version` equals
   * `version`. The default, -1, matches any version. Rejects with NO_NODE if the znode does not exist.
   */
  set(path: string, data: ZnodeData, version: number = -1): Promise<Written> {
    return new Promise((resolve, reject) => {
      checkPath(path);
      const bytes = dataBytes(data);
      checkArgument('the version', version, VERSION);
      this.write({ path, set: { data: bytes, version: wireVersion(version) } }, writtenOf, resolve, reject);
    });
  }

  /**
   * Replaces a znode's data. If the znode does not exist, it creates a persistent one, with its missing ancestors. Each
   * new znode gets its parent's ACL.
   */
  put(path: string, data: ZnodeData): Promise<Written>;
  put(path: string, data: ZnodeData, ...further: unknown[]): Promise<Written> {
    return new Promise((resolve, reject) => {
      checkPath(path);
      checkNoFurtherArguments('put', further);
      this.write({ path, put: { data: dataBytes(data) } }, writtenOf, resolve, reject);
    });
  }

  /**
   * Deletes a znode, and resolves with the revision of the deletion. `version` works as in `set`. Rejects with NO_NODE
   * if the znode does not exist, and with NOT_EMPTY if it has children.
   */
  delete(path: string, version: number = -1): Promise<{ readonly index: number }> {
    return new Promise((resolve, reject) => {
      checkPath(path);
      checkArgument('the version', version, VERSION);
      this.write(
        { path, delete: { version: wireVersion(version) } },
        ({ index }) => ({ index }),
        resolve,
        reject,
      );
    });
  }

  /**
   * Deletes a znode and all znodes below it, and resolves with a revision at which they were gone. A znode that does not
   * exist is no error. A large subtree takes several transactions, which later writes wait for. If it fails midway, it
   * rejects with OUTCOME_UNKNOWN.
   */
  deleteAll(path: string): Promise<{ readonly index: number }>;
  async deleteAll(path: string, ...further: unknown[]): Promise<{ readonly index: number }> {
    checkPath(path);
    checkNoFurtherArguments('deleteAll', further);
    return { index: (await this.stream.writes.deleteAll(path, FENCES.get(this))).index };
  }

  /**
   * Creates an ephemeral znode in the way of `put`, and creates it again whenever it is lost or deleted, until it
   * is released. If another client's ephemeral znode is in the way, as after a restart of the program, the call waits
   * for up to three timeouts of that client's session, or `callTimeoutMs` if that is longer. Then it rejects with NODE_EXISTS.
   */
  register(path: string, data?: ZnodeData): Promise<Registration>;
  async register(path: string, data: ZnodeData = NO_DATA, ...further: unknown[]): Promise<Registration> {
    checkPath(path);
    checkNoFurtherArguments('register', further);
    const { stream, sessions } = this;
    const read = () => this.readMetadata('exists', path, {});
    const watch = (signal: AbortSignal) => this.watch(path, { signal });
    const ports = { stream, sessions, closed: this.closing.signal, read, watch };
    return new Registrar(ports, path, dataBytes(data)).register();
  }

  /** Replaces a znode's ACL. `aversion` works like `version` in `set`, but is compared with `stat.aversion`. */
  async setAcl(path: string, acl: readonly ZnodeAcl[], aversion: number = -1): Promise<Written> {
    checkPath(path);
    checkArgument('the ACL', acl, ACL);
    checkArgument("the ACL's version", aversion, VERSION);
    const operations = [encodeSetAcl(path, acl, aversion)];
    return writtenOf(await this.stream.writes.transact(operations, null, { fence: FENCES.get(this) }));
  }

  /**
   * Applies the operations in order, and either all of them or none. A transaction has at most 1,000 operations and
   * 2 MiB. If an operation is refused, the error's `fields.operation` is its position, from 0.
   */
  async transaction(operations: readonly TransactionOperation[]): Promise<Transacted> {
    return this.transact(encodeOperations(operations));
  }

  /** Reads a znode's data and metadata. Rejects with NO_NODE if the znode does not exist. */
  get(path: string, options: ReadOptions = {}): Promise<Found> {
    return this.read('get', path, options);
  }

  /**
   * Reads a znode like `get`, and also the sorted names of its children. Rejects with TOO_LARGE if the znode has more
   * than 100,000 children, or their names exceed 4 MiB.
   */
  children(path: string, options: ReadOptions = {}): Promise<Found> {
    return this.read('children', path, options);
  }

  /** Resolves with a znode's metadata, or with null if the znode does not exist. */
  async exists(path: string, options: ReadOptions = {}): Promise<Stat | null> {
    const { znode } = await this.readMetadata('exists', path, options);
    return znode === undefined ? null : statFromWire(znode.stat!);
  }

  /** Reads a znode's ACL. Rejects with NO_NODE if the znode does not exist. */
  async getAcl(path: string, options: ReadOptions = {}): Promise<FoundAcl> {
    const { index, znode, acl } = await this.readMetadata('getAcl', path, options);
    if (znode === undefined) throw noNode(path);
    return { index, acl, stat: statFromWire(znode.stat!) };
  }

  /**
   * Reads a znode and all znodes below it at one revision, except those that the caller may not read. `znodes` is empty
   * if the znode does not exist. Rejects with TOO_LARGE above 250,000 znodes or 128 MiB.
   */
  async readSubtree(path: string, options: ReadOptions = {}): Promise<Subtree> {
    checkPath(path);
    checkOptions('readSubtree', options, READ_OPTIONS);
    return firstValue(
      new Feed(
        (sink) => new SubtreeSource(this.stream.subscriptions, sink, path, options),
        this.closing.signal,
      ),
    );
  }

  /**
   * Yields the state of a znode or subtree, and then every change in order. The znode need not exist. The watch starts
   * when the iteration does, and resumes at another master after any failure. If it cannot deliver every change, as for
   * a consumer that is far too slow, it yields the state again. `onStale` reports an outage.
   *
   * Leaving the loop, aborting `signal` or closing the `Tree` ends the iteration. It throws if the masters refuse the
   * watch, or if none starts it within `callTimeoutMs`.
   */
  watch(path: string, options: ZnodeWatchOptions = {}): AsyncIterableIterator<WatchUpdate, undefined> {
    checkPath(path);
    checkOptions('watch', options, { recursive: FLAG, afterIndex: wholeNumber(0), ...WATCH_OPTIONS });
    return new Feed(
      (sink) => new WatchSource(this.stream.subscriptions, sink, path, options),
      this.closing.signal,
      options.signal,
    );
  }

  /**
   * Waits for the lock at `path`, which needs no setup. Contenders get the lock in the order of their arrival, also
   * those of Curator's InterProcessMutex or kazoo's Lock. The lock is not reentrant: a second call waits for the first
   * one's release.
   *
   * The wait outlasts any outage: if the znode session is lost, the call joins the queue again, at its end. Rejects with
   * LOCK_TIMEOUT or the signal's reason if a limit in `options` ends the wait, with LOCK_LOST if another client deletes
   * the contender, and with UNREACHABLE if no master has ever answered. A call that rejects leaves the queue.
   */
  async lock(path: string, options: LockOptions = {}): Promise<Grant> {
    checkPath(path);
    checkOptions('lock', options, LOCK_OPTIONS);
    const value = dataBytes(options.value ?? NO_DATA, 'the value');
    const contend =
      options.shared === true ? { path, contend_shared: { value } } : { path, contend: { value } };
    return (await waitForLock(this.stream, this.sessions, { contend, limits: options })).grant;
  }

  /**
   * Works like `lock`, but up to `limit` contenders are granted together. Rejects with INVALID_ARGUMENT while the
   * semaphore has contenders with another limit.
   */
  async semaphore(path: string, limit: number, options: SemaphoreOptions = {}): Promise<Grant> {
    checkPath(path);
    checkArgument('the limit', limit, wholeNumber(1));
    checkOptions('semaphore', options, SEMAPHORE_OPTIONS);
    const contend = {
      path,
      contend_semaphore: { value: dataBytes(options.value ?? NO_DATA, 'the value'), limit },
    };
    return (await waitForLock(this.stream, this.sessions, { contend, limits: options })).grant;
  }

  /**
   * Waits until this client leads the election at `path`. It works like `lock`, and shares an election with Curator's
   * LeaderLatch. `value` is what `leader` shows to others, such as this process's address.
   */
  async campaign(path: string, value: ZnodeData, options: CampaignOptions = {}): Promise<ElectionGrant> {
    checkPath(path);
    const contend = { path, contend: { value: dataBytes(value, 'the value'), election: true } };
    checkOptions('campaign', options, WAIT_OPTIONS);
    const { grant, session } = await waitForLock(this.stream, this.sessions, { contend, limits: options });
    const setValue = async (next: ZnodeData): Promise<void> => {
      const data = dataBytes(next, 'the value');
      session.endIfOverdue();
      await this.stream.writes.transact(
        encodeOperations([grant.fence, { op: 'set', path: grant.path, data }]),
        session,
      );
    };
    return { ...grant, setValue };
  }

  /** Resolves with the contender that leads the election or has the lock at `path`, or with null if there is none. */
  async leader(path: string): Promise<Leader | null> {
    checkPath(path);
    const { subscriptions } = this.stream;
    return firstValue(
      new Feed((sink) => new LeaderSource(subscriptions, sink, path, {}), this.closing.signal),
    );
  }

  /**
   * Yields what `leader` returns: at once, and then whenever the leader or its value changes. A slow consumer gets only
   * the latest leader. The iteration starts, resumes and ends like that of `watch`.
   */
  watchLeader(
    path: string,
    options: WatchLeaderOptions = {},
  ): AsyncIterableIterator<Leader | null, undefined> {
    checkPath(path);
    checkOptions('watchLeader', options, WATCH_OPTIONS);
    return new Feed(
      (sink) => new LeaderSource(this.stream.subscriptions, sink, path, options),
      this.closing.signal,
      options.signal,
    );
  }

  /**
   * Ends the watches, releases the locks, deletes the ephemeral znodes, and closes all connections. If no master
   * answers within 2 s, the locks and ephemeral znodes last until `sessionTimeoutMs` has passed. Unanswered calls reject
   * with SHUTTING_DOWN, or with OUTCOME_UNKNOWN if they are writes that may have taken effect.
   */
  close(): Promise<void> {
    if (!this.closing.signal.aborted) void this.closeAll().then(this.closed.resolve);
    return this.closed.promise;
  }

  private async closeAll(): Promise<void> {
    this.closing.abort();
    this.requests.close();
    const session = this.stream.close();
    await this.sessions.close();
    await closeSession(this.context.endpoints, session);
  }

  private async transact(operations: readonly WireOperation[]): Promise<Transacted> {
    const isEphemeral = operations.map(({ create }) => create?.ephemeral === true);
    const owner = isEphemeral.includes(true) ? this.sessions.current() : null;
    if (operations.some(({ create }) => create?.ephemeral === true && create.sequential !== true))
      owner!.hasNamedZnodes = true;
    const { index, term, results } = await this.stream.writes.transact(operations, owner, {
      fence: FENCES.get(this),
    });
    return {
      index,
      term,
      results: results.map(({ path, stat }, position) => {
        const result = { path, stat: stat === undefined ? null : statFromWire(stat) };
        return isEphemeral[position] === true ? { ...result, signal: owner!.signal } : result;
      }),
    };
  }

  private write<Result>(
    operation: WireOperation,
    resultOf: (committed: Committed) => Result,
    resolve: (result: Result) => void,
    reject: (error: Error) => void,
  ): void {
    const call = {
      operations: [operation],
      owner: null,
      persists: false,
      isLock: false,
      fence: FENCES.get(this),
    };
    this.stream.writes.submit(call, (error, answer) =>
      error === null ? resolve(resultOf(answer!.committed)) : reject(error),
    );
  }

  private read(method: 'get' | 'children', path: string, options: ReadOptions): Promise<Found> {
    return new Promise((resolve, reject) => {
      checkPath(path);
      checkOptions(method, options, READ_OPTIONS);
      const request = {
        path,
        consistency: options.consistency,
        children: method === 'children' || undefined,
      };
      this.stream.reads.read(request, (error, reply) => {
        if (reply?.znode === undefined) reject(error ?? noNode(path));
        else resolve(foundFromWire(reply.znode, reply));
      });
    });
  }

  private readMetadata(
    method: 'exists' | 'getAcl',
    path: string,
    options: ReadOptions,
  ): Promise<api.ReadZnodeReply> {
    return new Promise((resolve, reject) => {
      checkPath(path);
      checkOptions(method, options, READ_OPTIONS);
      const { consistency } = options;
      const request: Given<api.ReadZnodeRequest> = {
        path,
        consistency,
        without_data: true,
        acl: method === 'getAcl',
      };
      this.stream.reads.read(request, (error, reply) => (error === null ? resolve(reply!) : reject(error)));
    });
  }
}

/** Returns the result of a transaction that has a single write. */
function writtenOf({ index, term, results }: Committed): Written {
  return { index, term, stat: statFromWire(results[0]!.stat!) };
}

function noNode(path: string): TepuiError {
  return new TepuiError('NO_NODE', `${path} does not exist`);
}
