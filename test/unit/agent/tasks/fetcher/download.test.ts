// Tags: slow
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import { authority, certificate } from '../../../../support/certificates.js';
import { fetcherHarness, modeOf, read } from './harness.js';

describe('the fetcher', () => {
  const h = fetcherHarness();

  it('copies paths and file URIs and downloads URLs, under their last name or output_file', async () => {
    const sandbox = await h.fetch([
      { value: h.file('a', 'A') },
      { value: `file://${h.file('b', 'B')}` },
      { value: `file://localhost${h.file('c', 'C')}` },
      { value: `file:${h.file('d', 'D')}` },
      { value: ` ${h.serve('/x/e?v=1', 'E')}` },
      { value: h.serve('/', 'F'), output_file: 'conf/deep/f' },
      { value: 'data:text/plain;base64,Rw==', output_file: 'g' },
    ]);
    const names = ['a', 'b', 'c', 'd', 'e?v=1', 'conf/deep/f', 'g'];
    assert.equal(names.map((name) => read(sandbox, name)).join(''), 'ABCDEFG');
  });

  it('makes a file executable on request and keeps a private file private', async () => {
    const sandbox = await h.fetch([
      { value: h.serve('/run.tgz', '#!/bin/sh\necho ran'), executable: true },
      { value: h.serve('/plain', '') },
      { value: h.file('secret', '', 0o600) },
      { value: h.file('cached-secret', '', 0o600), cache: true },
    ]);
    assert.equal(execFileSync(`${sandbox}/run.tgz`, { encoding: 'utf8' }), 'ran\n');
    assert.equal(modeOf(sandbox, 'plain') & 0o111, 0);
    assert.deepEqual([modeOf(sandbox, 'secret'), modeOf(sandbox, 'cached-secret')], [0o600, 0o600]);
  });

  for (const [uri, message] of [
    [{ value: 'app.jar' }, /"app.jar": a local file needs an absolute path/],
    [{ value: 'file://elsewhere/a' }, /needs an absolute path/],
    [{ value: 'hdfs://localhost/a' }, /the scheme hdfs is not supported/],
    [{ value: 'data:;base64,QQ==' }, /"data:… for no file": it needs an output_file/],
    [{ value: 'data:,text', output_file: 'a' }, /must have the form data:;base64,CONTENT/],
    [{ value: 'http://' }, /not a valid URL/],
    [{ value: '/tmp/' }, /does not end in a file name/],
    [{ value: '/a\0b' }, /NUL/],
    [{ value: '/a', output_file: 'x/../../b' }, /output_file "x\/..\/..\/b" must be a relative path/],
    [{ value: '/a', output_file: '/b' }, /must be a relative path/],
    [{ value: '/a', output_file: '' }, /not the name of a file/],
  ] as const) {
    it(`refuses ${JSON.stringify(uri)} before it fetches anything`, async () => {
      await assert.rejects(h.fetch([{ value: h.serve('/good', '') }, uri]), message);
      assert.deepEqual([h.requests, fs.readdirSync(h.path())], [[], []]);
    });
  }

  it('names the URI that failed and the cause, without its password or query', async () => {
    const value = h.url('/missing?token=secret').replace('//', '//me:secret@');
    await assert.rejects(h.fetch([{ value: h.file('a', '') }, { value }]), {
      message: `Cannot fetch "${h.url('/missing?…').replace('//', '//…@')}": the server answered 404 Not Found`,
    });
  });

  it('refuses a missing file, a directory and a named pipe', async () => {
    execFileSync('mkfifo', [h.path('pipe')]);
    await assert.rejects(h.fetch([{ value: h.path('none') }]), /no such file/);
    await assert.rejects(h.fetch([{ value: h.path() }]), /it is a directory/);
    await assert.rejects(h.fetch([{ value: h.path('pipe') }]), /not a regular file/);
  });

  it('follows redirects, and sends the credentials of a URL', async () => {
    h.serve('/new', (request, response) => response.end(request.headers.authorization));
    const old = h.serve('/old', (_, response) => response.writeHead(302, { location: 'new' }).end());
    const sandbox = await h.fetch([{ value: old.replace('//', '//me:pw@') }]);
    assert.equal(read(sandbox, 'old'), `Basic ${btoa('me:pw')}`);
  });

  it('follows at most 10 redirects, and none to a local file', async () => {
    const to = (route: string, location: string) => ({
      value: h.serve(route, (_, response) => response.writeHead(307, { location }).end()),
    });
    await assert.rejects(h.fetch([to('/loop', '/loop')]), /more than 10 times/);
    assert.equal(h.requests.length, 11);
    await assert.rejects(h.fetch([to('/local', `file://${h.file('a', '')}`)]), /from http: to file:/);
  });

  it('downloads over TLS only from a server whose certificate it trusts', async () => {
    const ca = authority('ca');
    const server = https.createServer(certificate('web', ['127.0.0.1'], ca, 'ca'), (_, response) =>
      response.end('safe'),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const uris = [{ value: `https://127.0.0.1:${(server.address() as AddressInfo).port}/a` }];
    const before = process.env['NODE_EXTRA_CA_CERTS'];
    try {
      await assert.rejects(h.fetch(uris), /certificate/);
      process.env['NODE_EXTRA_CA_CERTS'] = h.file('ca.pem', ca.cert);
      assert.equal(read(await h.fetch(uris), 'a'), 'safe');
    } finally {
      if (before === undefined) delete process.env['NODE_EXTRA_CA_CERTS'];
      else process.env['NODE_EXTRA_CA_CERTS'] = before;
      server.close();
    }
  });

  it('fails when the connection closes before the announced length', async () => {
    const value = h.serve('/short', (_, response) => {
      response.writeHead(200, { 'content-length': 100 }).write('abc', () => response.destroy());
    });
    await assert.rejects(h.fetch([{ value }]), /closed the connection before the end/);
  });

  it('stops at maxDownloadMb, whether or not the size is announced', async () => {
    h.restart({ maxDownloadMb: 1 });
    const large = Buffer.alloc(2 ** 20 + 1);
    for (const value of [h.file('large', large), h.serve('/open', (_, response) => response.write(large))]) {
      await assert.rejects(h.fetch([{ value }]), /larger than 1 MB \(fetcher.maxDownloadMb\)/);
    }
  });

  it('gives up on a silent server after stallTimeoutMs, before or within the body', async () => {
    h.restart({ stallTimeoutMs: 100 });
    for (const value of [h.hold('/a').value, h.serve('/b', (_, response) => response.write('x'))]) {
      await assert.rejects(h.fetch([{ value }]), /sent nothing for 100 ms \(fetcher.stallTimeoutMs\)/);
    }
  });

  it('gives up after timeoutMs', async () => {
    h.restart({ timeoutMs: 100 });
    await assert.rejects(h.fetch([h.hold('/a')]), /\/a": fetching took longer than 100 ms/);
  });

  it('stops a running and a waiting fetch when aborted, and then serves the next', async () => {
    h.restart({ concurrency: 1 });
    const [running, waiting] = [new AbortController(), new AbortController()];
    const held = h.hold('/held');
    const first = h.fetch([held], { signal: running.signal });
    const closed = once(await held.requested, 'close');
    const second = h.fetch([{ value: h.serve('/second', '') }], { signal: waiting.signal });
    const third = h.fetch([{ value: h.serve('/third', '3') }]);
    waiting.abort(new Error('second killed'));
    await assert.rejects(second, { message: 'second killed' });
    running.abort(new Error('first killed'));
    await assert.rejects(first, { message: 'first killed' });
    await closed;
    assert.equal(read(await third, 'third'), '3');
    assert.deepEqual(h.requests, ['/held', '/third']);
  });
});
