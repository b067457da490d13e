// Tags: slow
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import type { ChaosReport } from '../../../chaos/report/report.js';
import { shellLine } from '../../../lib/base/primitives/index.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';

/** A program with a bug: it assumes that a write which failed had no effect, and crashes if its retry shows otherwise. */
const PROGRAM = `
import { existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Tree } from '${new URL('../../../lib/client/index.js', import.meta.url).href}';
const tree = new Tree({ addresses: process.env.TEPUI_MASTERS.split(',') });
for (let i = 0; !existsSync(process.env.TEPUI_CHAOS_STOP); i++) {
  await tree.create('/' + i).catch(() => tree.create('/' + i));
  await pause(100);
}
await tree.close();
`;

describe('tepui chaos run --events --shrink', function () {
  this.timeout(600_000);
  let directory: ReturnType<typeof tempDirectory>;
  beforeEach(() => (directory = tempDirectory()));
  afterEach(() => directory.remove());

  it('replays a list of faults, and keeps only the one that breaks the program', async () => {
    const file = (name: string) => path.join(directory.path, name);
    const faultsIn = (name: string) =>
      (parse(readFileSync(file(name), 'utf8')) as { faults: { fault: string }[] }).faults.map(
        ({ fault }) => fault,
      );
    writeFileSync(file('program.mjs'), PROGRAM);
    writeFileSync(file('scenario.yaml'), 'agents: 1\nworkloads: [framework]\nfaults: [kill-all]\n');
    writeFileSync(
      file('given.yaml'),
      'faults:\n  - { fault: kill-one, target: follower-2 }\n  - { fault: drop-reply }\n',
    );
    const workload = shellLine([process.execPath, file('program.mjs')]);
    const args = [
      'chaos',
      'run',
      file('scenario.yaml'),
      '--events',
      file('given.yaml'),
      '--workload',
      workload,
    ];
    const { code, stdout, stderr } = await new TepuiProcess(
      [...args, '--shrink', '--report', file('out'), '--json'],
      {
        env: { TMPDIR: directory.path },
      },
    ).whenEnded;
    assert.equal(code, 1, stderr);
    assert.match((JSON.parse(stdout) as ChaosReport).violations.join(), /^the program exited with 1/, stderr);
    assert.deepEqual(faultsIn('out/events.yaml'), ['kill-one', 'drop-reply']);
    assert.deepEqual(faultsIn('out/shrunk.yaml'), ['drop-reply'], stderr);
  });
});
