export interface FetcherLimits {
  /** The maximum size of one URI's content, and of one output of a scheduler's task. */
  readonly maxDownloadMb: number;
  /** The maximum total size that one task's archives unpack to. */
  readonly maxExtractedMb: number;
  /** The most files, directories and links in one task's archives. */
  readonly maxEntries: number;
  /** Time for all URIs of one task, including the wait for a free worker. */
  readonly timeoutMs: number;
  /** Time for which a server may send nothing. */
  readonly stallTimeoutMs: number;
  /** Size of the cache; 0 turns it off. */
  readonly cacheMb: number;
  /** The most worker processes that run at once. */
  readonly concurrency: number;
}

export const FETCHER_LIMITS: FetcherLimits = {
  maxDownloadMb: 8192,
  maxExtractedMb: 16_384,
  maxEntries: 500_000,
  timeoutMs: 1_800_000,
  stallTimeoutMs: 60_000,
  cacheMb: 2048,
  concurrency: 8,
};
