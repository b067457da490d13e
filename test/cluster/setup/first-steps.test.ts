// Tags: slow, ci
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '../../support/eventually.js';
import { suiteOffset } from '../../support/suite-offset.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess, tepui } from '../../support/tepui-process.js';

function until(what: string, condition: () => boolean | Promise<boolean>): Promise<boolean> {
  return eventually(condition, 60_000, what);
}

describe("a newcomer's first steps", () => {
  const offset = suiteOffset(1);
  const directory = tempDirectory();
  const here = { cwd: directory.path, env: { XDG_STATE_HOME: path.join(directory.path, 'state') } };
  const started: TepuiProcess[] = [];
  let dev: TepuiProcess;
  let early: TepuiProcess;

  /** The standard output of a command that must succeed. */
  async function run(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await tepui(args, here);
    assert.equal(code, 0, stderr);
    return stdout;
  }

  before(async () => {
    early = new TepuiProcess(
      ['agent', '--id', 'early', '--data-dir', 'early', '--masters', `127.0.0.1:${5060 + offset()}`],
      here,
    );
    started.push(early);
    await until('the agent warns', () => early.stderr.includes('\n'));
    dev = new TepuiProcess(
      ['dev', '--json', '--masters', '1', '--agents', '0', '--port-offset', String(offset())],
      here,
    );
    started.push(dev);
    await until('the cluster serves', () => dev.stdout.includes('\n'));
  });

  after(async () => {
    await Promise.all(started.map((process) => process.end('SIGINT')));
    directory.remove();
  });

  it('an agent says that it reaches no master, and then that it does', async () => {
    assert.match(
      early.stderr,
      /^tepui: warning: cannot register with any master for \d+ s, still trying \(127\.0\.0\.1:\d+: /,
    );
    await until('the agent reports its registration', () =>
      early.stderr.includes('registered with 127.0.0.1'),
    );
  });

  it('commands find the dev cluster despite its port offset, and say so', async () => {
    const { code, stderr } = await tepui(['status'], here);
    assert.equal(code, 0, stderr);
    assert.match(stderr, /^tepui: using the dev cluster in .*\.tepui\/dev\n$/);
    assert.match(await run('zk', 'ls', '/'), /zookeeper/);
    assert.match(await run('run', '--name', 'hello', '--', 'true'), /hello-0/);
  });

  it('names work where ids do', async () => {
    const filters = ['--agent', 'early', '--framework', 'sample'];
    await until('the sample runs', async () =>
      (await tepui(['tasks', ...filters], here)).stdout.includes('long-0.0'),
    );
    assert.equal((await tepui(['tasks', '--agent', 'no such agent'], here)).code, 3);
    await run('tasks', 'kill', 'sample', 'long-0.0');
    const [, id] = /^(\S+) +sample /m.exec(await run('frameworks')) ?? [];
    await run('frameworks', 'remove', 'sample');
    assert.doesNotMatch(await run('frameworks'), new RegExp(`${id} +sample +connected`));
    await run('agents', 'remove', 'early');
    assert.equal((await tepui(['agents', 'remove', 'nobody'], here)).code, 3);
  });

  it('dev removes its record when it stops', async () => {
    await dev.end('SIGINT');
    assert.deepEqual(readdirSync(path.join(here.env.XDG_STATE_HOME, 'tepui', 'dev')), []);
  });
});
