import fs from 'node:fs';
import { repeat, type TimerHandle, type Timers } from '../../../../base/primitives/index.js';
import { Semaphore } from '../../../../base/tools/index.js';
import type { Given, api } from '../../../../protocol/wire/index.js';
import { removeTree } from '../../../common/confined/index.js';
import { Archiver, type ArchiverParts } from './archiver.js';

/** How often spools are polled, and how many uploads run at once. Each restic process needs about 100 MB. */
const LIMITS = { lookMs: 1_000, uploads: 4 } as const;

/** Runs an `Archiver` for each volume whose database log the leader wants archived. They need no master to go on. */
export class Archivers {
  private readonly parts: ArchiverParts & { readonly timers: Timers };
  private readonly archivers: Map<string, Archiver> = new Map();
  private readonly uploads: Semaphore = new Semaphore(LIMITS.uploads);
  private timer: TimerHandle | undefined;

  constructor(parts: ArchiverParts & { readonly timers: Timers }) {
    this.parts = parts;
  }

  /** Deletes the previous agent process's copies of log files. Each is in the repository, or still in its volume. */
  recover(): void {
    const { batchesDir, logger } = this.parts;
    for (const name of fs.existsSync(batchesDir) ? fs.readdirSync(batchesDir) : [])
      removeTree(`${batchesDir}/${name}`).catch((error: unknown) =>
        logger.warn({ error: String(error) }, "cannot delete an archive's batch"),
      );
  }

  async serve({ sources, only_report: onlyReport }: api.ArchiveCall): Promise<Given<api.ArchiveReport>[]> {
    if (!onlyReport) this.assign(sources);
    const reports = await Promise.allSettled([...this.archivers.values()].map((one) => one.report()));
    return reports.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  }

  close(): void {
    this.timer?.cancel();
    for (const one of this.archivers.values()) void one.stop();
  }

  private assign(sources: readonly api.ArchiveCallSource[]): void {
    const keys = sources.map((source) => JSON.stringify({ ...source, pause_ms: 0 }));
    for (const [key, archiver] of this.archivers) {
      if (keys.includes(key)) continue;
      this.archivers.delete(key);
      void archiver.stop();
      this.tolerating(() => archiver.spool.announce(false));
    }
    for (const [i, source] of sources.entries()) {
      const archiver = this.archivers.get(keys[i]!) ?? new Archiver(this.parts, source);
      this.tolerating(() => archiver.spool.announce(source.repository !== undefined));
      archiver.pause(source.pause_ms);
      if (source.repository !== undefined) this.archivers.set(keys[i]!, archiver);
    }
    if (this.archivers.size > 0) this.timer ??= repeat(this.parts.timers, LIMITS.lookMs, () => this.look());
    else {
      this.timer?.cancel();
      this.timer = undefined;
    }
  }

  private look(): void {
    for (const one of this.archivers.values()) one.look((upload) => this.uploads.run(upload));
  }

  /** Runs an action on a spool and only logs its failure, so that one volume's fault does not stop the others. */
  private tolerating<T>(action: () => T): T | undefined {
    try {
      return action();
    } catch (error) {
      this.parts.logger.debug({ error: String(error) }, 'cannot use a spool');
      return undefined;
    }
  }
}
