import assert from 'node:assert/strict';
import type { LinkEvents, MasterConnector, MasterMessage } from '../../../../lib/agent/common/link.js';
import { AgentSession } from '../../../../lib/agent/control/session/session.js';
import { SESSION_TIMING } from '../../../../lib/agent/control/session/timing.js';
import type { AgentRegistration } from '../../../../lib/agent/common/types.js';
import {
  SeededRandom,
  type AgentId,
  type ClusterId,
  type Random,
} from '../../../../lib/base/primitives/index.js';
import { MasterDouble, shellTask } from '../../../support/agent/master-double.js';
import { quiet } from '../../../support/quiet.js';
import { VirtualTime } from '../../../support/virtual-time.js';

/** Streams whose other end is the test. */
class Wire implements MasterConnector {
  readonly streams: { address: string; events: LinkEvents; sent: string[]; open: boolean }[] = [];

  connect(address: string, _registration: AgentRegistration, events: LinkEvents) {
    const stream = { address, events, sent: [] as string[], open: true };
    this.streams.push(stream);
    return {
      send: (message: { kind: string }) => void stream.sent.push(message.kind),
      callFiles: () => assert.fail('a session sends no file'),
      close: () => void (stream.open = false),
    };
  }

  close(): void {}

  get last() {
    return this.streams.at(-1)!;
  }
}

