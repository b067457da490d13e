import { createBridge } from '../../../../chaos/hosts/host.js';
import { Site } from '../../../../chaos/hosts/site.js';
import { findings } from '../../../unit/platform/observe/support.js';
import { eventually } from '../../../support/eventually.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { serveStoreImages } from './images.js';

/** A command that prints `line 1`, `line 2` and so on, and counts the lines in the file `count`. */
export const COUNTER = 'i=0; while :; do i=$((i+1)); echo line $i; echo >> count; sleep 0.5; done';

export function until<T>(what: string, condition: () => Promise<T | false | undefined>): Promise<T> {
  return eventually(condition, 180_000, what, 2000);
}

/** Hosts of `tepui init` and `tepui join`, whose docker.io has the stores' images. */
export class HistorySite extends Site {
  /** Returns the doctor's findings about history, each as `CODE SUBJECT`. */
  async historyFindings(): Promise<string[]> {
    const all = await findings(this.operator);
    return all.flatMap(({ code, subject }) =>
      code.startsWith('history-') ? `${code} ${subject}`.trim() : [],
    );
  }

  /** Returns the lines of a `COUNTER` service, as `tepui logs` finds them. */
  async countedLines(service: string): Promise<string[]> {
    return (await this.tepui('logs', service, '--since', '1h', '--grep', 'line')).match(/line \d+\n/g) ?? [];
  }
}

export function useHistorySite(size: number): HistorySite {
  const site = new HistorySite(tempDirectory().path, new AbortController().signal, { size });
  let hasFailed = true;
  before(async () => {
    createBridge();
    await serveStoreImages(process.env['IMAGES']!, site.dir);
    await site.start();
  });
  afterEach(function () {
    hasFailed = this.currentTest?.state === 'failed';
  });
  after(() => site.close(hasFailed));
  return site;
}
