// Creates the image store, and the parts that pull, prefetch and inspect images. The isolators are in image-isolators.ts.
import path from 'node:path';
import { probeDisk } from '../common/disk-probe.js';
import { DeclaredVolumes } from '../images/declared-volumes.js';
import { TagResolver } from '../images/tag-resolver.js';
import { EarlyPulls } from '../images/early-pulls.js';
import { KeptLayers } from '../images/kept-layers.js';
import { CONTAINER_SETTINGS } from '../common/container-settings.js';
import { RegistryLogins } from '../images/store/logins.js';
import { ImagePrefetcher } from '../images/store/prefetcher.js';
import { ImageStore, type PullListener } from '../images/store/store.js';
import { imageObstacle } from '../images/tools.js';
import type { WiringContext } from './context.js';

/** Prefetching stops when the free space is below this multiple of the `diskPressure` thresholds. */
const DISK_MARGIN = 4;

export interface ImageCache {
  readonly logins: RegistryLogins;
  readonly store: ImageStore;
  readonly prefetcher: ImagePrefetcher;
  readonly declaredVolumes: DeclaredVolumes;
  readonly tags: TagResolver;
  readonly earlyPulls: EarlyPulls;
  readonly keptLayers: KeptLayers;
}

export function makeImageCache({ options, directory, questions, later }: WiringContext): ImageCache {
  const { containers, diskPressure = {}, monitor, clock, timers, logger } = options;
  const onPull: PullListener = (id, report) => {
    const container = later
      .containers()
      .all()
      .find((one) => one.id === id);
    if (container !== undefined) later.table().pulling(container, report);
  };
  const settings = { ...CONTAINER_SETTINGS, ...containers };
  const logins = new RegistryLogins(questions);
  const store = new ImageStore(path.join(directory.meta, 'image-cache'), settings, logger, logins, onPull);
  const keptLayers = new KeptLayers(path.join(directory.meta, 'kept-layers'), timers, logger);
  const prefetcher = new ImagePrefetcher({
    store,
    settings,
    questions,
    obstacle: async () =>
      imageObstacle(settings) ?? (await probeDisk(directory.meta, diskPressure, DISK_MARGIN))?.message,
    onStored: (keys) => monitor?.setImages(keys),
    onKeptFiles: (ids) => keptLayers.want(ids),
    clock,
    timers,
    logger,
  });
  return {
    logins,
    store,
    prefetcher,
    declaredVolumes: new DeclaredVolumes(store, settings),
    tags: new TagResolver(store, settings),
    earlyPulls: new EarlyPulls(store, settings, timers),
    keptLayers,
  };
}
