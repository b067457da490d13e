// Tags: release
import assert from 'node:assert/strict';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TEPUI } from '../../support/tepui-process.js';
import { MixedCluster, jsonLines } from './cluster.js';
import { PREVIOUS, buildRelease } from './release.js';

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

describe('a scheduler', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let cluster: MixedCluster;
  const programs: Program[] = [];

  const file = (name: string): string => path.join(directory.path, name);
  const starts = (): string[] => readFileSync(file('starts'), 'utf8').trim().split('\n').sort();
  const openGate = (gate: number): void => writeFileSync(file(`gate-${gate}`), '');

  function start(release: string): Program {
    const SDK = pathToFileURL(path.resolve(release, '../../dist/lib/client/index.js')).href;
    const env = { SDK, MASTERS: cluster.addresses.join(), DIR: directory.path };
    programs.push(new Program(process.execPath, [file('program.mjs')], { env }));
    return programs.at(-1)!;
  }

  /** Starts the cluster and the program, and waits until one task has ended and two are held. */
  async function startAll(release: string): Promise<Program> {
    await cluster.startAndWait([...cluster.masters, 'a1'], release);
    const program = start(release);
    await program.next('ended before');
    await program.until(async () => starts().length === 3, 'the held tasks');
    return program;
  }

  async function assertFinishesWithoutRepeats(program: Program): Promise<void> {
    assert.equal(await program.next('writes'), '5');
    assert.equal(await program.exited, 0);
    assert.deepEqual(starts(), ['after', 'before', 'masters', 'nobody', 'program']);
    await cluster.assertMastersAgree();
  }

  beforeEach(async () => {
    directory = tempDirectory();
    chmodSync(directory.path, 0o777);
    writeFileSync(file('program.mjs'), PROGRAM);
    cluster = await MixedCluster.in(directory.path, 3);
  });

  afterEach(async () => {
    await Promise.all(programs.splice(0).map((program) => program.kill()));
    await cluster.stop();
    directory.remove();
  });

  it(`of ${PREVIOUS} goes through the upgrade of the masters, and then of its program, and repeats nothing`, async () => {
    const first = await startAll(buildRelease(PREVIOUS));
    for (const id of cluster.masters) await cluster.restart(id, TEPUI);
    openGate(1);
    await first.next('ended masters');
    await first.until(async () => starts().includes('program'), 'a launch of the old program');
    await first.kill();
    openGate(2);
    const second = start(TEPUI);
    await second.next('ended nobody');
    await cluster.restart('a1', TEPUI);
    openGate(3);
    await assertFinishesWithoutRepeats(second);
  });

  it('that a stopped cluster of 0.5.0 stored is listed, refuses its old program, and is adopted without repeats', async () => {
    const old = buildRelease('0.5.0');
    const first = await startAll(old);
    openGate(2);
    await first.next('ended nobody');
    await first.kill();
    const all = [...cluster.masters, 'a1'];
    for (const id of all.toReversed()) await cluster.endKeepingTasks(id);
    await cluster.startAndWait(all, TEPUI);
    const listed = await jsonLines(['schedulers', 'list', '--json', '--masters', cluster.addresses.join()]);
    assert.match(JSON.stringify(listed), /"name":"batch"/);
    const late = start(old);
    assert.notEqual(await late.exited, 0);
    assert.match(late.stderr, /upgrade the client/);
    const second = start(TEPUI);
    await second.next('ended nobody');
    for (const gate of [1, 3]) openGate(gate);
    await assertFinishesWithoutRepeats(second);
  });
});
