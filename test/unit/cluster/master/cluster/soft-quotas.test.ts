import assert from 'node:assert/strict';
import { utf8Encode, type SessionId } from '../../../../../lib/base/primitives/index.js';
import { MASTER_LIMITS } from '../../../../../lib/cluster/master/index.js';
import { OPEN_ACL, type TreeOp } from '../../../../../lib/consensus/state/index.js';
import { M1 } from '../../../consensus/state/support/driver.js';
import { PASSWORD, remove, set } from '../../../consensus/state/zookeeper/client.js';
import { quiet } from '../../../../support/quiet.js';
import { World } from '../world.js';

const { lookMs, perLook } = MASTER_LIMITS.softQuotas;
const session = '0000000000000001' as SessionId;

describe('a soft quota', () => {
  let world: World;
  let told: object[];

  beforeEach(() => {
    told = [];
    const warn = (fields: object, text: string): void => {
      if (text === 'soft quota exceeded') told.push(fields);
    };
    world = new World({ members: 3, logger: { ...quiet, warn } });
    world.settle();
    const arrival = { password: PASSWORD, timeoutMs: 3_600_000, identities: [], member: M1 };
    world.commit({ kind: 'coordination-open', session, ...arrival });
  });

  function write(op: TreeOp): void {
    const result = world.commit({
      kind: 'coordination-write',
      session,
      attachment: 1,
      multi: false,
      ops: [op],
    });
    assert.ok(result.ok, JSON.stringify(result));
  }

  function create(path: string, text: string = ''): void {
    write({ op: 'create', path, data: utf8Encode(text), acl: OPEN_ACL, mode: 'persistent', ttlMs: 0 });
  }

  function limited(path: string, limits: string): void {
    create(path);
    create(`/zookeeper/quota${path}`);
    create(`/zookeeper/quota${path}/zookeeper_limits`, limits);
    create(`/zookeeper/quota${path}/zookeeper_stats`);
  }

  it('is told to the log of the leader when the nodes are more than it, and once only', () => {
    limited('/q', 'count=2,bytes=-1');
    create('/q/a', 'xyz');
    world.advance(2 * lookMs);
    assert.deepEqual(told, []);
    create('/q/b');
    world.advance(5 * lookMs);
    assert.deepEqual(told, [{ path: '/q', count: 3, countLimit: 2, bytes: 3, bytesLimit: -1 }]);
  });

  it('of bytes is told again when they were fewer in between', () => {
    limited('/q', 'count=-1,bytes=2');
    for (const text of ['abc', 'a', 'abc']) {
      write(set('/q', -1, utf8Encode(text)));
      world.advance(2 * lookMs);
    }
    assert.equal(told.length, 2);
  });

  it('that was taken away is not told', () => {
    limited('/q', 'count=0,bytes=-1');
    write(remove('/zookeeper/quota/q/zookeeper_limits'));
    world.advance(2 * lookMs);
    assert.deepEqual(told, []);
    assert.equal(world.stateMachine.quotas.paths().next().done, true);
  });

  it('is one of some that each look takes, until all were looked at', () => {
    for (let i = 0; i <= perLook; i++) limited(`/q${i}`, 'count=0,bytes=-1');
    world.advance(lookMs);
    assert.equal(told.length, perLook);
    world.advance(5 * lookMs);
    assert.equal(told.length, perLook + 1);
  });
});
