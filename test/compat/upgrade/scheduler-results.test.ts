// Tags: release
import assert from 'node:assert/strict';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { Scheduler } from '../../../lib/client/index.js';
import { eventually } from '../../support/eventually.js';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TEPUI, tepui } from '../../support/tepui-process.js';
import { MixedCluster, WAIT_MS } from './cluster.js';
import { buildRelease } from './release.js';
import { clientFlags } from './workloads.js';

/** Its tasks have no ids, and note their starts with the secret's value. The first argument is how many it runs. */
const PROGRAM = `
const { Scheduler } = await import(process.env.SDK);
const [count, end] = process.argv.slice(2);
const scheduler = await Scheduler.start({ addresses: process.env.MASTERS.split(','), name: 'report' });
for (let n = 1; n <= count; n++) {
  const command = 'umask 0; echo ' + n + ' $DB >> ' + process.env.STARTS;
  await scheduler.run({ command, secrets: { DB: 'db' }, cpus: 0.1, memMb: 32 });
}
await scheduler[end]();
`;

describe('the results of a scheduler of 0.6.0', () => {
  it('hold through the upgrade and in the first run after it, and run again once their secret changes', async () => {
    const directory = tempDirectory();
    chmodSync(directory.path, 0o777);
    const old = buildRelease('0.6.0');
    const cluster = await MixedCluster.in(directory.path, 3);
    const { addresses } = cluster;
    const file = (name: string): string => path.join(directory.path, name);
    const starts = (): string[] => readFileSync(file('starts'), 'utf8').trim().split('\n');
    const setSecret = async (value: string, program: string): Promise<void> => {
      writeFileSync(file('secret'), value);
      const args = ['secrets', 'set', 'db', '--file', file('secret'), ...clientFlags(addresses)];
      const { code, stderr } = await tepui(args, { program });
      assert.equal(code, 0, stderr);
    };
    const run = async (release: string, count: number, end = 'finish'): Promise<string> => {
      const SDK = pathToFileURL(path.resolve(release, '../../dist/lib/client/index.js')).href;
      const env = { SDK, MASTERS: addresses.join(), STARTS: file('starts') };
      const program = new Program(process.execPath, [file('program.mjs'), String(count), end], { env });
      assert.equal(await program.exited, 0, program.stderr);
      return program.stderr;
    };
    const startsNamedRun = (): Promise<string> =>
      Scheduler.start({ addresses, name: 'named', run: 'monday' }).then(
        (scheduler) => scheduler.close().then(() => 'ok'),
        (error: { code: string }) => error.code,
      );
    try {
      writeFileSync(file('program.mjs'), PROGRAM);
      await cluster.startAndWait([...cluster.masters, 'a1'], old);
      await setSecret('staging', old);
      await run(old, 1, 'close');
      await cluster.restart('m1', TEPUI);
      await cluster.lead('m1');
      await run(TEPUI, 2);
      assert.equal(await startsNamedRun(), 'UNSUPPORTED');
      for (const id of ['m2', 'm3', 'a1']) await cluster.restart(id, TEPUI);
      await eventually(async () => (await startsNamedRun()) === 'ok', WAIT_MS, 'all masters keep runs');
      assert.match(await run(TEPUI, 2), /0\.6\.0 did not record[^]*took 2 results from earlier runs/);
      assert.deepEqual(starts(), ['1 staging', '2 staging']);
      await setSecret('production', TEPUI);
      await run(old, 2);
      assert.deepEqual(starts().slice(2), ['1 production', '2 production']);
      await cluster.assertMastersAgree();
    } finally {
      await cluster.stop();
      directory.remove();
    }
  }).timeout(600_000);
});
