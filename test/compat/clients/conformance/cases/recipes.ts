import assert from 'node:assert/strict';
import type { ConformanceRig } from '../rig.js';
import type { TreeProgram } from '../tree-program.js';

const NO_NODE = { error: 'NO_NODE', unknown: false };
const NODE_EXISTS = { error: 'NODE_EXISTS', unknown: false };

export function recipeCases(rig: ConformanceRig): void {
  const exists = (path: string): Promise<boolean> =>
    rig.tree.get(path).then(
      () => true,
      (error: { code: string }) => (assert.equal(error.code, 'NO_NODE'), false),
    );

  const registered = (client: TreeProgram, path: string, data: string): Promise<unknown> =>
    client.program.until(async () => (await rig.tree.get(path)).text() === data, `${path} to be registered`);

  it('puts a znode with its parents, reads a subtree, and deletes it', async () => {
    const a = rig.open('r1');
    assert.deepEqual(await a.ask('put', { path: '/put/a/b', data: '1' }), { version: 0 });
    assert.deepEqual(await a.ask('put', { path: '/put/a/b', data: '2' }), { version: 1 });
    await a.ask('put', { path: '/put/ab', data: 'é' });
    assert.deepEqual(await a.ask('subtree', { path: '/put' }), {
      znodes: { '/put': '', '/put/a': '', '/put/a/b': '2', '/put/ab': 'é' },
    });
    for (let i = 0; i < 2; i++) assert.deepEqual(await a.ask('delete-all', { path: '/put/a' }), {});
    assert.deepEqual(await a.ask('children', { path: '/put' }), { children: ['ab'] });
  });

  it('reads and deletes a subtree that is too large for one message or one transaction', async () => {
    const [a, count, data] = [rig.open('r1'), 12_000, 'x'.repeat(400)];
    await rig.tree.create('/large', '');
    for (let first = 0; first < count; first += 500)
      await rig.tree.transaction(
        Array.from({ length: 500 }, (_, i) => ({ op: 'create', path: `/large/${first + i}`, data })),
      );
    const { znodes, error } = await a.ask('subtree', { path: '/large' });
    assert.equal(error, undefined);
    assert.equal(Object.values(znodes as object).filter((one) => one === data).length, count);
    assert.deepEqual(await a.ask('delete-all', { path: '/large' }), {});
    assert.deepEqual(await a.ask('get', { path: '/large' }), NO_NODE);
  });

  it('registers again after a deletion and after a lost session, until the release', async () => {
    const a = rig.open('r1');
    const path = '/services/web/a';
    const reply = await a.reply(a.send('register', { path, data: 'a' }));
    assert.deepEqual([reply, (await rig.tree.get(path)).text()], [{ id: reply.id }, 'a']);
    await rig.tree.delete(path);
    await registered(a, path, 'a');
    await rig.cluster.isolateFramework('r1', () =>
      a.program.until(async () => !(await exists(path)), 'the session to expire'),
    );
    await registered(a, path, 'a');
    assert.deepEqual(await a.ask('release', { grant: reply.id }), {});
    // A client that still registers would have done so by the end of another registration.
    assert.deepEqual(await a.ask('register', { path: '/services/web/other', data: '' }), {});
    assert.deepEqual(await a.ask('children', { path: '/services/web' }), { children: ['other'] });
    assert.equal(await a.program.finish(), 0);
    assert.deepEqual((await rig.tree.children('/services/web')).children, []);
  });

  it('registers after a restart, once the znode of its former process is gone', async () => {
    const [a, restarted] = [rig.open('r1'), rig.open('r2')];
    const path = '/services/restarted';
    assert.deepEqual(await a.ask('register', { path, data: 'before' }), {});
    assert.equal((await restarted.ask('get', { path }))['data'], 'before');
    await a.program.kill();
    assert.deepEqual(await restarted.ask('register', { path, data: 'after' }), {});
    assert.equal((await rig.tree.get(path)).text(), 'after');
    assert.equal(await restarted.program.finish(), 0);
    assert.equal(await exists(path), false);
  });

  it("waits for a crashed owner's session, although that outlasts its own timeouts", async () => {
    const restarted = rig.open('r2', { CONFORMANCE_CALL_TIMEOUT_MS: '2000' });
    const [path, route] = ['/services/slow', rig.pathTo(rig.cluster.addresses[0]!)];
    await restarted.ask('get', { path: '/' });
    const options = { addresses: [await route.open()], token: rig.cluster.token, sessionTimeoutMs: 12_000 };
    const former = rig.connect(options);
    await former.register(path, 'before');
    route.sever();
    await former.close();
    assert.deepEqual(await restarted.ask('register', { path, data: 'after' }), {});
    assert.equal((await rig.tree.get(path)).text(), 'after');
  });

  it("neither takes nor deletes somebody else's znode", async () => {
    const [a, b] = [rig.open('r1'), rig.open('r2', { CONFORMANCE_CALL_TIMEOUT_MS: '2000' })];
    const path = '/services/taken';
    const { id } = await a.reply(a.send('register', { path, data: 'a' }));
    assert.deepEqual(await b.ask('register', { path, data: 'b' }), NODE_EXISTS);
    await rig.tree.transaction([
      { op: 'delete', path },
      { op: 'create', path, data: 'persistent' },
    ]);
    assert.deepEqual(await a.ask('release', { grant: id }), {});
    assert.deepEqual(await a.ask('register', { path, data: 'a' }), NODE_EXISTS);
    assert.equal((await rig.tree.get(path)).text(), 'persistent');
  });
}
