import assert from 'node:assert/strict';
import type { MemberId } from '../../../../lib/base/primitives/index.js';
import { PUSH_TOPICS } from '../../../../lib/cluster/master/index.js';
import type { Replica, ReplicaListeners } from '../../../../lib/consensus/replica/index.js';
import type { PeerHello } from '../../../../lib/consensus/transport/index.js';
import type { TimelineEntry } from '../../../../lib/platform/observe/timeline/event.js';
import {
  MasterEvents,
  RECONNECT_MS,
  withoutRepeatedReports,
} from '../../../../lib/platform/observe/timeline/master-events.js';
import { VirtualTime } from '../../../support/virtual-time.js';

const M2 = 'm2' as MemberId;

/** What m1 records about m2, to which it is connected at first. */
function watch() {
  const time = new VirtualTime();
  const events: TimelineEntry[] = [];
  const members = [{ id: M2 }];
  let listeners!: ReplicaListeners;
  const replica = {
    memberId: 'm1',
    status: () => ({ members }),
    listen: (given: ReplicaListeners) => void (listeners = given),
  } as unknown as Replica;
  new MasterEvents({ replica, clock: time, timers: time }, (event) => events.push(event)).start();
  const up = (boot: number) => listeners.peerUp!({ memberId: M2, boot } as PeerHello);
  up(1);
  return {
    time,
    events,
    members,
    up,
    down: () => listeners.peerDown!(M2),
    announceStop: () => listeners.push!(M2, PUSH_TOPICS.stopping, new Uint8Array()),
    words: () => {
      time.advance(RECONNECT_MS);
      return events.map(({ event }) => event);
    },
  };
}

describe("a master's events about another master", () => {
  it('date a loss from the end of the connection, once however often a dial fails', () => {
    const { time, events, down, up, words } = watch();
    const lostMs = time.wallMs();
    down();
    time.advance(RECONNECT_MS);
    down();
    up(1);
    assert.deepEqual(words(), ['unreachable', 'returned']);
    assert.deepEqual([events[0]!.timeMs, events[0]!.severity], [lostMs, 'error']);
  });

  it('leave out a connection that comes back at once to the same process', () => {
    const { down, up, words } = watch();
    down();
    up(1);
    assert.deepEqual(words(), []);
  });

  it('have a crash, however fast the master restarts', () => {
    const { down, up, words } = watch();
    down();
    up(2);
    assert.deepEqual(words(), ['unreachable', 'returned']);
  });

  it('have no failure for a stop that was announced, but for a later crash', () => {
    const { announceStop, down, up, words } = watch();
    announceStop();
    down();
    up(1);
    down();
    assert.deepEqual(words(), ['stopped']);
    up(2);
    down();
    assert.deepEqual(words(), ['stopped', 'returned', 'unreachable']);
  });

  it('leave out a master that was removed', () => {
    const { members, down, words } = watch();
    down();
    members.pop();
    assert.deepEqual(words(), []);
  });

  it('count once if two masters report them, and again for a later outage or another process', () => {
    const { events, down, words } = watch();
    down();
    words();
    const report = (timeMs: number, boot: number) => ({ ...events[0]!, timeMs, boot });
    assert.deepEqual(
      withoutRepeatedReports([report(0, 1), report(40, 1), report(60_000, 1), report(61_000, 2)]),
      [report(0, 1), report(60_000, 1), report(61_000, 2)],
    );
  });
});
