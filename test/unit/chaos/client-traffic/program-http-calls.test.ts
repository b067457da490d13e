import assert from 'node:assert/strict';
import { MesosSubscription } from '../../../../chaos/mesos/subscription.js';
import type { FrameworkId, TaskId } from '../../../../lib/base/primitives/index.js';
import { taskInfo } from '../../../../lib/client/index.js';
import type { MesosMediaType, mesos } from '../../../../lib/protocol/wire/index.js';
import { eventually } from '../../../support/eventually.js';
import { INFO, RawConnection, rawPost } from '../../interfaces/api/http/scheduler-world.js';
import { ProxiedProgram } from '../proxied-program.js';

const WAIT_MS = 20_000;

describe("the recorder of the calls of a framework that uses Mesos's HTTP API", function () {
  this.timeout(60_000);
  let program: ProxiedProgram;
  let subscription: MesosSubscription;

  beforeEach(async () => (program = await ProxiedProgram.start()));

  afterEach(async () => {
    subscription.close();
    await program.close();
  });

  /** Subscribes, and resolves with a call that launches the task t1 on the first offer. */
  async function subscribe(mediaType: MesosMediaType) {
    program.world.addAgent('a1');
    const offers: mesos.Offer[] = [];
    subscription = await MesosSubscription.open({
      address: program.address('http'),
      info: INFO,
      mediaType,
      onEvent: (event) => offers.push(...(event.type === 'OFFERS' ? (event.offers.offers ?? []) : [])),
    });
    const offer = await eventually(() => offers[0], WAIT_MS);
    const task_infos = [taskInfo(offer, { id: 't1', command: 'true', cpus: 0.1, memMb: 32 })];
    const operations = [{ type: 'LAUNCH' as const, launch: { task_infos } }];
    return { type: 'ACCEPT', accept: { offer_ids: [offer.id], operations } } as const;
  }

  for (const mediaType of ['application/json', 'application/x-protobuf'] as const) {
    it(`records the subscription, a launch and an update in ${mediaType}`, async () => {
      const launch = await subscribe(mediaType);
      assert.equal(program.recorder.lastSubscription?.replica, 'r2');
      await subscription.call(launch);
      await subscription.call({ type: 'RECONCILE', reconcile: { tasks: [{ task_id: { value: 't1' } }] } });
      assert.deepEqual(program.calls(), [[{ kind: 'launch', tasks: ['t1'] }, 'done', false]]);
      const update = await eventually(() => program.events().find(({ kind }) => kind === 'update'), WAIT_MS);
      assert.deepEqual(update, { kind: 'update', task: 't1', state: 'TASK_STAGING' });
    });

    it(`marks a committed launch in ${mediaType} as unknown if its reply is dropped`, async () => {
      const launch = await subscribe(mediaType);
      const heal = program.dropNextReply();
      const failed = assert.rejects(subscription.call(launch), { code: 'ECONNRESET' });
      const { tasks } = program.world.stateMachine;
      await eventually(
        () => tasks.get(subscription.frameworkId as FrameworkId, 't1' as TaskId) ?? false,
        WAIT_MS,
      );
      heal();
      await failed;
      await eventually(() => program.calls().length > 0, WAIT_MS);
      assert.deepEqual(program.calls(), [[{ kind: 'launch', tasks: ['t1'] }, 'unknown', false]]);
    });
  }

  it('matches the responses to pipelined requests, among them HEAD and one that expects 100 Continue', async () => {
    await subscribe('application/json');
    const kill = (task: string, streamId: string, headers = {}) => {
      const call = {
        type: 'KILL',
        framework_id: { value: subscription.frameworkId },
        kill: { task_id: { value: task } },
      };
      return rawPost(JSON.stringify(call), { 'mesos-stream-id': streamId, ...headers });
    };
    const manyHeaders = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`x-${i}`, 'x']));
    const requests = [
      'HEAD /version HTTP/1.1\r\nhost: localhost\r\n\r\n',
      rawPost('{"type": '),
      kill('a', subscription.streamId, { expect: '100-continue' }).replace('/api', '/master/api'),
      kill('b', 'wrong', manyHeaders),
    ];
    const connection = new RawConnection(Number(program.address('http').split(':')[1]));
    await connection.ask(requests.join(''), /(HTTP\/1.1 [2-5].*){4}/s);
    await eventually(() => program.calls().length === 2, WAIT_MS);
    assert.deepEqual(program.calls(), [
      [{ kind: 'kill', task: 'a' }, 'done', false],
      [{ kind: 'kill', task: 'b' }, 'refused', false],
    ]);
  });
});
