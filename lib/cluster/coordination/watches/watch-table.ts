import type { AclEntry, StateEvent } from '../../../consensus/state/index.js';
import { WatchIndex } from './entries.js';
import { Feeds } from './feeds.js';
import { MODE, modeOf, type WatchEvent, type WatchKind } from './kinds.js';
import type { WatchNotification } from './notice.js';
import { UnreadEvents } from './unread.js';

type Change = Pick<
  Extract<StateEvent, { readonly kind: 'tree-changed' }>,
  'revision' | 'change' | 'path' | 'acl' | 'parentAcl'
>;

const EVENT_OF = { created: 'created', set: 'data-changed', deleted: 'deleted' } as const;

/**
 * The watches of this member's connections, by path. A connection is identified by its watcher number. Setting the same
 * watch twice changes nothing. The events and their order follow ZooKeeper's DataTree and WatchManager:
 * - A create fires "created" for data watches on the path.
 * - A set fires "data changed" for data watches on the path.
 * - A delete fires "deleted" for data and child watches on the path, once for each watcher.
 * - Persistent watches on the path, and recursive watches on the path or above it, get the same event.
 * - A create or delete then fires "children changed" for the parent's child and persistent watches, but not recursive
 *   ones.
 *
 * A standard (data or child) watch is removed once it has fired, and the other kinds stay. Events wait here until their
 * connection takes them.
 */
export class WatchTable {
  private readonly entries: WatchIndex = new WatchIndex();
  private readonly unread: UnreadEvents;
  private readonly persistent: Feeds;
  private readonly recursive: Feeds;
  private notices = 0;
  /** The number of events that connections have taken, by type. */
  readonly delivered = { created: 0, deleted: 0, changed: 0, children: 0 };

  /**
   * `wake` is called when a connection that had no queued events gets one. It runs in the middle of a change, and must
   * not touch the table.
   */
  constructor(wake: (watcher: number) => void) {
    this.unread = new UnreadEvents(wake);
    this.persistent = new Feeds(this.entries, MODE.persistent, this.unread);
    this.recursive = new Feeds(this.entries, MODE.recursive, this.unread);
  }

  /** The number of watches, counting one for each watcher, path and kind. */
  get size(): number {
    return this.entries.size;
  }

  get paths(): number {
    return this.entries.paths;
  }

  /** The number of connections that have at least one watch. */
  get watchers(): number {
    return this.entries.watchers;
  }

  /** The approximate heap size of all watches. */
  get bytes(): number {
    return this.entries.bytes;
  }

  bytesOf(watcher: number): number {
    return this.entries.bytesOf(watcher);
  }

  add(watcher: number, path: string, kind: WatchKind): void {
    if (!this.entries.add(watcher, path, modeOf(kind))) return;
    if (kind === 'persistent') this.persistent.join(watcher, path);
    if (kind === 'persistent-recursive') this.recursive.join(watcher, path);
  }

  has(watcher: number, path: string, kind: WatchKind | 'any'): boolean {
    return (this.entries.modes(watcher, path) & modeOf(kind)) !== 0;
  }

  /** Removes a watch, and returns false if there was none. Events that it has already fired stay queued. */
  remove(watcher: number, path: string, kind: WatchKind | 'any'): boolean {
    this.unread.settle(watcher);
    return this.entries.remove(watcher, path, modeOf(kind));
  }

  /** Removes the watches and queued events of a closed connection. */
  removeWatcher(watcher: number): void {
    this.unread.forget(watcher);
    this.entries.removeWatcher(watcher);
  }

  changed({ revision, change, path, acl, parentAcl }: Change): void {
    if (this.entries.paths === 0) return;
    const notice = this.notice(revision, EVENT_OF[change], path, acl);
    this.fireAt(notice, change === 'deleted' ? MODE.data | MODE.children : MODE.data);
    for (const above of this.entries.covering(path)) this.recursive.publish(above, notice);
    const parent = change === 'set' ? null : parentOf(path);
    if (parent !== null)
      this.fireAt(this.notice(revision, 'children-changed', parent, parentAcl ?? acl), MODE.children);
  }

  /** Removes and returns the watcher's queued events, in order. */
  take(watcher: number): WatchNotification[] {
    const notices = this.unread.take(watcher);
    const { delivered } = this;
    for (const { event } of notices) {
      if (event === 'data-changed') delivered.changed++;
      else if (event === 'children-changed') delivered.children++;
      else if (event === 'created') delivered.created++;
      else delivered.deleted++;
    }
    return notices;
  }

  /**
   * Returns the paths that a watcher watches, in no particular order. The table may change during the iteration, so a
   * path that is added or removed meanwhile may be missing or appear twice.
   */
  pathsOf(watcher: number): Iterable<string> {
    return this.entries.pathsOf(watcher);
  }

  forEachWatcher(visit: (watcher: number) => void): void {
    this.entries.forEachWatcher(visit);
  }

  /**
   * Returns every watched path with its watchers. As with `pathsOf`, a path that changes during the iteration may be
   * missing or appear twice.
   */
  byPath(): Iterable<[path: string, watchers: number[]]> {
    return this.entries.watchersByPath();
  }

  private notice(zxid: number, event: WatchEvent, path: string, acl: readonly AclEntry[]): WatchNotification {
    return { number: this.notices++, zxid, event, path, acl, encoded: null };
  }

  /**
   * Fires the persistent watches at the event's path, and fires and removes the standard watches of these `modes`
   * there.
   */
  private fireAt(notice: WatchNotification, modes: number): void {
    this.entries.trigger(notice.path, modes, modes, (watcher) => this.unread.enqueue(watcher, notice));
    this.persistent.publish(notice.path, notice);
  }
}

/** Returns the parent's path, or null for the root. */
function parentOf(path: string): string | null {
  if (path.length === 1) return null;
  const slash = path.lastIndexOf('/');
  return slash === 0 ? '/' : path.slice(0, slash);
}
