import { setTimeout as pause } from 'node:timers/promises';
import {
  nextBackoffMs,
  orElse,
  type Clock,
  type Logger,
  type TimerHandle,
  type Timers,
} from '../../../base/primitives/index.js';
import { STANDBY_IMAGES, parseContainerSpec, imageKey } from '../../../protocol/wire/index.js';
import type { Questions } from '../../common/questions.js';
import type { ContainerSettings } from '../../common/container-settings.js';
import { imageSourceOf, type ImageSource } from './source.js';
import type { ImageStore } from './store.js';

export interface PrefetcherOptions {
  readonly store: Pick<ImageStore, 'keep' | 'has' | 'hasSpace' | 'prefetch'>;
  readonly settings: ContainerSettings;
  readonly questions: Pick<Questions, 'ask'>;
  /**
   * Resolves with why this host should prefetch nothing now, such as low disk space, or with undefined. Never rejects.
   */
  readonly obstacle: () => Promise<string | undefined>;
  /** Called with the keys (`imageKey`) of all wanted images that are in the cache. */
  readonly onStored: (keys: string[]) => void;
  /** Called with the ids of the kept writable layers that the masters still want, or with undefined after a disconnect. */
  readonly onKeptFiles: (filesIds: readonly string[] | undefined) => void;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

const REVIEW_MS = 10_000;
const DISK_CHECK_MS = 500;
const ASK_AGAIN_MS = 2000;
const RETRY = { firstMs: REVIEW_MS, maxMs: 600_000 };
/** The delay before retrying a pull that filled the disk, since the retry would probably fill it again. */
const REST_MS = 3_600_000;

/** Pulls, one at a time, the images of the services that this agent would take over if their agent failed. */
export class ImagePrefetcher {
  private readonly options: PrefetcherOptions;
  /** The images to prefetch, by name, the most important first. */
  private wanted: ReadonlyMap<string, ImageSource> = new Map();
  private readonly retries: Map<string, { readonly dueMs: number; readonly delayMs: number }> = new Map();
  private pull: { readonly image: string; readonly abort: AbortController } | undefined;
  private stream: AbortController | undefined;
  private timer: TimerHandle | undefined;
  private lastObstacle: string | undefined;

  constructor(options: PrefetcherOptions) {
    this.options = options;
  }

  connected(): void {
    this.disconnected();
    this.stream = new AbortController();
    void this.follow(this.stream.signal);
  }

  disconnected(): void {
    this.stream?.abort();
    this.options.onKeptFiles(undefined);
  }

  close(): void {
    this.disconnected();
    this.want([], []);
  }

  private async follow(signal: AbortSignal): Promise<void> {
    // No list has this digest, so the master answers the first request at once, even with an empty list.
    let known = 'unknown';
    while (!signal.aborted) {
      try {
        const answer = await this.options.questions.ask({ kind: 'images', digest: known }, signal);
        signal.throwIfAborted();
        const { digest, images, roles, kept_files } = STANDBY_IMAGES.decode(
          answer.images ?? new Uint8Array(0),
        );
        if (images.length + this.wanted.size > 0) this.want(images, roles);
        this.options.onKeptFiles(kept_files);
        known = digest;
      } catch {
        await pause(ASK_AGAIN_MS, undefined, { ref: false });
      }
    }
  }

  private want(images: readonly string[], roles: readonly string[]): void {
    const { store, settings, clock } = this.options;
    this.wanted = new Map(images.flatMap((image, i) => sourceEntry(image, settings, roles[i])));
    store.keep([...this.wanted.values()]);
    for (const [image, { dueMs }] of this.retries)
      if (!this.wanted.has(image) && dueMs <= clock.monotonicMs()) this.retries.delete(image);
    if (this.pull !== undefined && !this.wanted.has(this.pull.image)) this.pull.abort.abort();
    void this.review();
  }

  private async review(): Promise<void> {
    const { store, clock, timers, onStored } = this.options;
    const images = [...this.wanted.keys()];
    const stored = new Set(images.filter((image) => store.has(this.wanted.get(image)!)));
    onStored([...stored].map(imageKey));
    this.timer?.cancel();
    if (images.length > 0) this.timer = timers.after(REVIEW_MS, () => void this.review());
    const image = images.find(
      (one) => !stored.has(one) && (this.retries.get(one)?.dueMs ?? -Infinity) <= clock.monotonicMs(),
    );
    if (image === undefined || this.pull !== undefined) return;
    const source = this.wanted.get(image)!;
    const { abort } = (this.pull = { image, abort: new AbortController() });
    const obstacle = await this.reportObstacle();
    if (obstacle === undefined) await this.fetch(image, source, abort);
    this.pull = undefined;
    if (obstacle === undefined) void this.review();
  }

  private async reportObstacle(): Promise<string | undefined> {
    const { store, obstacle, logger } = this.options;
    const why = store.hasSpace()
      ? await obstacle()
      : 'the images that this agent needs fill its image cache; raise containers.imageCacheMb';
    if (why !== undefined && why !== this.lastObstacle)
      logger.warn({ why }, 'this agent fetches no images for the services that it could take over');
    return (this.lastObstacle = why);
  }

  private async fetch(image: string, source: ImageSource, abort: AbortController): Promise<void> {
    const { store, obstacle, clock, timers, logger } = this.options;
    let delayMs = nextBackoffMs(RETRY, this.retries.get(image)?.delayMs);
    // Watch the disk during the pull, since an image's size is known only once it is unpacked.
    const checkDisk = async (): Promise<void> => {
      const why = await obstacle();
      if (abort.signal.aborted) return;
      if (why === undefined) return void (check = timers.after(DISK_CHECK_MS, () => void checkDisk()));
      delayMs = REST_MS;
      abort.abort(new Error(why));
    };
    let check = timers.after(DISK_CHECK_MS, () => void checkDisk());
    await store.prefetch(source, abort.signal).catch((error: Error) => {
      if (this.wanted.has(image))
        logger.warn({ image, error: error.message }, 'cannot fetch an image beforehand');
    });
    abort.abort();
    check.cancel();
    // Back off after a success too, so that an image that is evicted at once is not fetched in a loop.
    this.retries.set(image, { delayMs, dueMs: clock.monotonicMs() + delayMs });
  }
}

/** Returns the pair of an image's name and source, or no pair if the name is invalid, so that it blocks no other image. */
function sourceEntry(
  image: string,
  settings: ContainerSettings,
  role: string | undefined,
): [string, ImageSource][] {
  return orElse([], () => [
    [image, imageSourceOf(parseContainerSpec({ type: 'DOCKER', docker: { image } }), settings, role)],
  ]);
}
