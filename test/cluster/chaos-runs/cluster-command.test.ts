// Tags: slow
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { Operator, Tree, connectionFromEnv } from '../../../lib/client/index.js';
import { Program } from '../../support/program.js';

interface Greeting {
  readonly env: Record<string, string>;
  readonly directory: string;
  readonly replicas: Record<string, { readonly env: Record<string, string> }>;
}

interface Reply {
  readonly master?: string;
  readonly error?: { readonly code: string; readonly message: string };
}

describe('tepui chaos cluster', () => {
  let program: Program;
  const start = (...flags: string[]): void => {
    program = new Program(process.execPath, ['bin/tepui', 'chaos', 'cluster', ...flags]);
  };
  const next = async <T>(): Promise<T> => JSON.parse(await program.next('')) as T;
  const ask = (request: object | string): Promise<Reply> => {
    program.write(typeof request === 'string' ? request : JSON.stringify(request));
    return next();
  };

  afterEach(async () => {
    program.child.stdin!.end();
    await program.whenEnded;
  });

  it('holds a fault until it is healed, and cleans up when its input ends during another', async () => {
    start('--agents', '0', '--auth', '--agent-timeout', '2s');
    const { env, directory, replicas } = await next<Greeting>();
    const tree = new Tree(connectionFromEnv(replicas['r1']!.env));
    const operator = new Operator(connectionFromEnv(env));
    try {
      await tree.create('/kept', Buffer.from('yes'));
      const { master } = await ask({ do: 'leader' });
      assert.deepEqual(await ask({ do: 'killMaster', master }), {});
      assert.equal((await operator.status()).unanswered.length, 1);
      assert.match((await ask({ do: 'killLeader' })).error!.message, /another fault is still in force/);
      assert.deepEqual(await ask({ do: 'heal' }), {});
      assert.equal(Buffer.from((await tree.get('/kept')).data).toString(), 'yes');
      assert.match((await ask({ do: 'pauseLeader' })).master!, /^m\d$/);
    } finally {
      operator.close();
      await tree.close();
    }
    program.child.stdin!.end();
    assert.equal(await program.exited, 0);
    assert.equal(existsSync(directory), false);
  });

  it('answers a bad request with an error and goes on, until a signal ends it', async () => {
    start('--masters', '1', '--agents', '0');
    const { directory } = await next<Greeting>();
    for (const [request, message] of [
      ['kill', /it is not JSON/],
      [{ do: 'explode' }, /"do" is one of leader, killLeader/],
      [{ do: 'pauseMaster' }, /\(master: /],
      [{ do: 'pauseMaster', master: 'm9' }, /there is no master "m9"; use one of m1/],
    ] as const) {
      const { error } = await ask(request);
      assert.equal(error?.code, 'INVALID_ARGUMENT');
      assert.match(error.message, message);
    }
    assert.deepEqual(await ask({ do: 'isolateFramework', replica: 'r1' }), {});
    assert.match((await ask({ do: 'heal' })).error!.message, /had no effect/);
    assert.deepEqual(await ask({ do: 'leader' }), { master: 'm1' });
    program.child.kill('SIGTERM');
    assert.equal(await program.exited, 0);
    assert.equal(existsSync(directory), false);
  });

  it('refuses an even number of masters, and prints nothing on standard output', async () => {
    start('--masters', '2');
    const { code, stdout, stderr } = await program.whenEnded;
    assert.notEqual(code, 0);
    assert.equal(stdout, '');
    assert.match(stderr, /1, 3 or 5 masters/);
  });
});
