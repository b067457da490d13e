import fs from 'node:fs';
import path from 'node:path';
import { orElse } from '../../../base/primitives/index.js';
import { directoriesIn } from '../../common/names.js';
import type { LayerStorage } from './layer-storage.js';

const SAMPLE_MS = 500;
/** The fewest bytes per sample that count as progress. An idle skopeo writes a few bytes too, to wake its threads. */
const MIN_WRITE_BYTES = 16_384;
const SAMPLES_PER_SYNC = 20;

/** Watches one pull. skopeo prints its progress only on a terminal, so this looks at what skopeo writes. */
export class PullProgress {
  steps = 0;
  /** skopeo downloads into subdirectories of this directory. */
  readonly directory: string;
  private readonly stall: AbortController = new AbortController();
  private readonly limitMs: number;
  private copy: { readonly pid: number; readonly storage: LayerStorage } | undefined;
  private last = { downloaded: 0, written: 0, unpackSteps: 0 };
  private isUnpacking = false;
  private idleMs = 0;
  private samples = 0;

  constructor(directory: string, limitMs: number) {
    this.directory = directory;
    this.limitMs = limitMs;
  }

  /** Runs `work`, and aborts its signal if the pull makes no progress for `limitMs`. */
  async watch<T>(signal: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    this.idleMs = 0;
    const timer = setInterval(() => this.sample(), SAMPLE_MS);
    try {
      return await work(AbortSignal.any([signal, this.stall.signal]));
    } finally {
      clearInterval(timer);
    }
  }

  copying(pid: number, storage: LayerStorage): void {
    this.copy = { pid, storage };
    this.last = { downloaded: 0, written: 0, unpackSteps: storage.unpackSteps };
  }

  hasStalled(): boolean {
    return this.stall.signal.aborted;
  }

  describe(): string {
    if (this.steps === 0) return 'waiting for the registry';
    return `${(this.last.downloaded / 2 ** 20).toFixed(1)} MB downloaded${this.isUnpacking && this.last.downloaded > 0 ? ', unpacking' : ''}`;
  }

  private sample(): void {
    this.idleMs += SAMPLE_MS;
    if (this.copy !== undefined) this.measure(this.copy.pid, this.copy.storage);
    if (this.idleMs >= this.limitMs)
      this.stall.abort(
        new Error(`the pull made no progress for ${this.limitMs} ms (containers.pullTimeoutMs)`),
      );
  }

  private measure(pid: number, storage: LayerStorage): void {
    const { last } = this;
    const downloaded = Math.max(
      last.downloaded,
      orElse(0, () => downloadedBytes(this.directory)),
    );
    const written = orElse(0, () =>
      Number(/wchar: (\d+)/.exec(fs.readFileSync(`/proc/${pid}/io`, 'utf8'))![1]),
    );
    const isBusy = downloaded > last.downloaded || written - last.written >= MIN_WRITE_BYTES;
    this.isUnpacking = orElse(0, () => storage.index().incomplete.length) > 0;
    if (isBusy && this.isUnpacking) storage.unpackSteps++;
    if (isBusy || storage.unpackSteps > last.unpackSteps) {
      this.steps++;
      this.idleMs = 0;
    }
    this.last = { downloaded, written, unpackSteps: storage.unpackSteps };
    if (++this.samples % SAMPLES_PER_SYNC === 0) void storage.sync();
  }
}

function downloadedBytes(directory: string): number {
  return directoriesIn(directory)
    .flatMap((one) => fs.readdirSync(one).map((name) => fs.statSync(path.join(one, name)).size))
    .reduce((sum, bytes) => sum + bytes, 0);
}
