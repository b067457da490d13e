// Tags: slow
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Tree, type TreeOptions } from '../../../lib/client/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { Program } from '../../support/program.js';

/** Takes a lock, freezes itself, and reads the signal before its event loop has run again. */
const FREEZING_CLIENT = `
import { Tree } from 'tepui';
const tree = new Tree({ addresses: process.env.TEPUI_MASTERS.split(','), sessionTimeoutMs: 3000 });
const { signal, fence, release } = await tree.lock('/frozen');
console.log('before', signal.aborted);
process.kill(process.pid, 'SIGSTOP');
console.log('after', signal.aborted);
await tree.transaction([fence]).catch((error) => console.log(error.code));
await release();
await tree.close();
`;

describe("the SDK's locks and watches while processes fail", function () {
  this.timeout(120_000);
  let cluster: DevCluster;
  let trees: Tree[] = [];

  before(async () => {
    cluster = await DevCluster.start();
  });
  afterEach(async () => {
    await Promise.all(trees.map((tree) => tree.close()));
    trees = [];
  });
  after(() => cluster?.stop());

  function connect(ids: readonly string[], options: Partial<TreeOptions> = {}): Tree {
    trees.push(new Tree({ addresses: ids.map((id) => cluster.master(id).grpc), ...options }));
    return trees.at(-1)!;
  }

  async function masters(): Promise<{ leader: string; followers: string[] }> {
    const leader = await cluster.waitFor(
      'a leader',
      async () => (await cluster.operator.status()).leader ?? false,
    );
    return {
      leader,
      followers: cluster.announcement.masters.map(({ id }) => id).filter((id) => id !== leader),
    };
  }

  it('a frozen client finds its signal aborted, is fenced, and exits', async () => {
    const client = new Program(process.execPath, ['--input-type=module', '-e', FREEZING_CLIENT], {
      env: cluster.env,
    });
    try {
      await client.line(/^before/);
      await connect([(await masters()).leader]).lock('/frozen');
      client.child.kill('SIGCONT');
      assert.deepEqual(await client.whenEnded, {
        code: 0,
        stdout: 'before false\nafter true\nFENCED\n',
        stderr: '',
      });
    } finally {
      await client.kill();
    }
  });

  it('a frozen master costs only the lock of a client that knows no other, which learns of it first', async () => {
    const { leader, followers } = await masters();
    const frozen = followers[0]!;
    const options = { sessionTimeoutMs: 6000 };
    const kept = await connect([frozen, leader], options).lock('/kept');
    const lost = await connect([frozen], options).lock('/lost');
    const next = connect([leader]);
    const aborted = once(lost.signal, 'abort');
    cluster.signal(frozen, 'SIGSTOP');
    try {
      await aborted;
      assert.equal((await next.leader('/lost'))?.token, lost.token);
      await next.lock('/lost');
      assert.deepEqual([kept.signal.aborted, (await next.leader('/kept'))?.token], [false, kept.token]);
    } finally {
      cluster.signal(frozen, 'SIGCONT');
    }
  });

  it('a killed leader costs no lock, no place in the queue and no change', async () => {
    const { leader, followers } = await masters();
    const [owner, waiter] = [connect([leader, ...followers]), connect([leader, ...followers])];
    const grant = await owner.lock('/l');
    const waiting = waiter.lock('/l');
    const watches = Array.from({ length: 1000 }, () => waiter.watch('/a'));
    await Promise.all(watches.map((watch) => watch.next()));
    cluster.signal(leader, 'SIGKILL');
    const { index } = await owner.transaction([grant.fence, { op: 'create', path: '/a' }]);
    for (const watch of watches) {
      const update = (await watch.next()).value!;
      assert.deepEqual([update.type, update.index], ['changes', index]);
    }
    assert.equal(grant.signal.aborted, false);
    await grant.release();
    assert.ok((await waiting).token > grant.token);
  });
});
