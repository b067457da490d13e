// Tags: ci
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { freePort } from '../../../chaos/cluster/ports.js';
import { processExists, readProcessFile } from '../../../lib/base/tools/index.js';
import { newHaproxy, type Haproxy } from '../../../lib/platform/discovery/balancer/index.js';
import { eventually } from '../../support/eventually.js';
import { haproxyProgram } from '../../support/haproxy-versions.js';
import { httpGet } from '../../support/http-get.js';
import { tempDirectory } from '../../support/temp-directory.js';

const NET_BIND_SERVICE = 1 << 10;
const NET_RAW = 1 << 13;

describe('an HAProxy that root starts', () => {
  const backend = createServer((request, response) =>
    request.url === '/hold' ? backend.emit('held', response) : response.end('web'),
  );
  let closed: ReturnType<typeof tempDirectory>;
  let haproxy: Haproxy;
  let port: number;
  let uid: number;

  before(() => once(backend.listen(0, '127.0.0.1'), 'listening'));
  after(() => backend.close().closeAllConnections());

  beforeEach(async function () {
    this.timeout(300_000);
    const program = haproxyProgram('2.6');
    uid = Number(execFileSync('id', ['-u', 'haproxy']));
    closed = tempDirectory();
    const include = path.join(closed.path, 'extra.cfg');
    fs.writeFileSync(include, 'backend included\n  mode http\n', { mode: 0o600 });
    haproxy = await newHaproxy({ program, includes: [include], onOutput: () => {} });
    port = await freePort();
  });

  afterEach(async () => {
    await haproxy.stop(0);
    fs.rmSync(haproxy.directory, { recursive: true });
    closed.remove();
  });

  function config(serverOptions = ''): string {
    const server = `127.0.0.1:${(backend.address() as AddressInfo).port}`;
    return `listen web\n  bind 127.0.0.1:${port}\n  server web ${server} ${serverOptions}\n`;
  }

  /** The uids and capabilities of the master and its current worker. */
  async function rights(): Promise<number[][]> {
    return [(await haproxy.findMaster())!.pid, (await haproxy.workers())[0]!].map((pid) => {
      const field = (name: string): string =>
        new RegExp(`^${name}:\\t(\\w+)`, 'm').exec(readProcessFile(pid, 'status'))![1]!;
      return [Number(field('Uid')), ...['CapPrm', 'CapBnd'].map((name) => Number.parseInt(field(name), 16))];
    });
  }

  const both = (capabilities: number): number[][] => [0, 1].map(() => [uid, capabilities, capabilities]);

  it('has its own user, who may only open low ports, also after a reload', async () => {
    for (const _ of ['start', 'reload']) {
      await haproxy.load(config());
      assert.equal(await httpGet(`http://127.0.0.1:${port}/`), 'web');
      assert.deepEqual(await rights(), both(NET_BIND_SERVICE));
    }
  });

  it("gains raw sockets for the first route that needs clients' addresses, and finishes its open requests", async () => {
    await haproxy.load(config());
    const first = (await haproxy.findMaster())!;
    const answer = httpGet(`http://127.0.0.1:${port}/hold`);
    const [held] = (await once(backend, 'held')) as [ServerResponse];
    await haproxy.load(config('source 0.0.0.0 usesrc clientip'), true);
    assert.deepEqual(await rights(), both(NET_BIND_SERVICE | NET_RAW));
    held.setHeader('connection', 'close').end('whole');
    assert.equal(await answer, 'whole');
    await eventually(() => !processExists(first.pid) || readProcessFile(first.pid, 'cmdline') === '', 60_000);
    assert.equal(await httpGet(`http://127.0.0.1:${port}/`), 'web');
  });

  it('starts from a directory that is closed to its user, as a sandbox is', async () => {
    const before = process.cwd();
    process.chdir(closed.path);
    await haproxy.load(config()).finally(() => process.chdir(before));
    assert.equal(await httpGet(`http://127.0.0.1:${port}/`), 'web');
  });

  it('does not get the token of `tepui lb`', async () => {
    process.env['TEPUI_TOKEN'] = 'secret';
    await haproxy.load(config()).finally(() => delete process.env['TEPUI_TOKEN']);
    const variables = readProcessFile((await haproxy.findMaster())!.pid, 'environ');
    assert.deepEqual([variables.includes('PATH='), variables.includes('TEPUI_TOKEN')], [true, false]);
  });

  it('cannot change its configuration, nor make root write through a link', async () => {
    await haproxy.load(config());
    const succeeds = (command: string): boolean =>
      spawnSync('sh', ['-c', command], {
        uid,
        gid: fs.statSync(haproxy.directory).gid,
        cwd: haproxy.directory,
      }).status === 0;
    const victim = path.join(closed.path, 'victim');
    const attempts = ['echo >> haproxy.cfg', 'rm -f haproxy.cfg', `ln -s ${victim} haproxy.cfg.new`];
    assert.deepEqual(attempts.map(succeeds), [false, false, true]);
    await haproxy.load(config());
    assert.equal(fs.existsSync(victim), false);
  });

  it('says which user cannot read a file that an included file names', async () => {
    fs.writeFileSync(path.join(closed.path, 'page'), 'HTTP/1.0 503 Down\r\n\r\n');
    fs.appendFileSync(path.join(closed.path, 'extra.cfg'), `  errorfile 503 ${closed.path}/page\n`);
    await assert.rejects(haproxy.load(config()), new RegExp(`page.*HAProxy runs as uid ${uid}`, 's'));
  });
});
