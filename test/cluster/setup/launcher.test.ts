// Tags: slow
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseInheritance, signalNames } from '../../../lib/interfaces/cli/lock/inheritance.js';
import { TEPUI } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { suiteOffset } from '../../support/suite-offset.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';

const LIMIT_MS = 60_000;
const TELLS = `
  const { pid, argv, env } = process;
  console.error(JSON.stringify({ pid, args: argv.slice(2), arenas: env.MALLOC_ARENA_MAX ?? null, options: env.NODE_OPTIONS, inheritance: env.TEPUI_LOCK_INHERITANCE }));
`;

interface Told {
  readonly pid: number;
  readonly args: readonly string[];
  readonly arenas: string | null;
  readonly options: string;
  readonly inheritance?: string;
}

function told(output: string): Told {
  return JSON.parse(/^\{"pid".*/m.exec(output)![0]) as Told;
}

describe('bin/tepui', () => {
  const offset = suiteOffset(1, 1);
  let directory: ReturnType<typeof tempDirectory>;
  let env: Record<string, string>;
  const before = process.env['MALLOC_ARENA_MAX'];
  const within = (...parts: string[]): string => path.join(directory.path, ...parts);

  /** Through a link, as npm installs it. */
  function run(args: readonly string[], more: Record<string, string> = {}) {
    const options = { env: { ...process.env, ...env, ...more }, timeout: LIMIT_MS };
    const { pid, status, stderr } = spawnSync(within('a link'), args, options);
    return { pid, status, node: told(stderr.toString()) };
  }

  beforeEach(() => {
    delete process.env['MALLOC_ARENA_MAX'];
    directory = tempDirectory();
    writeFileSync(within('tells.cjs'), TELLS);
    symlinkSync(TEPUI, within('a link'));
    env = { NODE_OPTIONS: `--require "${within('tells.cjs')}"` };
  });
  afterEach(() => {
    if (before !== undefined) process.env['MALLOC_ARENA_MAX'] = before;
    directory.remove();
  });

  it('becomes Node: a supervisor has its pid and its exit code, and the arguments arrive as they were', () => {
    const args = ['no such', '', '*', '$HOME', '--env-file', 'missing'];
    const { pid, status, node } = run(args);
    assert.deepEqual({ pid: node.pid, args: node.args, status }, { pid, args, status: 2 });
  });

  for (const shell of ['sh', 'bash --posix'])
    it(`records the signals, limit and variables that \`tepui lock\` inherits, through a link and under ${shell}`, function () {
      if (process.platform !== 'linux') this.skip();
      const line = `ulimit -Sn 300; exec env --ignore-signal=HUP --block-signal=USR2 a.b=1 ${shell} "$0" lock --help`;
      const options = { env: { ...process.env, ...env }, timeout: LIMIT_MS };
      const { stderr } = spawnSync('bash', ['-c', line, within('a link')], options);
      const { ignoredSignals, blockedSignals, openFiles, environ } = parseInheritance(
        told(stderr.toString()).inheritance,
      );
      assert.deepEqual(
        [signalNames(ignoredSignals), signalNames(blockedSignals), openFiles],
        [['SIGHUP'], ['SIGUSR2'], 300n],
      );
      assert.ok(environ!.toString().split('\0').includes('a.b=1'));
    });

  it('records no descriptor of the shell itself, also if all below 10 are taken', function () {
    if (process.platform !== 'linux') this.skip();
    const line = 'exec "$0" lock --help 3<&0 4<&0 5<&0 6<&0 7<&0 8<&0 9<&0 10<&- 11<&- 12<&-';
    const options = { env: { ...process.env, ...env }, timeout: LIMIT_MS };
    const { stderr } = spawnSync('bash', ['-c', line, within('a link')], options);
    const { descriptors } = parseInheritance(told(stderr.toString()).inheritance);
    assert.deepEqual(
      descriptors.filter((fd) => fd <= 12).sort((a, b) => a - b),
      [0, 1, 2, 3, 4, 5, 6, 7, 8, 9],
    );
  });

  it('records nothing for another command', () => {
    assert.equal(run(['status', '--help']).node.inheritance, undefined);
  });

  it('gives a master one arena of the allocator, unless the operator says otherwise', () => {
    assert.equal(run(['master', '--help']).node.arenas, '1');
    assert.equal(run(['master', '--help'], { MALLOC_ARENA_MAX: '4' }).node.arenas, '4');
  });

  it('leaves the allocator and the options of an agent, and so of its tasks, alone', () => {
    const { arenas, options } = run(['agent', '--help']).node;
    assert.deepEqual([arenas, options], [null, env['NODE_OPTIONS']]);
  });

  it('does the same for the processes of dev', async () => {
    const flags = ['--json', '--masters', '1', '--agents', '1', '--no-sample'];
    const place = ['--dir', within('dev'), '--port-offset', String(offset())];
    const dev = new TepuiProcess(['dev', ...flags, ...place], { env });
    try {
      await eventually(() => dev.stdout.includes('\n') || undefined, LIMIT_MS, 'its line');
      for (const [id, command] of [
        ['m1', 'master'],
        ['a1', 'agent'],
      ] as const) {
        const { arenas, options } = told(readFileSync(within('dev', id, 'output.log'), 'utf8'));
        const { node } = run([command, '--help']);
        assert.deepEqual([arenas, options], [node.arenas, node.options]);
      }
    } finally {
      await dev.end('SIGINT');
    }
  });
});
