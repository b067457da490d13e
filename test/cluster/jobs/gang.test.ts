// Tags: slow, ci
import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { Operator } from '../../../lib/client/index.js';
import { DevCluster } from '../../support/dev-cluster.js';

/** Rank 0 prints what the others send it. In the first attempt, rank 2 fails instead. */
const PROGRAM = `
const net = require('node:net');
const { RANK, WORLD_SIZE, MASTER_ADDR, MASTER_PORT, TEPUI_JOB_ATTEMPT } = process.env;
const heard = [];
const send = () =>
  net.connect(+MASTER_PORT, MASTER_ADDR).on('error', () => setTimeout(send, 50)).end(RANK + '/' + TEPUI_JOB_ATTEMPT);
const hear = (data) => {
  if (heard.push(String(data)) < WORLD_SIZE - 1) return;
  console.log(heard.sort().join(' '));
  process.exit(0);
};
if (RANK === '2' && TEPUI_JOB_ATTEMPT === '1') process.exit(7);
if (RANK === '0') net.createServer((socket) => socket.on('data', hear)).listen(+MASTER_PORT, MASTER_ADDR);
else send();
setInterval(() => {}, 1000);
`;

describe('a gang on two agents', function () {
  this.timeout(120_000);
  let dev: DevCluster;
  let operator: Operator;
  before(async () => {
    dev = await DevCluster.start({ masters: 1, agents: 2 });
    operator = new Operator({ addresses: dev.grpcAddresses, timeoutMs: 60_000 });
  });
  after(async () => {
    operator.close();
    await dev.stop();
  });

  it('is retried whole after a rank fails, meets at its master port, and succeeds with rank 0', async () => {
    const { jobs, services } = operator;
    await services.apply([
      {
        kind: 'job',
        name: 'meet',
        count: 3,
        gang: { until: 'rankZero' },
        command: [process.execPath, 'rank.cjs'],
        files: [{ path: 'rank.cjs', content: PROGRAM, template: false }],
        retries: 1,
        retryDelay: 0,
        cpus: 0.1,
        mem: 128,
      },
    ]);
    const { state, retries, gang } = await jobs.wait('meet', 0);
    assert.deepEqual([state, retries], ['succeeded', 1]);
    assert.deepEqual(
      gang!.ranks.map((rank) => rank.state),
      ['succeeded', 'stopped', 'stopped'],
    );
    assert.equal(await text(jobs.taskFiles(gang!.ranks[0]!).logs()), '1/2 2/2\n');
    const { index, message } = (await jobs.get('meet')).lastFailure!;
    assert.deepEqual([index, message], [2, 'Command exited with status 7']);
  });
});
