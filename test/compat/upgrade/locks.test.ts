// Tags: release
import assert from 'node:assert/strict';
import { Tree } from '../../../lib/client/index.js';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TEPUI } from '../../support/tepui-process.js';
import { MixedCluster } from './cluster.js';
import { PREVIOUS, buildRelease } from './release.js';

describe(`a lock that a client of ${PREVIOUS} holds`, () => {
  it('stays exclusive through a rolling upgrade, and only its holder can fence a write', async () => {
    const directory = tempDirectory();
    const old = buildRelease(PREVIOUS);
    const cluster = await MixedCluster.in(directory.path, 3);
    const tree = new Tree({ addresses: cluster.addresses, callTimeoutMs: 60_000, sessionTimeoutMs: 60_000 });
    const programs: Program[] = [];
    const lock = (program: string, ...args: string[]): Program => {
      const flags = ['--masters', cluster.addresses.join(), '--session-timeout', '60'];
      programs.push(new Program(program, ['lock', '/lock', ...flags, ...args]));
      return programs.at(-1)!;
    };
    /** Joins the queue, writes with the waiting contender's fence, and leaves the queue. */
    const writeWhileWaiting = async (): Promise<string> => {
      const leaving = new AbortController();
      let left!: Promise<unknown>;
      const { path, token } = await new Promise<{ path: string; token: number }>((onWaiting) => {
        left = tree.lock('/lock', { signal: leaving.signal, onWaiting });
      });
      const outcome = await tree.transaction([{ op: 'check', path, czxid: token }]).then(
        () => 'committed',
        (error: { code: string }) => error.code,
      );
      leaving.abort();
      await assert.rejects(left);
      return outcome;
    };
    try {
      await cluster.startAndWait(cluster.masters, old);
      const holder = lock(old, '--', 'sh', '-c', 'echo ready; read line');
      await holder.next('ready');
      for (const id of cluster.masters) {
        assert.equal(await writeWhileWaiting(), 'FENCED');
        await cluster.assertMastersAgree();
        await cluster.restart(id, TEPUI);
      }
      assert.equal(await writeWhileWaiting(), 'FENCED');
      assert.equal(await lock(TEPUI, '--no-wait', '--', 'true').exited, 124);
      const next = tree.lock('/lock');
      holder.write('');
      assert.equal(await holder.exited, 0);
      await next;
      assert.equal(await lock(old, '--no-wait', '--', 'true').exited, 124);
      await cluster.assertMastersAgree();
    } finally {
      await Promise.all([...programs.map((program) => program.kill()), tree.close()]);
      await cluster.stop();
      directory.remove();
    }
  });
});
