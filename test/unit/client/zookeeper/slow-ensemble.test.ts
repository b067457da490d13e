import assert from 'node:assert/strict';
import { SeededRandom } from '../../../../lib/base/primitives/index.js';
import { ZooKeeperSession } from '../../../../lib/client/zookeeper/session.js';
import type { ConnectWire } from '../../../../lib/client/zookeeper/wire.js';
import { OP } from '../../../../lib/protocol/wire/zookeeper/index.js';
import { VirtualTime } from '../../../support/virtual-time.js';

describe('a ZooKeeper client whose four servers grant no session', () => {
  /** Returns how long the client waits for each of the servers. */
  function waitsMs(acceptsConnections: boolean): number[] {
    const time = new VirtualTime();
    const waits: number[] = [];
    const connect: ConnectWire = (_, listener) => {
      const sinceMs = time.monotonicMs();
      if (acceptsConnections) time.after(1, () => listener.open());
      return { send() {}, destroy: () => void waits.push(time.monotonicMs() - sinceMs) };
    };
    const ignore = (): void => {};
    const session = new ZooKeeperSession(
      { servers: ['a:1', 'b:1', 'c:1', 'd:1'], sessionTimeoutMs: 10_000, credentials: [] },
      { connect, world: { clock: time, timers: time, random: new SeededRandom(1) } },
      { event: ignore, interrupted: ignore, resumed: ignore, ended: ignore },
    );
    session.submit({ op: OP.sync, path: '/' }, 'sync', 60_000, ignore);
    time.advance(20_000);
    return waits.slice(0, 4);
  }

  it('waits twice as long after each server that has accepted the connection, since all wait for the same commit', () => {
    assert.deepEqual(waitsMs(true), [1000, 2000, 4000, 8000]);
  });

  it('waits one second for each host that is off', () => {
    assert.deepEqual(waitsMs(false), [1000, 1000, 1000, 1000]);
  });
});
