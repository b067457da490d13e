// Tags: slow, ci
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { gzipSync } from 'node:zlib';
import { tar } from './archives.js';
import { fetcherHarness, read } from './harness.js';

describe('the fetcher cache', () => {
  const h = fetcherHarness();
  const cached = (value: string) => [{ value, cache: true }];

  it('downloads once for concurrent and later tasks, and gives each a copy of its own', async () => {
    const value = h.serve('/a', 'A');
    const [first, second] = await Promise.all([h.fetch(cached(value)), h.fetch(cached(value))]);
    fs.writeFileSync(`${first}/a`, 'changed');
    assert.deepEqual([read(second, 'a'), read(await h.fetch(cached(value)), 'a')], ['A', 'A']);
    assert.deepEqual(h.requests, ['/a']);
  });

  it('is bypassed by a URI without `cache`, and by all when cacheMb is 0', async () => {
    const value = h.serve('/a', 'A');
    await h.fetch([...cached(value), { value }]);
    h.restart({ cacheMb: 0 });
    await h.fetch([...cached(value), ...cached(value)]);
    assert.equal(h.requests.length, 4);
  });

  it('unpacks an archive without copying it to the sandbox', async () => {
    const sandbox = await h.fetch(cached(h.serve('/a.tgz', gzipSync(tar({ name: 'inner' })))));
    assert.deepEqual(fs.readdirSync(sandbox), ['inner']);
  });

  it('evicts the least recently used file, and keeps none that is larger than itself', async () => {
    h.restart({ cacheMb: 1 });
    for (const name of 'abc') h.serve(`/${name}`, Buffer.alloc(400_000));
    h.serve('/L', Buffer.alloc(2_000_000));
    for (const names of ['aba', 'c', 'L', 'acb']) {
      await h.fetch(names.split('').flatMap((name) => cached(h.url(`/${name}`))));
    }
    assert.deepEqual(h.requests, ['/a', '/b', '/c', '/L', '/b']);
    assert.equal(fs.readdirSync(h.path('cache')).length, 2);
  });

  it('fails all that wait for a failed download, and tries again for the next task', async () => {
    const fetches = [h.fetch(cached(h.url('/a'))), h.fetch(cached(h.url('/a')))];
    await Promise.all(fetches.map((fetch) => assert.rejects(fetch, /\/a": the server answered 404/)));
    assert.deepEqual(fs.readdirSync(h.path('cache')), []);
    assert.equal(read(await h.fetch(cached(h.serve('/a', 'A'))), 'a'), 'A');
  });

  it('goes on with a download whose first task was killed while another waits', async () => {
    const { value, requested } = h.hold('/a');
    const kill = new AbortController();
    const first = h.fetch(cached(value), { signal: kill.signal });
    const second = h.fetch(cached(value));
    const response = await requested;
    kill.abort(new Error('killed'));
    await assert.rejects(first, /killed/);
    response.end('A');
    assert.equal(read(await second, 'a'), 'A');
  });

  it('stops a download that no task waits for', async () => {
    const { value, requested } = h.hold('/a');
    const kill = new AbortController();
    const fetch = h.fetch(cached(value), { signal: kill.signal });
    const closed = once(await requested, 'close');
    kill.abort(new Error('killed'));
    await assert.rejects(fetch, /killed/);
    await closed;
    assert.deepEqual(fs.readdirSync(h.path('cache')), []);
  });

  it('starts empty after a restart', async () => {
    await h.fetch(cached(h.serve('/a', 'old')));
    h.restart({});
    assert.equal(read(await h.fetch(cached(h.serve('/a', 'new'))), 'a'), 'new');
    assert.equal(fs.readdirSync(h.path('cache')).length, 1);
  });

  it('downloads again after its file was deleted', async () => {
    await h.fetch(cached(h.serve('/a', 'A')));
    fs.rmSync(h.path('cache'), { recursive: true });
    assert.equal(read(await h.fetch(cached(h.url('/a'))), 'a'), 'A');
  });
});