describe('session with the masters', () => {
  let time: VirtualTime;
  let wire: Wire;
  let session: AgentSession;
  let events: string[];
  let agentId: AgentId | null;
  let clusterId: ClusterId | null;
  const registered = new MasterDouble().registered();

  beforeEach(() => {
    time = new VirtualTime();
    wire = new Wire();
    events = [];
    agentId = null;
    clusterId = null;
    start();
  });

  /** By default, the session draws the first address. */
  function start(present?: readonly string[], random: Random = { uint32: () => 0 }): void {
    session = new AgentSession({
      connector: wire,
      addresses: ['m1', 'm2', 'm3'],
      present,
      registration: () => ({ agentId, clusterId, tasks: [], executors: [] }) as unknown as AgentRegistration,
      timing: SESSION_TIMING,
      clock: time,
      timers: time,
      random,
      logger: quiet,
      events: {
        onRegistered: () => events.push('registered'),
        onDisconnected: () => events.push('disconnected'),
        onOrder: ({ kind }) => events.push(kind),
        onRemoved: (code) => events.push(`removed ${code}`),
        onForeign: () => events.push('foreign'),
      },
    });
    session.start();
  }

  const say = (message: MasterMessage): void => wire.last.events.onMessage(message);
  const refuse = (code: string): void => say({ kind: 'refused', code, message: 'because' });
  const addresses = (): string => wire.streams.map(({ address }) => address).join(' ');

  it('keeps its id, and pauses for 5 s, after a refusal that only an upgrade ends', () => {
    agentId = 'A1' as AgentId;
    refuse('UNSUPPORTED');
    time.advance(4_999);
    assert.equal(addresses(), 'm1');
    time.advance(100);
    assert.deepEqual([addresses(), events], ['m1 m2', []]);
  });

  it('tries the next address within 50 ms of the end of a stream', () => {
    say(registered);
    wire.last.events.onClosed('killed');
    time.advance(50);
    assert.equal(addresses(), 'm1 m2');
    assert.deepEqual(events, ['registered', 'disconnected']);
  });

  for (const [title, masters, expected] of [
    ['tries a master that has left only after the present ones', ['m1', 'm3'], 'm1 m3 m1 m2'],
    ['keeps the order of addresses that the masters do not advertise', ['other', 'm3'], 'm1 m2 m3 m1'],
  ] as const)
    it(title, () => {
      say(registered);
      say({ kind: 'heartbeat', revision: 1, masters });
      for (let i = 0; i < 3; i++) {
        wire.last.events.onClosed('refused');
        time.advance(500);
      }
      assert.equal(addresses(), expected);
    });

  it('goes to any of the other masters when it loses one, so that they share the agents', () => {
    const moves = new Set<string>();
    for (let seed = 1; seed <= 50; seed++) {
      session.stop();
      wire = new Wire();
      start(undefined, new SeededRandom(seed));
      say(registered);
      say({ kind: 'heartbeat', revision: 1, masters: ['m1', 'm2', 'm3'] });
      wire.last.events.onClosed('killed');
      time.advance(50);
      moves.add(addresses());
    }
    assert.deepEqual([...moves].sort(), ['m1 m2', 'm1 m3', 'm2 m1', 'm2 m3', 'm3 m1', 'm3 m2']);
  });

  it('tries one former master after each round of the present ones', () => {
    say(registered);
    say({ kind: 'heartbeat', revision: 1, masters: ['m1'] });
    for (let i = 0; i < 5; i++) {
      wire.last.events.onClosed('refused');
      time.advance(1500);
    }
    assert.equal(addresses(), 'm1 m1 m2 m1 m3 m1');
  });

  it('begins with the masters that were present when the agent last ran', () => {
    session.stop();
    wire = new Wire();
    start(['m2', 'm3']);
    for (let i = 0; i < 2; i++) {
      wire.last.events.onClosed('refused');
      time.advance(500);
    }
    assert.equal(addresses(), 'm2 m3 m2');
  });

  it('lets frameworks go first when it loses its master in a large cluster, but not when an attempt fails', () => {
    say({ ...registered, heartbeatMs: 1000, timeoutMs: 75_000 });
    say({ kind: 'heartbeat', revision: 1, intervalMs: 9000 });
    wire.last.events.onClosed('killed');
    time.advance(500);
    assert.equal(addresses(), 'm1');
    time.advance(2800);
    assert.equal(addresses(), 'm1 m2');
    wire.last.events.onClosed('refused');
    time.advance(100);
    assert.equal(addresses(), 'm1 m2 m3');
  });

  it('registers where every answer takes five seconds, by a slow network or thousands of others', () => {
    for (let waited = 0; waited < 60_000 && !session.isRegistered; waited += 100) {
      const { events: stream } = wire.last;
      time.after(5_000, () => stream.onMessage(registered));
      time.advance(100);
    }
    assert.equal(session.isRegistered, true);
  });

  it('goes around all addresses, ever more slowly but at least once a second', () => {
    for (let i = 0; i < 20; i++) {
      wire.last.events.onClosed('refused');
      time.advance(1000);
    }
    assert.equal(wire.streams.length, 21);
    assert.ok(addresses().startsWith('m1 m2 m3 m1'));
    assert.equal(wire.streams.filter(({ open }) => open).length, 1);
  });

  it('goes on to the next master when one has no leader', () => {
    refuse('NO_LEADER');
    time.advance(50);
    assert.equal(addresses(), 'm1 m2');
    assert.deepEqual(events, []);
  });

  it('waits for as long as a master says that its registration is in the queue', () => {
    for (let seconds = 0; seconds < 60; seconds++) {
      say({ kind: 'heartbeat', revision: 0 });
      time.advance(1000);
    }
    say(registered);
    assert.deepEqual([addresses(), events], ['m1', ['registered']]);
  });

  it('waits in the queue for three of the intervals that the master names', () => {
    say({ kind: 'heartbeat', revision: 0, intervalMs: 18_000 });
    time.advance(53_000);
    assert.equal(addresses(), 'm1');
    time.advance(1100);
    assert.equal(addresses(), 'm1 m2');
  });

  it('sends heartbeats at the interval that the master last named, and expects them as seldom', () => {
    say({ ...registered, heartbeatMs: 1000, timeoutMs: 75_000 });
    say({ kind: 'heartbeat', revision: 1, intervalMs: 9000 });
    time.advance(20_000);
    assert.deepEqual([addresses(), wire.last.sent.length], ['m1', 3]);
  });

  it('does not take its own pause for the silence of its master', () => {
    say({ ...registered, heartbeatMs: 1000, timeoutMs: 15_000 });
    time.freeze(10_000);
    time.advance(100);
    assert.deepEqual(events, ['registered']);
  });

  it('leaves a master that does not answer the registration', () => {
    say(registered);
    wire.last.events.onClosed('killed');
    time.advance(SESSION_TIMING.registerTimeoutMs + 100);
    assert.equal(addresses(), 'm1 m2 m3');
    assert.equal(wire.streams[1]!.open, false);
  });

  it('waits four times as long for the answer to its very first registration', () => {
    time.advance(4 * SESSION_TIMING.registerTimeoutMs - 1);
    assert.equal(addresses(), 'm1');
    time.advance(51);
    assert.equal(addresses(), 'm1 m2');
  });

  /** The seconds for which the agent stays at each of four masters that do not answer. */
  function waitsForSilentMasters(connects: boolean): number[] {
    return Array.from({ length: 4 }, () => {
      const [stream, sinceMs] = [wire.last, time.monotonicMs()];
      if (connects) stream.events.onConnected!();
      while (wire.last === stream) time.advance(10);
      return Math.floor((time.monotonicMs() - sinceMs) / 1000);
    });
  }

  it('waits ever longer at masters that take its connection, since it may be in their accept backlog', () => {
    assert.deepEqual(waitsForSilentMasters(true), [12, 24, 48, 48]);
  });

  it('does not wait longer for hosts that do not take its connection', () => {
    assert.deepEqual(waitsForSilentMasters(false), [12, 12, 12, 12]);
  });

  it('does not wait so long in a backlog that it would be marked unreachable', () => {
    say({ ...registered, timeoutMs: 15_000 });
    wire.last.events.onClosed('killed');
    time.advance(50);
    assert.deepEqual(waitsForSilentMasters(true), [3, 6, 12, 12]);
  });

  it('counts its wait from the moment of the connection', () => {
    time.advance(11_000);
    wire.last.events.onConnected!();
    time.advance(11_000);
    assert.equal(addresses(), 'm1');
  });

  it('leaves a master that falls silent before the group gives the agent up', () => {
    say(registered);
    time.advance(registered.timeoutMs / 2);
    assert.equal(wire.streams.length > 1, true);
    assert.deepEqual(events, ['registered', 'disconnected']);
  });

  it('sends heartbeats, and stays while it hears some', () => {
    say(registered);
    for (let i = 0; i < 20; i++) {
      time.advance(registered.heartbeatMs);
      say({ kind: 'heartbeat', revision: 1 });
    }
    assert.equal(addresses(), 'm1');
    assert.deepEqual(
      wire.last.sent,
      Array.from({ length: 20 }, () => 'heartbeat'),
    );
  });

  it('does not listen to a stream it has left', () => {
    const [first] = wire.streams;
    say(registered);
    first!.events.onClosed('cut');
    time.advance(50);
    first!.events.onMessage({ kind: 'launch', task: shellTask('t', ''), revision: 1 });
    first!.events.onMessage(registered);
    first!.events.onClosed('again');
    assert.deepEqual(events, ['registered', 'disconnected']);
    assert.equal(wire.last.open, true);
  });

  it('takes no order before it is registered', () => {
    say({ kind: 'launch', task: shellTask('t', ''), revision: 1 });
    assert.deepEqual(events, []);
    assert.equal(wire.streams[0]!.open, false);
  });

  it('stops and says so when the group has removed the agent', () => {
    agentId = 'A1' as AgentId;
    refuse('AGENT_REMOVED');
    time.advance(10_000);
    assert.deepEqual(events, ['removed AGENT_REMOVED']);
    assert.equal(wire.streams.length, 1);
    assert.equal(time.timerCount, 0);
  });

  it('stops if it has no tasks and the masters belong to another group, whoever notices it', () => {
    clusterId = 'mine' as ClusterId;
    say(registered);
    session.start();
    refuse('FOREIGN_CLUSTER');
    assert.deepEqual(events, ['foreign', 'foreign']);
    assert.equal(time.timerCount, 0);
  });

  it('does not accept another agent id than its own', () => {
    agentId = 'A2' as AgentId;
    say(registered);
    assert.deepEqual(events, []);
    assert.equal(wire.streams[0]!.open, false);
  });

  it('leaves no timer behind when it is stopped', () => {
    say(registered);
    session.stop();
    assert.equal(time.timerCount, 0);
    assert.equal(wire.last.open, false);
    assert.deepEqual(events, ['registered', 'disconnected']);
  });
});
