import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { newToken } from '../../lib/auth/index.js';
import { GuardedCluster } from './cluster.js';

const CONNECTIONS = 4;
const CALLS = 5000;
const EMPTY_MESSAGE = Buffer.alloc(5);

/** Sends all calls at once on one connection. Resolves with the number that were answered before it closed. */
async function flood(address: string, ca: string): Promise<number> {
  const session = connect(`https://${address}`, {
    ca,
    peerMaxConcurrentStreams: CALLS,
    maxSessionMemory: 1000,
  }).on('error', () => {});
  await once(session, 'connect');
  const calls = Array.from({ length: CALLS }, () => {
    const call = session.request({
      ':method': 'POST',
      ':path': '/tepui.v1.Operator/ListAgents',
      'content-type': 'application/grpc',
      te: 'trailers',
      authorization: `Bearer ${newToken().token}`,
    });
    return new Promise<number>((resolve) =>
      call
        .on('response', () => resolve(1))
        .on('error', () => {})
        .on('close', () => resolve(0))
        .resume()
        .end(EMPTY_MESSAGE),
    );
  });
  const answered = (await Promise.all(calls)).reduce((sum, one) => sum + one, 0);
  session.destroy();
  return answered;
}

describe('a flood of gRPC calls with bad tokens', function () {
  this.timeout(300_000);
  let cluster: GuardedCluster;
  before(async () => (cluster = await GuardedCluster.start({ masters: 1 })));
  after(() => cluster.stop());

  it('has its connections closed, while an admin is served on its own', async () => {
    const address = cluster.dev.grpcAddresses[0]!;
    await cluster.admin.agents();
    const floods = Promise.all(Array.from({ length: CONNECTIONS }, () => flood(address, cluster.ca)));
    assert.deepEqual((await cluster.admin.agents()).items, []);
    assert.ok((await floods).some((answered) => answered < CALLS));
    assert.deepEqual((await cluster.admin.agents()).items, []);
  });
});
