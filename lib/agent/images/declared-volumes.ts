import path from 'node:path';
import { parseContainerSpec, type api } from '../../protocol/wire/index.js';
import type { ContainerSettings } from '../common/container-settings.js';
import { PolledLookups } from './polled-lookups.js';
import { imageSourceOf } from './store/source.js';
import type { ImageStore } from './store/store.js';
import { imageObstacle } from './tools.js';

type Answer = Partial<api.ImageVolumes>;

const LIMITS = { paths: 32, characters: 1000, startSeconds: 86_400 } as const;

/** Looks up an image's VOLUME paths and its health check's start period. A lookup can outlast the call that began it. */
export class DeclaredVolumes {
  private readonly store: ImageStore;
  private readonly settings: ContainerSettings;
  private readonly lookups = new PolledLookups<Answer>((failure) => ({ done: true, failure }));

  constructor(store: ImageStore, settings: ContainerSettings) {
    this.store = store;
    this.settings = settings;
  }

  /** Starts or joins the lookup of the image. If the signal aborts first, the answer is not `done`. */
  async list(image: string, role: string | undefined, signal: AbortSignal): Promise<Answer> {
    const key = `${image} ${role ?? ''}`;
    return (await this.lookups.poll(key, signal, (late) => this.lookUp(image, role, late))) ?? {};
  }

  private async lookUp(image: string, role: string | undefined, late: AbortSignal): Promise<Answer> {
    const obstacle = imageObstacle(this.settings);
    if (obstacle !== undefined) return { done: true, failure: obstacle };
    try {
      const source = imageSourceOf(
        parseContainerSpec({ type: 'DOCKER', docker: { image } }),
        this.settings,
        role,
      );
      const { volumes = [], healthcheck } = await this.store.describe(source, late);
      const paths = [...new Set(volumes.map((one) => path.posix.resolve('/', one)))];
      const usable = paths.filter((one) => one !== '/' && one.length <= LIMITS.characters);
      const startSeconds = Math.ceil(Math.max(0, healthcheck?.StartPeriod ?? 0) / 1e9);
      return {
        done: true,
        paths: usable.slice(0, LIMITS.paths),
        start_period_seconds: Math.min(startSeconds, LIMITS.startSeconds),
      };
    } catch (error) {
      return { done: true, failure: (error as Error).message };
    }
  }
}
