import assert from 'node:assert/strict';
import { TepuiError, type ClusterId, type MemberId } from '../../../../lib/base/primitives/index.js';
import { Operator } from '../../../../lib/client/index.js';
import { member } from '../../interfaces/cli/harness.js';
import type { MasterConnection, StatusReply } from '../../../../lib/client/internal/index.js';
import type { api } from '../../../../lib/protocol/wire/index.js';
import { outcomeOf } from '../outcome.js';
import type { ServerEnd } from '../fake-connection.js';
import { ADDRESSES, FakeGroup } from '../fake-group.js';
import { VirtualWorld } from '../world.js';

/** What a member says while nobody leads. */
const LEADERLESS = {
  clusterId: null,
  self: null,
  members: [],
  leader: null,
  term: 3,
  revision: 0,
  trouble: '',
  alarms: [],
  warnings: [],
};

describe('the operator client', () => {
  let world: VirtualWorld;
  let group: FakeGroup;
  let operator: Operator;

  beforeEach(() => {
    world = new VirtualWorld();
    group = new FakeGroup();
    operator = new Operator({ addresses: ADDRESSES }, { dial: group.network.dial, world });
  });

  afterEach(() => {
    operator.close();
    assert.equal(world.armed, 0, 'a closed client leaves no timer');
    assert.equal(group.network.connections.size, 0, 'a closed client leaves no connection');
  });

  /** The addresses that got a change, or the error's code. */
  async function changeWithBadCertificates(bad: readonly string[]): Promise<string[] | string> {
    const served: string[] = [];
    const dial: typeof group.network.dial = (address) =>
      Object.assign(group.network.dial(address), {
        ready: (_timeoutMs: number, done: (error: TepuiError | null) => void) =>
          done(bad.includes(address) ? new TepuiError('TLS', 'the certificate is for another name') : null),
        call: () => Promise.resolve({ index: served.push(address) }),
      });
    operator = new Operator({ addresses: ADDRESSES }, { dial, world });
    return operator.removeAgent('a1').then(
      () => served,
      (error: TepuiError) => error.code,
    );
  }

  it('goes on to the next master when a certificate is not valid', async () => {
    assert.deepEqual(await changeWithBadCertificates(ADDRESSES.slice(0, 1)), [ADDRESSES[1]]);
  });

  it('fails without waiting when no certificate is valid', async () => {
    assert.equal(await changeWithBadCertificates(ADDRESSES), 'TLS');
  });

  it('gets the status under a name whose first master is frozen', async () => {
    group.answers.set('status', () => LEADERLESS);
    const [frozen, healthy] = ADDRESSES;
    const dial = (_name: string, ip: string = frozen): MasterConnection =>
      Object.assign(group.network.dial(ip), ip === frozen && { ready: () => undefined });
    const resolve = (): Promise<string[]> => Promise.resolve([frozen, healthy]);
    operator = new Operator({ addresses: ['name:1'] }, { dial: Object.assign(dial, { resolve }), world });
    assert.equal((await operator.status()).term, LEADERLESS.term);
    await world.settle();
  });

  it('gives one master the time that a large apply needs, and so does not send it again and again', async () => {
    const attemptsMs: number[] = [];
    const dial: typeof group.network.dial = (address) =>
      Object.assign(group.network.dial(address), {
        call: (_method: unknown, _request: unknown, timeoutMs: number) => {
          attemptsMs.push(timeoutMs);
          return Promise.reject(new TepuiError('INVALID_ARGUMENT', 'refused'));
        },
      });
    operator.close();
    operator = new Operator({ addresses: ADDRESSES }, { dial, world });
    for (const length of [1, 1000]) {
      const specs = Array.from({ length }, (_, i) => ({ name: `web-${i}`, command: 'run' }));
      await assert.rejects(operator.services.apply(specs), { code: 'INVALID_ARGUMENT' });
    }
    assert.deepEqual(
      attemptsMs.map((ms) => Math.floor(ms / 1000)),
      [3, 50],
    );
  });

  it('waits twice as long after each attempt that ran out of time, so slow masters still get to answer', async () => {
    const attemptsMs: number[] = [];
    const dial: typeof group.network.dial = (address) =>
      Object.assign(group.network.dial(address), {
        call: (_method: unknown, _request: unknown, timeoutMs: number) =>
          Promise.reject(
            new TepuiError(attemptsMs.push(timeoutMs) < 3 ? 'DEADLINE' : 'INVALID_ARGUMENT', 'as told'),
          ),
      });
    operator.close();
    operator = new Operator({ addresses: ADDRESSES, timeoutMs: 60_000 }, { dial, world });
    await assert.rejects(operator.tasks(), { code: 'INVALID_ARGUMENT' });
    assert.deepEqual(attemptsMs, [3000, 6000, 12_000]);
  });

  it('counts the time without a master from its first call', async () => {
    for (const address of ADDRESSES) group.network.conditions.set(address, 'refusing');
    await world.advance(3_600_000);
    const outcome = outcomeOf(operator.tasks());
    await world.advance(11_000);
    assert.match((await outcome).error!.message, /^no serving master for (9\.\d|10) s/);
  });

  it('repeats a read of the operator API whose answer got lost, but never a change', async () => {
    let asked = 0;
    group.answers.set('call', () => {
      if (++asked % 2 === 1) throw new TepuiError('OUTCOME_UNKNOWN', 'connection lost');
      return { type: 'GET_WEIGHTS', get_weights: {} };
    });
    assert.deepEqual(await operator.weights.list(), []);
    await assert.rejects(operator.weights.set({ web: 2 }), { code: 'OUTCOME_UNKNOWN' });
    assert.equal(asked, 3);
  });

  it('resumes a subscription at the next master after the last resume_index', async () => {
    const asked: unknown[] = [];
    const streams: ServerEnd<'generated'>[] = [];
    group.request = (stream, request) => {
      streams.push(stream as unknown as ServerEnd<'generated'>);
      asked.push([stream.address, (request as { request: unknown }).request]);
    };
    operator.subscribe({ event: () => {}, ended: assert.ifError });
    await world.settle();
    streams[0]!.reply({ type: 'HEARTBEAT', resume_index: '15' });
    await world.settle();
    group.network.kill('m1:1');
    await world.advance(10);
    assert.deepEqual(asked, [
      ['m1:1', { after_index: 0 }],
      ['m2:2', { after_index: 15 }],
    ]);
  });

  it('asks the next member for a list when the answer of one got lost', async () => {
    const asked: string[] = [];
    group.answers.set('listAgents', (address) => {
      asked.push(address);
      if (asked.length === 1) throw new TepuiError('OUTCOME_UNKNOWN', 'connection lost');
      return { index: 5, items: [] };
    });
    assert.deepEqual(await operator.agents(), { index: 5, items: [] });
    assert.deepEqual(asked, ['m1:1', 'm2:2']);
  });

  it('repeats a change only while it surely was not done', async () => {
    const asked: string[] = [];
    group.answers.set('killTask', (address) => {
      asked.push(address);
      throw new TepuiError(asked.length === 1 ? 'NO_LEADER' : 'OUTCOME_UNKNOWN', 'as told');
    });
    const { error } = await outcomeOf(operator.killTask('f', 't'));
    assert.equal(error?.code, 'OUTCOME_UNKNOWN');
    assert.deepEqual(asked, ['m1:1', 'm2:2']);
  });

  it('gives null for what a master leaves empty', async () => {
    group.answers.set('status', () => ({ self: { id: 'm1' } }));
    group.answers.set('listAgents', () => ({ items: [{ id: 'a' }] }));
    group.answers.set('changeMembers', () => ({ upkeep: {} }));
    const { clusterId, restored, members } = await operator.status();
    const { http, grpc, peer, zk, interruptions } = members[0]!;
    const { token } = await operator.changeMembers({ kind: 'show', value: true });
    const { leader } = await operator.transferLeadership();
    const agent = (await operator.agents()).items[0]!;
    assert.deepEqual(
      [clusterId, restored, http, grpc, peer, zk, interruptions, token, leader, agent.http],
      Array(10).fill(null),
    );
  });

  it('refuses a time that is missing or no whole number, which would be sent as 0', async () => {
    await assert.rejects(operator.killTask('f', 't', 0.5), { code: 'INVALID_ARGUMENT', message: /^graceMs/ });
    await assert.rejects(operator.changeMembers({ kind: 'setUpkeep', promoteAfterMs: 1 } as never), {
      code: 'INVALID_ARGUMENT',
      message: /^removeDeadAfterMs/,
    });
  });

  it('asks nobody else once it is closed', async () => {
    const asked: string[] = [];
    group.answers.set('killTask', (address) => {
      asked.push(address);
      operator.close();
      throw new TepuiError(asked.length === 1 ? 'NO_LEADER' : 'OUTCOME_UNKNOWN', 'as told');
    });
    assert.equal((await outcomeOf(operator.killTask('f', 't'))).error?.code, 'SHUTTING_DOWN');
    assert.deepEqual(asked, ['m1:1']);
  });

  it('does not know what became of a change that was sent when it is closed before the next attempt', async () => {
    group.answers.set('changeMembers', () => {
      throw new TepuiError('OUTCOME_UNKNOWN', 'as told');
    });
    const outcome = outcomeOf(operator.changeMembers({ kind: 'remove', value: 'm3' as MemberId }));
    await world.advance(100);
    operator.close();
    await world.advance(200);
    assert.equal((await outcome).error?.code, 'OUTCOME_UNKNOWN');
  });

  for (const [voters, code] of [
    [['m1', 'm3', 'm4'], undefined],
    [['m1', 'm2', 'm3'], 'OUTCOME_UNKNOWN'],
  ] as const) {
    it(`takes a replacement whose answer was lost for done only if the successor votes (${voters.join()})`, async () => {
      const refusals = ['OUTCOME_UNKNOWN', 'UNKNOWN_MEMBER'] as const;
      let asked = 0;
      group.answers.set('changeMembers', () => {
        const refusal = refusals[asked++];
        if (refusal !== undefined) throw new TepuiError(refusal, 'as told');
        return { voters, upkeep: {} };
      });
      const outcome = outcomeOf(
        operator.changeMembers({ kind: 'replace', member: 'm2' as MemberId, by: 'm4' as MemberId }),
      );
      await world.advance(1000);
      assert.deepEqual([(await outcome).error?.code, asked], [code, 3]);
    });
  }

  it('is told at once that an alarm stands: it may stand for long', async () => {
    group.answers.set('killTask', () => {
      throw new TepuiError('DIVERGED', 'as told');
    });
    assert.equal((await outcomeOf(operator.killTask('f', 't'))).error?.code, 'DIVERGED');
  });

  it('gives up after its time with NO_LEADER if a member answered', async () => {
    group.answers.set('listTasks', () => {
      throw new TepuiError('NO_LEADER', 'as told');
    });
    const outcome = outcomeOf(operator.tasks());
    await world.advance(11_000);
    assert.equal((await outcome).error?.code, 'NO_LEADER');
  });

  it('gives up with NO_LEADER if a member was reached and could not answer in time', async () => {
    for (const address of ['m1:1', 'm3:3']) group.network.conditions.set(address, 'refusing');
    group.answers.set('listTasks', () => {
      throw new TepuiError('DEADLINE', 'as told');
    });
    const outcome = outcomeOf(operator.tasks());
    await world.advance(11_000);
    const { error } = await outcome;
    assert.equal(error?.code, 'NO_LEADER');
    assert.match(error?.message ?? '', /m1:1 refused; m2:2 gave no answer in time; m3:3 refused/);
  });

  it('gives up with OUTCOME_UNKNOWN if an attempt at a change that it repeats got no answer', async () => {
    const codeOf = async (
      first: 'DEADLINE' | 'NO_LEADER',
      call: () => Promise<unknown>,
    ): Promise<unknown> => {
      let calls = 0;
      for (const method of ['apply', 'scaleService', 'listServices'])
        group.answers.set(method, () => {
          throw new TepuiError(calls++ === 0 ? first : 'NO_LEADER', 'as told');
        });
      const outcome = outcomeOf(call());
      await world.advance(11_000);
      return (await outcome).error?.code;
    };
    const { services } = operator;
    const web = { name: 'web', command: 'true' };
    assert.equal(await codeOf('DEADLINE', () => services.apply([web])), 'OUTCOME_UNKNOWN');
    assert.equal(await codeOf('DEADLINE', () => services.scale('web', 2)), 'OUTCOME_UNKNOWN');
    assert.equal(await codeOf('NO_LEADER', () => services.apply([web])), 'NO_LEADER');
    assert.equal(await codeOf('DEADLINE', () => services.apply([web], { dryRun: true })), 'NO_LEADER');
    assert.equal(await codeOf('DEADLINE', () => services.list()), 'NO_LEADER');
  });

  it('does not take a cluster for its own to which an address of a member leads from here', async () => {
    const at = (address: string): StatusReply => {
      const other = address === '127.0.0.1:5060';
      const one = member('m1', { grpc: '127.0.0.1:5060', role: other ? 'leader' : 'follower' });
      const two = member('m2', { grpc: 'm2:2', role: 'leader' });
      const term = other ? 9 : 3;
      const clusterId = (other ? 'dev' : 'production') as ClusterId;
      const self = address === 'm2:2' ? two : one;
      const members = other ? [one] : [one, two];
      return { ...LEADERLESS, restored: null, clusterId, self, members, leader: self.id, term };
    };
    group.answers.set('status', at);
    const near = new Operator({ addresses: ['m2:2'] }, { dial: group.network.dial, world });
    const { clusterId, leader, term, members, unanswered } = await near.status();
    near.close();
    assert.deepEqual({ clusterId, leader, term }, { clusterId: 'production', leader: 'm2', term: 3 });
    assert.deepEqual(
      members.map(({ id, role }) => [id, role]),
      [
        ['m1', 'unreachable'],
        ['m2', 'leader'],
      ],
    );
    assert.deepEqual(unanswered, [{ address: '127.0.0.1:5060', reason: 'belongs to another cluster' }]);
  });

  it('does not miss the private address of a member that has answered at a public one', async () => {
    const members = ['m1', 'm2', 'm3'].map((id) => member(id, { grpc: `private-${id}:1` }));
    for (const { grpc } of members) group.network.conditions.set(grpc!, 'stuck');
    group.answers.set('status', (address) => ({
      ...LEADERLESS,
      members,
      self: members.find(({ id }) => address.startsWith(id)),
    }));
    const status = await operator.status();
    assert.deepEqual(
      status.members.map(({ role }) => role),
      ['follower', 'follower', 'follower'],
    );
    assert.deepEqual(status.unanswered, []);
  });

  it('keeps a status within its time when a member does not answer', async () => {
    group.network.conditions.set('m3:3', 'stuck');
    group.answers.set('status', () => LEADERLESS);
    const status = await operator.status();
    assert.equal(status.term, 3);
    assert.deepEqual(status.unanswered, [{ address: 'm3:3', reason: 'no answer' }]);
  });

  it('asks a member that answered over the same connection again, and over a new one when that is lost', async () => {
    const lost = new Set<string>();
    group.answers.set('status', (address) => {
      if (lost.delete(address)) throw new TepuiError('OUTCOME_UNKNOWN', 'connection lost');
      return LEADERLESS;
    });
    await operator.status();
    const first = [...group.network.connections];
    await operator.status();
    assert.deepEqual([...group.network.connections], first);
    lost.add('m2:2');
    assert.deepEqual((await operator.status()).unanswered, []);
    const others = first.filter(({ address }) => address !== 'm2:2');
    assert.deepEqual(
      [...group.network.connections].filter((connection) => first.includes(connection)),
      others,
    );
    assert.equal(group.network.connections.size, first.length);
  });

  it('waits for the end of an election when a leader is asked for, and no longer than its time', async () => {
    const told = {
      clusterId: null,
      members: [],
      term: 3,
      revision: 0,
      trouble: '',
      alarms: [],
      warnings: [],
    };
    let asked = 0;
    group.answers.set('status', () => {
      const role = ++asked > 9 ? 'leader' : 'candidate';
      return { ...told, leader: null, self: { id: 'm2', role } };
    });
    const within = async (ms: number, ended: () => boolean): Promise<void> => {
      for (let passed = 0; passed < ms && !ended(); passed += 100) await world.advance(100);
    };
    const leaders: (string | null)[] = [];
    const ask = (): void => void operator.statusOnceLed().then(({ leader }) => leaders.push(leader));
    ask();
    await within(5000, () => leaders.length === 1);
    asked = -1000;
    ask();
    await within(11_000, () => leaders.length === 2);
    assert.deepEqual(leaders, ['m2', null]);
  });

  it('begins a snapshot anew at the next member when one is lost in the middle, however long it took', async () => {
    const streams: ServerEnd<'generated'>[] = [];
    group.request = (stream) => void streams.push(stream as unknown as ServerEnd<'generated'>);
    const heard: string[] = [];
    const saved = outcomeOf(
      operator.saveSnapshot({
        begin: (address) => void heard.push(address),
        data: (bytes) => void heard.push(Buffer.from(bytes).toString()),
      }),
    );
    await world.settle();
    streams[0]?.reply({ data: Buffer.from('half'), last: false });
    await world.advance(30_000);
    group.network.kill('m1:1');
    await world.advance(10);
    streams[1]?.reply({ data: Buffer.from('whole'), last: true });
    await world.advance(10);
    assert.equal((await saved).error?.message, undefined);
    assert.deepEqual(heard, ['m1:1', 'half', 'm2:2', 'whole']);
  });

  describe('following events', () => {
    let streams: ServerEnd<'generated'>[];
    let asked: number[];
    let heard: string[];

    beforeEach(() => {
      streams = [];
      asked = [];
      heard = [];
      group.onEvents = (stream, request) => {
        streams.push(stream);
        asked.push(request.after_index);
      };
    });

    function follow(afterIndex: number): () => void {
      return operator.events(afterIndex, {
        event: ({ index, event }) => heard.push(`${index} ${event.kind}`),
        interrupted: () => heard.push('interrupted'),
        ended: (error) => heard.push(error.code),
      });
    }

    function removed(index: number, value = 'a'): api.OperatorEvent {
      return { index, agent_removed: value };
    }

    it('resumes after the last index that it has seen', async () => {
      follow(10);
      await world.settle();
      streams[0]?.reply(removed(11));
      streams[0]?.reply({ index: 15, heartbeat: true });
      await world.settle();
      group.network.kill('m1:1');
      await world.advance(10);
      assert.deepEqual(asked, [10, 15]);
      assert.deepEqual(heard, ['11 agentRemoved', '15 heartbeat', 'interrupted']);
    });

    it('does not ask again for an index that a heartbeat has completed, which a restarted master lacks', async () => {
      follow(10);
      await world.settle();
      streams[0]?.reply(removed(12));
      streams[0]?.reply({ index: 12, heartbeat: true });
      await world.settle();
      group.network.sever('m1:1');
      await world.advance(10);
      assert.deepEqual(asked, [10, 12]);
    });

    it('does not miss what happens between the break and the resumption when it began with "from now on"', async () => {
      follow(0);
      await world.settle();
      streams[0]?.reply({ index: 20, heartbeat: true });
      await world.settle();
      group.network.sever('m1:1');
      await world.advance(10);
      assert.deepEqual(asked, [0, 20]);
    });

    it('misses none and repeats none of the events of one index when the stream breaks between them', async () => {
      follow(10);
      await world.settle();
      for (const agent of ['a', 'b']) streams[0]?.reply(removed(12, agent));
      await world.settle();
      group.network.sever('m1:1');
      await world.advance(10);
      assert.deepEqual(asked, [10, 11]);
      for (const agent of ['a', 'b', 'c']) streams[1]?.reply(removed(12, agent));
      streams[1]?.reply(removed(13));
      await world.settle();
      const events = heard.filter((line) => line !== 'interrupted');
      assert.deepEqual(
        events,
        ['12', '12', '12', '13'].map((index) => `${index} agentRemoved`),
      );
    });

    it('takes no task for the repetition of one with the same id in another framework', async () => {
      const changed = (frameworkId: string) => ({
        index: 12,
        task_changed: { id: 'job-0', framework_id: frameworkId },
      });
      follow(10);
      await world.settle();
      streams[0]?.reply(changed('a'));
      await world.settle();
      streams[0]?.end();
      await world.advance(100);
      for (const framework of ['a', 'b']) streams[1]?.reply(changed(framework));
      await world.settle();
      assert.deepEqual(heard, ['12 taskChanged', 'interrupted', '12 taskChanged']);
    });

    it('ends with OUT_OF_RANGE when no member keeps the events any more', async () => {
      group.onEvents = (stream, { after_index }) => {
        asked.push(after_index);
        stream.end(new TepuiError('OUT_OF_RANGE', 'the oldest kept is 500'));
      };
      follow(10);
      await world.advance(1000);
      assert.deepEqual(heard, ['OUT_OF_RANGE']);
      assert.deepEqual(asked, [10, 10, 10]);
    });

    it('goes on at a member that keeps the events when another was started after them', async () => {
      follow(10);
      await world.settle();
      streams[0]?.end(new TepuiError('OUT_OF_RANGE', 'the oldest kept is 500'));
      await world.advance(10);
      streams[1]?.reply(removed(11));
      await world.settle();
      assert.deepEqual(asked, [10, 10]);
      assert.deepEqual(heard, ['11 agentRemoved']);
    });

    it('leaves a member that is silent for 15 s', async () => {
      follow(10);
      await world.advance(14_000);
      assert.equal(asked.length, 1);
      group.network.conditions.set('m1:1', 'stuck');
      await world.advance(1500);
      assert.equal(streams.at(-1)?.address, 'm2:2');
    });

    it('ends with UNSUPPORTED at an event of a newer release', async () => {
      follow(10);
      await world.settle();
      streams[0]?.reply({ index: 11 });
      await world.settle();
      assert.deepEqual(heard, ['UNSUPPORTED']);
    });

    it('stops when told to', async () => {
      const stop = follow(10);
      await world.settle();
      stop();
      streams[0]?.reply(removed(11));
      await world.settle();
      assert.deepEqual(heard, []);
    });
  });
});
