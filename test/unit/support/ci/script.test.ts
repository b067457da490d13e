// Tags: slow, ci
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { allChecks } from '../../../support/ci/choose.js';
import { SUITES } from '../../../support/ci/suites.js';

function bash(...args: string[]): { status: number | null; lines: string[]; stderr: string } {
  const { status, stdout, stderr } = spawnSync('bash', args, { encoding: 'utf8', timeout: 100_000 });
  return { status, lines: stdout.trimEnd().split('\n'), stderr };
}

const withSteps = (script: string): ReturnType<typeof bash> => bash('-uc', `. .ci/steps.sh\n${script}`);

describe('.ci/run', () => {
  it("has a step for the README's commands and for each row of the table with --all", () => {
    const { status, lines, stderr } = bash('.ci/run', '--dry-run', '--all');
    assert.deepEqual([status, stderr], [0, '']);
    const steps = [
      { name: 'npm install', command: ['npm', 'install'] },
      { name: 'main job', command: ['node', '.ci/smoke.mjs'] },
      { name: 'npm test', command: ['npm', 'test'] },
      ...allChecks(SUITES).flatMap((check) => [check, ...(check.needs === undefined ? [] : [check.needs])]),
    ];
    for (const { name, command } of steps) {
      const printed = lines.filter((line) => line.startsWith(`== ${name}: `));
      assert.equal(printed.length, 1, name);
      assert.ok(printed[0]!.endsWith(` ${command.join(' ')}`), printed[0]);
    }
  });

  it('fails with its usual last line if it cannot choose', () => {
    const { status, lines, stderr } = bash('.ci/run', '--dry-run', 'brwoser');
    assert.deepEqual([status, lines.at(-1)], [1, '0 passed, 1 failed']);
    assert.match(stderr, /no suite named 'brwoser'/);
  });

  it('counts the steps of every function that runs beside another', () => {
    const { status, lines } = withSteps(`
      a() { step a true; }
      b() { step b true; step b false; }
      c() { step c true; step c true; step c false; }
      a_and_b() { side_by_side a b; }
      side_by_side a_and_b c
      finish`);
    assert.deepEqual([status, lines.at(-1)], [1, '4 passed, 2 failed']);
  });

  it('runs idle steps at idle priority, until the other steps have ended', function () {
    if (process.platform !== 'linux') this.skip();
    const { lines } = withSteps(`
      mkfifo "$scratch/started" "$scratch/raised"
      policy='/usr/bin/chrt --pid $$'
      idle() {
        idle_step first sh -c "$policy; echo >$scratch/started; cat $scratch/raised; $policy"
        idle_step second sh -c "$policy; exit 3"
      }
      others() { cat "$scratch/started"; end_idle_priority; : >"$scratch/raised"; }
      side_by_side others idle
      finish`);
    assert.deepEqual(lines.join('\n').match(/SCHED_\w+/g), ['SCHED_IDLE', 'SCHED_OTHER', 'SCHED_OTHER']);
    assert.equal(lines.at(-1), '1 passed, 1 failed');
  });
});
