// Tags: slow
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ChaosReport } from '../../../chaos/report/report.js';
import { shellLine } from '../../../lib/base/primitives/index.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';

const PROGRAM = fileURLToPath(new URL('programs/queue-main.js', import.meta.url));

describe('the chaos harness with a Scheduler program', function () {
  this.timeout(200_000);
  let directory: ReturnType<typeof tempDirectory>;
  beforeEach(() => (directory = tempDirectory()));
  afterEach(() => directory.remove());

  async function run(mode: string, faults: readonly string[], ...flags: string[]): Promise<ChaosReport> {
    const events = path.join(directory.path, 'events.yaml');
    writeFileSync(events, JSON.stringify({ faults: faults.map((fault) => ({ fault, durationMs: 1000 })) }));
    const workload = shellLine([process.execPath, PROGRAM, mode]);
    const args = ['chaos', 'run', 'my-framework', '--events', events, '--workload', workload, '--json'];
    const { stdout, stderr } = await new TepuiProcess([...args, ...flags], {
      env: { TMPDIR: directory.path },
    }).whenEnded;
    assert.notEqual(stdout, '', stderr);
    return JSON.parse(stdout) as ChaosReport;
  }

  it('freezes the active replica, starts it again after FENCED, and drops a submission and a reply', async () => {
    const report = await run(
      'steady',
      ['pause-framework', 'drop-request', 'drop-reply'],
      '--expect-progress',
      '--replicas',
      '2',
    );
    const { verdict, violations, failures, warnings, program } = report;
    assert.deepEqual([verdict, ...violations, ...failures, ...warnings], ['passed']);
    const timeline = program!.timeline.map(({ text }) => text).join('\n');
    assert.match(timeline, /FENCED[^]*exits with 1, since another replica has deposed it/);
    assert.match(timeline, /the submission of task-\d+ was dropped before it reached a master/);
    assert.match(timeline, /the reply to the submission of task-\d+ was dropped/);
    assert.equal(program!.deposedExits, 1);
  });

  it('drops a request and a reply of a program that only waits for a result', async () => {
    const report = await run('waiting', ['kill-leader', 'drop-request', 'drop-reply'], '--check', 'true');
    const { verdict, violations, failures, warnings, program } = report;
    assert.deepEqual([verdict, ...violations, ...failures, ...warnings], ['passed']);
    const timeline = program!.timeline.map(({ text }) => text).join('\n');
    assert.match(timeline, /the request for the result of task-0 was dropped before it reached a master/);
    assert.match(timeline, /the reply to the request for the result of task-0 was dropped/);
  });

  it('sees no progress in a program that hangs while the masters launch its tasks', async () => {
    const { violations } = await run('stuck', ['kill-leader'], '--expect-progress', '--settle-seconds', '6');
    assert.equal(violations.length, 1, JSON.stringify(violations));
    assert.match(JSON.stringify(violations), /made no progress.*submitted no new task, got no new result/);
  });
});
