// Tags: slow
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { suiteOffset } from '../../support/suite-offset.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess, type Ending } from '../../support/tepui-process.js';

describe('dev that cannot start its cluster', function () {
  this.timeout(60_000);
  const offset = suiteOffset(1);
  let directory: ReturnType<typeof tempDirectory>;
  let running: TepuiProcess | undefined;
  const within = (...names: string[]): string => path.join(directory.path, ...names);

  beforeEach(() => {
    directory = tempDirectory();
  });
  afterEach(async () => {
    await running?.end('SIGKILL');
    directory.remove();
  });

  async function dev(...flags: string[]): Promise<Ending> {
    const place = ['--dir', directory.path, '--port-offset', String(offset())];
    running = new TepuiProcess(['dev', '--masters', '1', '--agents', '0', ...place, ...flags]);
    return running.whenEnded;
  }

  it('ends those that it has started when another one cannot be, and says which', async () => {
    mkdirSync(within('sample', 'output.log'), { recursive: true });
    const { code, stderr } = await dev();
    assert.match(stderr, /^tepui: sample-1 could not be started: .*output\.log.* \[STORAGE/);
    assert.equal(code, 6);
    assert.equal(existsSync(within('dev.lock')), false);
  });

  it('fails with --json when a process ends before the announcement, and says which and why', async () => {
    mkdirSync(within('m1'));
    writeFileSync(within('m1', 'identity.json'), '{"format":1000}');
    const { code, stdout, stderr } = await dev('--json', '--no-sample');
    assert.match(stderr, /^tepui dev: m1 \(pid \d+\) exited: exit 2, .* \[NEWER_FORMAT\]$/m);
    assert.match(stderr, /^tepui dev: the cluster cannot serve without m1: see .*output\.log$/m);
    assert.deepEqual([code, stdout], [1, '']);
  });

  it('fails so with --respawn too, at the fifth end of one process', async () => {
    mkdirSync(within('m1'));
    writeFileSync(within('m1', 'identity.json'), '{"format":1000}');
    const { code, stdout, stderr } = await dev('--json', '--no-sample', '--respawn');
    assert.equal(stderr.match(/ exited: exit 2, /g)?.length, 5);
    assert.match(stderr, /^tepui dev: the cluster cannot serve without m1: /m);
    assert.deepEqual([code, stdout], [1, '']);
  });
});
