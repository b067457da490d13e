import assert from 'node:assert/strict';
import fs from 'node:fs';
import { TAR_BZ2, TAR_XZ, zip } from '../../unit/agent/tasks/fetcher/archives.js';
import { fetcherHarness, read } from '../../unit/agent/tasks/fetcher/harness.js';

const NOBODY = { uid: 65_534, gid: 65_534 };

describe('the fetcher of an agent that runs as root', () => {
  const h = fetcherHarness();
  beforeEach(() => fs.chmodSync(h.path(), 0o755));

  it("gives the sandbox and all that it fetches to the task's user", async () => {
    const uris = [
      { value: h.file('a', 'A'), output_file: 'sub/a' },
      { value: h.serve('/a.txz', TAR_XZ), cache: true },
      { value: h.serve('/a.tbz2', TAR_BZ2) },
      { value: h.serve('/b.zip', await zip({ name: 'b/c' })).replace('127.0.0.1', 'localhost') },
    ];
    const sandbox = await h.fetch(uris, { user: NOBODY });
    const names = ['.', ...fs.readdirSync(sandbox, { recursive: true, encoding: 'utf8' })];
    const owners = names
      .map((name) => fs.lstatSync(`${sandbox}/${name}`))
      .map(({ uid, gid }) => `${uid}:${gid}`);
    assert.deepEqual(owners, Array(9).fill('65534:65534'));
  });

  it("refuses a file that the task's user cannot read, even if root has cached it", async () => {
    const value = h.file('secret', 'S', 0o640);
    fs.symlinkSync(value, h.path('link'));
    assert.equal(read(await h.fetch([{ value, cache: true }]), 'secret'), 'S');
    const cacheFile = h.path('cache', fs.readdirSync(h.path('cache'))[0]!);
    for (const uri of [{ value }, { value, cache: true }, { value: h.path('link') }, { value: cacheFile }]) {
      await assert.rejects(h.fetch([uri], { user: NOBODY }), /permission denied/);
    }
  });

  it('caches a URL for each user apart', async () => {
    const uris = [{ value: h.serve('/a', 'A'), cache: true }];
    for (const user of [NOBODY, undefined, NOBODY, undefined]) await h.fetch(uris, { user });
    assert.equal(h.requests.length, 2);
  });
});
