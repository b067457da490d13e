// Tags: slow
import assert from 'node:assert/strict';
import { connect, createSecureContext, type TLSSocket } from 'node:tls';
import { parseAddress } from '../../../lib/protocol/net/index.js';
import { slowChain } from '../../support/certificates.js';
import { eventually } from '../../support/eventually.js';
import { InitCluster, TIMEOUT_MS } from '../../support/init-cluster.js';

const PORTS = [5060, 5070, 5050, 2181];

describe('a flood of TLS handshakes at every port of the leader, with the default timeouts', function () {
  this.timeout(240_000);
  let cluster: InitCluster;

  before(async () => {
    cluster = new InitCluster();
    await cluster.init();
    cluster.start('master', 'm1');
    for (const id of ['m2', 'm3']) {
      await cluster.join('master', id);
      cluster.start('master', id);
    }
    await cluster.voters(3);
  });
  after(() => cluster.stop());

  /** Opens `count` connections to each port, and closes them all once the leader has dealt with `until` of them. */
  async function flood(leader: string, chain: number, count: number, until: number): Promise<void> {
    const secureContext = createSecureContext({
      ca: cluster.material('master', 'm1').ca,
      ...(chain === 0 ? {} : slowChain(chain)),
    });
    const dealtWith = new Set<TLSSocket>();
    const sockets = PORTS.flatMap((port) =>
      Array.from({ length: count }, () => {
        const socket = connect({
          ...parseAddress(cluster.address(leader, port)),
          secureContext,
          ALPNProtocols: ['h2', 'http/1.1'],
        });
        const note = (): void => void dealtWith.add(socket.destroy());
        // The server's last step is over only when it answers or closes.
        return socket.on('error', note).on('close', note).on('data', note).end('ruok');
      }),
    );
    await eventually(() => dealtWith.size >= until, TIMEOUT_MS).finally(() =>
      sockets.forEach((socket) => socket.destroy()),
    );
  }

  for (const [what, chain, count, until] of [
    ['of ordinary handshakes', 0, 200, 800],
    ['of chains that are too long', 90, 20, 80],
    ['of chains that would fit with another CA', 24, 30, 45],
    ['of the slowest chains that fit', 9, 30, 45],
  ] as const) {
    it(`${what} costs no election`, async () => {
      const operator = cluster.operator(['m1', 'm2', 'm3']);
      try {
        const { leader, term } = await operator.status(30_000);
        await flood(leader!, chain, count, until);
        await operator.weights.set({ web: chain + 1 });
        const after = await operator.status(30_000);
        assert.deepEqual([after.leader, after.term], [leader, term]);
      } finally {
        operator.close();
      }
    });
  }
});
