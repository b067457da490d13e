// Tags: slow
import assert from 'node:assert/strict';
import type { SessionId } from '../../../lib/base/primitives/index.js';
import { Framework } from '../../../lib/client/index.js';
import { GrpcChannel, channelCredentials } from '../../../lib/protocol/net/index.js';
import {
  coordinationService,
  schedulerService,
  type SchedulerReply,
  type mesos,
} from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { Program } from '../../support/program.js';
import { Received } from '../../unit/interfaces/api/listener-world.js';

/** A scheduler that tries to remove its framework as soon as it has lost its stream. */
const OLDER_SCHEDULER = `
import { Framework } from '${new URL('../../../lib/client/index.js', import.meta.url).href}';
const framework = new Framework({
  addresses: process.env.TEPUI_MASTERS.split(','),
  name: 'older',
  handlers: { disconnected: () => framework.teardown().catch((error) => console.log(error.certainty)) },
});
console.log('id', await framework.start());
const error = await framework.whenEnded();
console.log(error?.code, error?.message);
`;

describe('A scheduler on a real cluster', function () {
  this.timeout(120_000);
  let cluster: DevCluster;

  beforeEach(async () => {
    cluster = await DevCluster.start();
  });

  afterEach(() => cluster.stop());

  it('that wakes after its master has died leaves its successor in place', async () => {
    const addresses = cluster.grpcAddresses;
    const older = new Program(process.execPath, ['--input-type=module', '-e', OLDER_SCHEDULER], {
      env: { ...process.env, TEPUI_MASTERS: addresses.join(',') },
    });
    const id = (await older.line(/^id /)).slice('id '.length);
    process.kill(older.pid, 'SIGSTOP');
    cluster.signal(cluster.announcement.masters[0]!.id, 'SIGKILL');
    const newer = new Framework({ addresses, id, name: 'newer', handlers: {} });
    try {
      await newer.start();
      process.kill(older.pid, 'SIGCONT');
      await older.whenEnded;
      assert.deepEqual(older.lines.slice(1), ['not-done', 'FRAMEWORK_DISCONNECTED Framework failed over']);
      await newer.revive();
    } finally {
      await Promise.all([newer.close(), older.kill()]);
    }
  });

  it('that is idle for longer than its session keeps the session, also when the leader dies', async () => {
    const { leader, masters } = cluster.announcement;
    const { grpc } = masters.find(({ id }) => id !== leader)!;
    const channel = new GrpcChannel(grpc, { credentials: channelCredentials(null, false) });
    try {
      const opened = await channel.call(coordinationService.methods.openSession, { timeout_ms: 3_000 });
      const stream = channel.open(schedulerService.methods.connect);
      const received = new Received<SchedulerReply>(stream);
      const ask = async (sequence: number, call: mesos.Call): Promise<string | undefined> => {
        const stamp = { session: opened.session as SessionId, sequence, acknowledgedBelow: sequence };
        stream.write({ ...stamp, call: { ...call, framework_id: { value: 'idle' } } });
        const reply = () => received.messages.find((one) => 'sequence' in one && one.sequence === sequence);
        await received.until(() => reply() !== undefined || received.code !== 'open');
        const answer = reply();
        return answer?.kind === 'refused' ? answer.refusal.code : answer?.kind;
      };
      const subscribe = { framework_info: { name: 'idle', user: 'nobody' }, suppressed_roles: ['*'] };
      assert.equal(await ask(1, { type: 'SUBSCRIBE', subscribe }), 'accepted');
      await cluster.killLeader();
      // Four heartbeats take twice the session's timeout.
      await received.count(received.messages.length + 4);
      assert.equal(await ask(2, { type: 'REVIVE' }), 'accepted');
    } finally {
      channel.close();
    }
  });
});
