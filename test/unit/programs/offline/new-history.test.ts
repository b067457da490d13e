import assert from 'node:assert/strict';
import { SeededRandom, type ClusterId, type MemberId } from '../../../../lib/base/primitives/index.js';
import { beginHistory } from '../../../../lib/programs/offline/new-history.js';
import { DEFAULT_LIMITS } from '../../../../lib/consensus/state/index.js';
import { Driver, SESSION } from '../../consensus/state/support/driver.js';
import { Client } from '../../consensus/state/zookeeper/client.js';

const CLUSTER = 'c1' as ClusterId;

function formed(): Driver {
  const driver = new Driver();
  driver.run(
    { kind: 'cluster-init', clusterId: CLUSTER, limits: DEFAULT_LIMITS },
    { kind: 'session-open', session: SESSION, timeoutMs: 60_000 },
  );
  return driver;
}

function begin({ stateMachine, index, term }: Driver): void {
  beginHistory(
    { stateMachine, index, term },
    {
      members: ['m1' as MemberId],
      former: [],
      clusterId: CLUSTER,
      generation: 1,
      knownRevision: 0,
      wallMs: 0,
      leaseMs: 0,
      random: new SeededRandom(1),
    },
  );
}

describe('a new history, after a restore or a recovery', () => {
  it('has no session of the former one: whoever took a lock that is lost hears of it', () => {
    const driver = formed();
    const client = new Client(driver, 'a1');
    client.create('/e', 'ephemeral');
    client.create('/p');
    begin(driver);
    const { stateMachine } = driver;
    assert.deepEqual([stateMachine.sessions.size, stateMachine.coordination.size], [0, 0]);
    assert.deepEqual(stateMachine.tree.children('/'), ['p', 'zookeeper']);
  });

  it('begins where an alarm stood, too: it has one copy of the state', () => {
    const driver = formed();
    driver.done({ kind: 'alarm-raise', index: driver.index, digests: [] });
    begin(driver);
    assert.equal(driver.stateMachine.alarm, null);
    assert.equal(driver.stateMachine.sessions.size, 0);
  });
});
