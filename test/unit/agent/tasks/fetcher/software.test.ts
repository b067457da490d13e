import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync, readdirSync, truncateSync } from 'node:fs';
import { getPriority } from 'node:os';
import { mock } from 'node:test';
import { createFetcher } from '../../../../../lib/agent/tasks/fetcher/index.js';
import { softwareUri } from '../../../../../lib/protocol/wire/index.js';
import { quiet } from '../../../../support/quiet.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

describe('software from the masters', () => {
  let directory: ReturnType<typeof tempDirectory>;
  before(() => void (directory = tempDirectory()));
  after(() => directory.remove());

  afterEach(() => mock.timers.reset());

  it('reports the progress of a slow download, and nothing when it is cached', async () => {
    mock.timers.enable({ apis: ['setInterval'] });
    const uris = [{ value: softwareUri('app', createHash('sha256').update('intact').digest('hex')) }];
    const fetcher = createFetcher({
      cacheDir: `${directory.path}/slow-cache`,
      logger: quiet,
      readUpload: async (_, offset) => {
        mock.timers.tick(5000);
        return Buffer.from('intact'.slice(offset, offset + 4));
      },
    });
    const reports: (number | null)[] = [];
    const { signal } = new AbortController();
    for (const name of ['slow', 'quick'])
      await fetcher.fetch({
        uris,
        sandbox: `${directory.path}/${name}`,
        signal,
        onProgress: (bytes) => reports.push(bytes),
      });
    assert.deepEqual(reports, [0, 4, 6, null]);
  });

  it('is unpacked at a low priority, unlike other files', async function () {
    if (process.platform !== 'linux') this.skip();
    const software = { value: softwareUri('app', createHash('sha256').digest('hex')) };
    const readUpload = async (): Promise<Buffer> => Buffer.alloc(0);
    const fetcher = createFetcher({ cacheDir: `${directory.path}/nice-cache`, logger: quiet, readUpload });
    async function niceValueWith(...uris: readonly { value: string }[]): Promise<number> {
      const [sandbox, { signal }] = [`${directory.path}/nice-${uris.length}`, new AbortController()];
      await fetcher.fetch({ uris: [...uris, { value: '/proc/self/stat' }], sandbox, signal });
      return Number(
        readFileSync(`${sandbox}/stat`, 'utf8')
          .replace(/^.*\) /s, '')
          .split(' ')[16],
      );
    }
    assert.equal(await niceValueWith(), getPriority());
    assert.equal(await niceValueWith(software), Math.max(10, getPriority()));
  });

  it('is cached only if it has its checksum, also across a restart', async () => {
    const value = softwareUri('app', createHash('sha256').update('intact').digest('hex'));
    let served = '';
    const start = () =>
      createFetcher({
        cacheDir: `${directory.path}/cache`,
        logger: quiet,
        readUpload: async (_, offset) => Buffer.from(served.slice(offset, offset + 4)),
      });
    let fetcher = start();
    async function fetchWhileServing(text: string): Promise<string> {
      served = text;
      const sandbox = `${directory.path}/${text}`;
      await fetcher.fetch({ uris: [{ value }], sandbox, signal: new AbortController().signal });
      return readFileSync(`${sandbox}/app`, 'utf8');
    }
    await assert.rejects(fetchWhileServing('damaged'), /checksum is/);
    assert.equal(await fetchWhileServing('intact'), 'intact');
    assert.equal(await fetchWhileServing('later'), 'intact');
    fetcher = start();
    assert.equal(await fetchWhileServing('restarted'), 'intact');
    truncateSync(`${directory.path}/cache/${readdirSync(`${directory.path}/cache`)[0]}`, 2);
    fetcher = start();
    assert.equal(await fetchWhileServing('intact'), 'intact');
    assert.equal(fetcher.statistics!().cacheBytes, 6);
  });
});
