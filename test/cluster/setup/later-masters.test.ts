// Tags: slow
import { existsSync } from 'node:fs';
import type { MemberId } from '../../../lib/base/primitives/index.js';
import { eventually } from '../../support/eventually.js';
import { InitCluster, TIMEOUT_MS } from '../../support/init-cluster.js';

describe('an agent that joined before the second master', function () {
  this.timeout(240_000);
  let cluster: InitCluster;

  before(() => (cluster = new InitCluster()));
  after(() => cluster.stop());

  it('moves to that master when the first one is gone, also after a restart', async () => {
    await cluster.init();
    cluster.start('master', 'm1');
    await cluster.join('agent', 'a1');
    cluster.start('agent', 'a1');
    await cluster.agentState('a1', 'registered');
    await cluster.join('master', 'm2');
    cluster.start('master', 'm2');
    await cluster.voters(2);
    await eventually(() => existsSync(cluster.keyFile('agent', 'a1', 'masters.json')), TIMEOUT_MS);

    const operator = cluster.operator(['m2']);
    const isAtM2 = async () => {
      const [agent] = (await operator.agents()).items;
      return agent?.state === 'registered' && agent.master === 'm2';
    };
    try {
      await operator.changeMembers({ kind: 'remove', value: 'm1' as MemberId });
      await cluster.end('m1', 'SIGKILL');
      await eventually(isAtM2, TIMEOUT_MS);
      await cluster.end('a1');
      await eventually(async () => !(await isAtM2()), TIMEOUT_MS);
      cluster.start('agent', 'a1');
      await eventually(isAtM2, TIMEOUT_MS);
    } finally {
      operator.close();
    }
  });
});
