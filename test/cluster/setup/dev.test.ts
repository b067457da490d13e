// Tags: slow
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '../../support/eventually.js';
import { suiteOffset } from '../../support/suite-offset.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';

const LIMIT_MS = 30_000;

describe('dev of one master, without a terminal', function () {
  this.timeout(120_000);
  const offset = suiteOffset(1);
  const otherOffset = suiteOffset(1);
  const directory = tempDirectory();
  const running: TepuiProcess[] = [];

  afterEach(async () => {
    for (const one of running.splice(0)) await one.end('SIGINT');
  });
  after(() => directory.remove());

  function dev(...more: string[]): TepuiProcess {
    const flags = ['--masters', '1', '--agents', '0', '--no-sample', ...more];
    return start('dev', '--dir', directory.path, '--port-offset', String(offset()), ...flags);
  }

  function start(...args: string[]): TepuiProcess {
    const process = new TepuiProcess(args);
    running.push(process);
    return process;
  }

  async function line(process: TepuiProcess, pattern: RegExp): Promise<RegExpExecArray> {
    return eventually(() => pattern.exec(process.stdout) ?? undefined, LIMIT_MS, `a line like ${pattern}`);
  }

  it('shows the master that somebody started again after its death, and leaves it running at the end', async () => {
    const process_ = dev();
    const [, pid] = await line(process_, /^master m1: leader \(pid (\d+)\)$/m);
    process.kill(Number(pid), 'SIGKILL');
    await line(process_, new RegExp(`^m1 \\(pid ${pid}\\) exited: SIGKILL$`, 'm'));
    await line(process_, /^master m1: down$/m);
    const again = start('master', '--config', path.join(directory.path, 'm1', 'config.yaml'));
    await line(process_, new RegExp(`^master m1: leader \\(pid ${again.pid}\\)$`, 'm'));
    await line(process_, /^leader m1, term \d+, after \d+\.\d s without one$/m);
    const { stdout, code } = await process_.end('SIGINT');
    assert.equal(code, 130);
    const last = `m1 (pid ${again.pid}) was not started by dev and keeps running\n`;
    assert.ok(stdout.endsWith(`stopping\n${last}`), stdout);
    assert.equal(again.hasEnded, false);
  });

  it('leaves alone the directory of a master that was started by hand, with and without --fresh', async () => {
    const first = dev();
    await line(first, /^leader m1/m);
    await first.end('SIGINT');
    const byHand = start('master', '--config', path.join(directory.path, 'm1', 'config.yaml'));
    const pid = path.join(directory.path, 'm1', 'pid');
    await eventually(() => readFileSync(pid, 'utf8') === `${byHand.pid}\n` || undefined, LIMIT_MS, 'its pid');
    const config = (): string => readFileSync(path.join(directory.path, 'm1', 'config.yaml'), 'utf8');
    const before = config();
    for (const flags of [[], ['--fresh']]) {
      // The master holds its ports too, and those are checked first.
      const { code, stderr } = await dev(...flags, '--port-offset', String(otherOffset())).whenEnded;
      assert.equal(code, 2);
      assert.match(stderr, new RegExp(`m1 is in use by process ${byHand.pid}: .*\\[FOLDER_IN_USE\\]`));
      assert.equal(config(), before);
    }
  });

  it('says why a process ended by itself, in the words of that process', async () => {
    const first = dev();
    await line(first, /^leader m1/m);
    await first.end('SIGINT');
    writeFileSync(path.join(directory.path, 'm1', 'identity.json'), '{"format":1000}');
    await line(dev(), /^m1 \(pid \d+\) exited: exit 2, .* \[NEWER_FORMAT\]$/m);
    assert.match(readFileSync(path.join(directory.path, 'm1', 'output.log'), 'utf8'), /NEWER_FORMAT/);
  });
});
