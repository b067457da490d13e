import type { Item } from './item.js';
import type { FetcherLimits } from './limits.js';

/** The Unix user that a worker process runs as. */

export interface User {
  readonly uid: number;
  readonly gid: number;
  readonly groups?: readonly number[];
}

/** The first descriptor of a worker's cache files. They are passed open, since the task's user cannot open the cache. */
export const FIRST_CACHE_FD = 4;

export interface FetchPlacement {
  readonly item: Item;
  /** The worker's descriptor of the cached copy, and the mode to give the file. Null if the worker must download the item. */
  readonly cached: { readonly fd: number; readonly mode: number } | null;
}

export type FetchWork =
  /** Writes the item's content to `FIRST_CACHE_FD`. */
  | { readonly kind: 'cache'; readonly item: Item }
  /** Puts the items into the working directory, in order. */
  | { readonly kind: 'sandbox'; readonly placements: readonly FetchPlacement[] };

export interface Job {
  readonly work: FetchWork;
  readonly user: User | null;
  readonly limits: FetcherLimits;
}

/** A job for a reusable worker, which copies a few cached inputs into a sandbox, in order. */
export interface CopyJob {
  readonly sandbox: string;
  readonly inputs: readonly { readonly item: Item; readonly path: string; readonly mode: number }[];
  readonly user: User | null;
}

export type FetchReport =
  | { readonly kind: 'started'; readonly label: string }
  /** The job succeeded. After a download to the cache, `mode` has the permissions for copies of the file. */
  | { readonly kind: 'done'; readonly mode?: number }
  | { readonly kind: 'failed'; readonly cause: string };
