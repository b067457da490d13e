// Tags: release
import assert from 'node:assert/strict';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { Scheduler } from '../../../lib/client/index.js';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TEPUI } from '../../support/tepui-process.js';
import { MixedCluster } from './cluster.js';
import { buildRelease } from './release.js';

/** Each task notes its start. The held ones run until their gate exists, and count their results in a znode. */
const PROGRAM = `
const { Scheduler } = await import(process.env.SDK);
const scheduler = await Scheduler.start({ addresses: process.env.MASTERS.split(','), name: 'batch', sessionTimeoutMs: 30000 });
const run = async (id, gate) => {
  const command = 'echo ' + id + ' >> starts; until [ -e ' + gate + ' ]; do sleep 0.1; done';
  const withResult = () => [{ op: 'create', path: scheduler.dataPath + '/' + id + '-', sequential: true }];
  await scheduler.run({ id, command: 'cd "$DIR"; ' + command, env: { DIR: process.env.DIR }, cpus: 0.1, memMb: 32 }, { withResult });
  console.log('ended', id);
};
await run('before', '.');
await Promise.all([run('masters', 'gate-1').then(() => run('program', 'gate-3')), run('nobody', 'gate-2')]);
await run('after', '.');
console.log('writes', (await scheduler.tree.children(scheduler.dataPath)).children.length);
await scheduler.finish();
`;

describe('a scheduler of 0.5.0 with running tasks', () => {
  it('goes through the upgrade of the masters, and then of its program, and repeats nothing', async () => {
    const directory = tempDirectory();
    chmodSync(directory.path, 0o777);
    const old = buildRelease('0.5.0');
    const cluster = await MixedCluster.in(directory.path, 3);
    const file = (name: string): string => path.join(directory.path, name);
    const starts = (): string[] => readFileSync(file('starts'), 'utf8').trim().split('\n').sort();
    const programs: Program[] = [];
    const start = (release: string): Program => {
      const SDK = pathToFileURL(path.resolve(release, '../../dist/lib/client/index.js')).href;
      const env = { SDK, MASTERS: cluster.addresses.join(), DIR: directory.path };
      programs.push(new Program(process.execPath, [file('program.mjs')], { env }));
      return programs.at(-1)!;
    };
    try {
      writeFileSync(file('program.mjs'), PROGRAM);
      await cluster.startAndWait([...cluster.masters, 'a1'], old);
      const first = start(old);
      await first.next('ended before');
      await first.until(async () => starts().length === 3, 'the held tasks');
      await assert.rejects(Scheduler.start({ addresses: cluster.addresses, name: 'new' }), {
        code: 'UNSUPPORTED',
      });
      for (const id of cluster.masters) await cluster.restart(id, TEPUI);
      writeFileSync(file('gate-1'), '');
      await first.next('ended masters');
      await first.until(async () => starts().includes('program'), 'a launch of the old program');
      await first.kill();
      writeFileSync(file('gate-2'), '');
      const second = start(TEPUI);
      await second.next('ended nobody');
      const late = start(old);
      assert.notEqual(await late.exited, 0);
      assert.match(late.stderr, /UNSUPPORTED/);
      await cluster.restart('a1', TEPUI);
      writeFileSync(file('gate-3'), '');
      assert.equal(await second.next('writes'), '5');
      assert.equal(await second.exited, 0);
      assert.deepEqual(starts(), ['after', 'before', 'masters', 'nobody', 'program']);
      await cluster.assertMastersAgree();
    } finally {
      await Promise.all(programs.map((program) => program.kill()));
      await cluster.stop();
      directory.remove();
    }
  });
});
