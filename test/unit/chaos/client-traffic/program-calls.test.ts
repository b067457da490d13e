import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import type { SessionId } from '../../../../lib/base/primitives/index.js';
import { Framework, Tree, taskInfo, type Offer } from '../../../../lib/client/index.js';
import { GrpcChannel, channelCredentials } from '../../../../lib/protocol/net/index.js';
import { coordinationService, schedulerService } from '../../../../lib/protocol/wire/index.js';
import { eventually } from '../../../support/eventually.js';
import { until } from '../../../support/system-ports.js';
import { ProxiedProgram } from '../proxied-program.js';

describe("the recorder of a program's calls", function () {
  this.timeout(60_000);
  let program: ProxiedProgram;
  let clients: { close(): unknown }[];

  beforeEach(async () => {
    program = await ProxiedProgram.start();
    clients = [];
  });

  afterEach(async () => {
    for (const client of clients) await client.close();
    await program.close();
  });

  it('records the gRPC writes of a replica and their session, but not its reads', async () => {
    const tree = new Tree({ addresses: [program.address('grpc')] });
    clients.push(tree);
    await tree.create('/a');
    await tree.get('/a');
    await assert.rejects(tree.delete('/b'), { code: 'NO_NODE' });
    assert.deepEqual(program.calls(), [
      [{ kind: 'write', text: 'create /a' }, 'done', false],
      [{ kind: 'write', text: 'delete /b' }, 'refused', false],
    ]);
    assert.equal(program.recorder.lastWrite?.replica, 'r2');
    const [session] = program.proxies.sessionsOf(['r2'], ['grpc']);
    assert.ok(program.world.stateMachine.sessions.get(session as SessionId));
    assert.deepEqual(program.proxies.sessionsOf(['r1'], ['grpc']), []);
  });

  it('records transactions, and the grant and loss of a lock once each', async () => {
    const tree = new Tree({ addresses: [program.address('grpc')] });
    const direct = new Tree({ addresses: [`127.0.0.1:${program.world.port}`] });
    clients.push(tree, direct);
    const { path, fence, signal } = await tree.lock('/lock');
    assert.equal(program.recorder.lastGrant?.replica, 'r2');
    await tree.transaction([fence, { op: 'create', path: '/a' }]);
    await direct.delete(path);
    await until('the lock is lost', () => signal.aborted);
    assert.equal(program.recorder.lastGrant, null);
    assert.deepEqual(program.calls(), [
      [{ kind: 'write', text: 'contend for /lock', ephemeral: true }, 'done', false],
      [{ kind: 'write', text: 'create /a' }, 'done', false],
    ]);
    assert.deepEqual(
      program.events().filter(({ kind }) => kind === 'lock'),
      [true, false].map((isHeld) => ({ kind: 'lock', contender: path, isHeld })),
    );
  });

  it('keeps only the start of a huge write', async () => {
    const tree = new Tree({ addresses: [program.address('grpc')] });
    clients.push(tree);
    await assert.rejects(tree.delete(`/${'a'.repeat(3000)}`));
    assert.deepEqual(program.calls(), [
      [{ kind: 'write', text: `delete /${'a'.repeat(992)}…` }, 'refused', false],
    ]);
  });

  it('marks a gRPC write without a reply as unknown, and its repeat as resent', async () => {
    const tree = new Tree({ addresses: [program.address('grpc')] });
    const direct = new Tree({ addresses: [`127.0.0.1:${program.world.port}`] });
    clients.push(tree, direct);
    const heal = program.dropNextReply();
    const created = tree.create('/a');
    await eventually(() => direct.get('/a').catch(() => false), 10_000);
    heal();
    await created;
    const call = { kind: 'write', text: 'create /a' };
    assert.deepEqual(program.calls(), [
      [call, 'unknown', false],
      [call, 'done', true],
    ]);
  });

  it("records a scheduler's launches, and the replica that has subscribed", async () => {
    program.world.addAgent('a1');
    const offers: Offer[] = [];
    const framework = new Framework({
      addresses: [program.address('grpc')],
      name: 'test',
      handlers: { offers: (more) => void offers.push(...more), update: () => {} },
    });
    clients.push(framework);
    await framework.start();
    assert.equal(program.recorder.lastSubscription?.replica, 'r2');
    assert.equal(program.proxies.sessionsOf(['r2'], ['grpc']).length, 1);
    await until('an offer comes', () => offers.length > 0);
    const task = taskInfo(offers[0]!, { id: 't1', command: 'true', cpus: 0.1, memMb: 32 });
    await framework.accept([offers[0]!.id.value], [task]);
    assert.deepEqual(program.calls(), [[{ kind: 'launch', tasks: ['t1'] }, 'done', false]]);
  });

  it('records each of many unary calls on one connection', async () => {
    const channel = new GrpcChannel(program.address('grpc'), {
      credentials: channelCredentials(null, false),
    });
    clients.push(channel);
    const { session } = await channel.call(coordinationService.methods.openSession, { timeout_ms: 0 });
    const call = { type: 'KILL', framework_id: { value: 'f' }, kill: { task_id: { value: 't1' } } } as const;
    for (let first = 1; first < 1200; first += 50) {
      const request = { session: session as SessionId, acknowledgedBelow: first, call };
      const send = (i: number) =>
        channel.call(schedulerService.methods.call, { ...request, sequence: first + i });
      await Promise.all(Array.from({ length: 50 }, (_, i) => send(i)));
    }
    assert.deepEqual(
      program.calls(),
      Array.from({ length: 1200 }, () => [{ kind: 'kill', task: 't1' }, 'refused', false]),
    );
  });

  it('records the calls and the session of the JSON API', async () => {
    const post = async (method: string, body: object) => {
      const url = `http://${program.address('http')}/api/tepui/v1/${method}`;
      return (await fetch(url, { method: 'POST', body: JSON.stringify(body) })).json();
    };
    const { session } = (await post('Coordination/OpenSession', {})) as { session: string };
    const call = { type: 'KILL', framework_id: { value: 'unknown' }, kill: { task_id: { value: 't1' } } };
    await post('Scheduler/Call', { session, sequence: 1, acknowledged_below: 1, call });
    assert.deepEqual(
      program.events().filter(({ kind }) => kind === 'call'),
      [
        {
          kind: 'call',
          call: { kind: 'kill', task: 't1' },
          outcome: { kind: 'refused', reason: 'UNKNOWN_TASK' },
          resent: false,
        },
      ],
    );
    assert.deepEqual(program.proxies.sessionsOf(['r2'], ['http']), [session]);
  });

  for (const protocol of ['grpc', 'http', 'zookeeper'] as const)
    it(`records only the connection if its bytes are not ${protocol}`, async () => {
      const socket = connect(Number(program.address(protocol).split(':')[1]), '127.0.0.1');
      socket.on('error', () => {}).resume();
      await once(socket, 'connect');
      socket.end(`ruok${'\0\0\x01\x01\x04\0\0\0\x01\xff'.repeat(20)}`, 'latin1');
      await until('the connection has closed', () => program.events().length === 2);
      assert.deepEqual(
        program.events().map(({ kind }) => kind),
        ['connected', 'disconnected'],
      );
    });
});
