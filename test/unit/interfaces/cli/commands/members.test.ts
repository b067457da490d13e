import assert from 'node:assert/strict';
import { TepuiError } from '../../../../../lib/base/primitives/index.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';
import type { ChangeMembersReply } from '../../../../../lib/client/index.js';
import { camel } from '../../../../../lib/client/operator/camel.js';
import { Harness, answerStatus, member } from '../harness.js';

const AUTOPILOT = {
  promoteAfterMs: 2000,
  removeDeadAfterMs: 0,
  unstableLosses: 6,
  unstableWindowMs: 600_000,
};
const TOKEN = `0123456789abcdef.${'5'.repeat(48)}`;

function answer(change: object = {}): ChangeMembersReply {
  const nobody = { voters: ['m1', 'm2'], learners: [], token: null, tokenExpiresMs: 0 };
  return { index: 77, upkeep: AUTOPILOT, ...nobody, ...change } as unknown as ChangeMembersReply;
}

describe('tepui members', () => {
  let harness: Harness;
  let asked: api.ChangeMembersRequest[];
  let addresses: string[];
  let reply: (request: api.ChangeMembersRequest, address: string) => ChangeMembersReply;

  beforeEach(() => {
    harness = new Harness();
    asked = [];
    addresses = [];
    reply = () => answer();
    harness.group.answers.set('changeMembers', (address, request) => {
      asked.push(request as api.ChangeMembersRequest);
      addresses.push(address);
      return reply(request as api.ChangeMembersRequest, address);
    });
  });

  it('add prints the command that the new master is started with', async () => {
    answerStatus(harness.group, 'm1');
    reply = () => answer({ token: TOKEN, tokenExpiresMs: 5 });
    const { out, exitCode } = await harness.run('members', 'add', 'm4', '--replaces', 'm2');
    assert.equal(exitCode, 0);
    assert.deepEqual(asked, [{ add: { id: 'm4', replaces: 'm2' } }]);
    assert(
      out.includes(`tepui master --join ${TOKEN} --id m4 --data-dir DIR --masters 10.0.0.1:5070\n`),
      out,
    );
  });

  it('add --json has the token, its end, and where to join', async () => {
    answerStatus(harness.group, 'm1');
    reply = () => answer({ token: TOKEN, tokenExpiresMs: 5 });
    await harness.run('members', 'add', '--json');
    const members = ['10.0.0.1:5070', '10.0.0.2:5070', '10.0.0.3:5070'];
    assert.deepEqual(harness.lines(), [{ index: 77, token: TOKEN, expiresAtMs: 5, members }]);
  });

  for (const verb of ['remove', 'promote', 'demote'] as const) {
    it(`${verb} takes a member and says who is in the group then`, async () => {
      reply = () => answer({ voters: ['m1'], learners: ['m2', 'm3'] });
      const { out } = await harness.run('members', verb, 'm3');
      assert.deepEqual(asked, [{ [verb]: 'm3' }]);
      assert.equal(out, 'm1 votes; m2, m3 learn\n');
    });
  }

  describe('during an upgrade', () => {
    const WARNING = /m3 is the last old master: once it has left, only a backup takes the cluster back/;

    function runReleases(...releases: string[]): void {
      const members = releases.map((release, i) => member(`m${i + 1}`, { release }));
      answerStatus(harness.group, 'm1');
      const status = harness.group.answers.get('status')!;
      harness.group.answers.set('status', (address, request) => ({
        ...(status(address, request) as object),
        members,
        self: members.find(({ grpc }) => grpc === address),
      }));
    }

    for (const words of ['remove m3', 'replace m3 m4', 'replace m3', 'add --replaces m3']) {
      it(`${words} warns a script if m3 is the last old master`, async () => {
        runReleases('0.5.0', '0.5.0', '0.4.0');
        const { exitCode, err } = await harness.run('members', ...words.split(' '));
        assert.deepEqual([exitCode, asked.length], [0, 1]);
        assert.match(err, WARNING);
      });

      it(`${words} asks on a terminal, and changes nothing without a yes`, async () => {
        runReleases('0.5.0', '0.5.0', '0.4.0');
        const questions: string[] = [];
        Object.assign(harness.io, { ask: async (text: string) => String(questions.push(text)) });
        const { exitCode } = await harness.run('members', ...words.split(' '));
        assert.deepEqual([exitCode, asked], [2, []]);
        assert.match(questions.join(), WARNING);
      });
    }

    it('remove is silent if an old master remains', async () => {
      for (const releases of [
        ['0.5.0', '0.4.0', '0.4.0'],
        ['0.5.0', '0.4.0', '0.5.0'],
        ['0.4.0', '0.4.0', '0.4.0'],
      ]) {
        runReleases(...releases);
        const { exitCode, err } = await harness.run('members', 'remove', 'm3');
        assert.deepEqual([exitCode, err], [0, '']);
      }
    });
  });

  it('replace takes two members, or prints a token for the second', async () => {
    await harness.run('members', 'replace', 'm2', 'm4');
    answerStatus(harness.group, 'm1');
    reply = () => answer({ token: TOKEN });
    await harness.run('members', 'replace', 'm2');
    assert.deepEqual(asked, [{ replace: { member: 'm2', by: 'm4' } }, { add: { id: '', replaces: 'm2' } }]);
  });

  it('--json is the same for every change', async () => {
    await harness.run('members', 'remove', 'm3', '--json');
    assert.deepEqual(harness.lines(), [{ index: 77, voters: ['m1', 'm2'], learners: [] }]);
  });

  it('a refusal is exit code 3 and changes nothing', async () => {
    reply = () => {
      throw new TepuiError('QUORUM_AT_RISK', '2 voters, 1 reachable after removal of m2, 2 needed');
    };
    const { exitCode, err } = await harness.run('members', 'remove', 'm2');
    assert.equal(exitCode, 3);
    assert.match(err, /2 voters, 1 reachable after removal of m2, 2 needed \[QUORUM_AT_RISK\]/);
    assert.equal(asked.length, 1);
  });

  it('a removal that the removed member cannot tell the end of is confirmed by another one', async () => {
    reply = (request, address) => {
      if (request.show) return answer();
      if (address === addresses[0]) throw new TepuiError('OUTCOME_UNKNOWN', 'the leader was lost');
      throw new TepuiError('UNKNOWN_MEMBER', 'm1 is not one of m2, m3');
    };
    const { exitCode, out } = await harness.run('members', 'remove', 'm1');
    assert.equal(exitCode, 0);
    assert.equal(out, 'm1, m2 vote\n');
    assert.deepEqual(asked.flatMap(Object.keys), ['remove', 'remove', 'show']);
    assert.notEqual(addresses[1], addresses[0]);
  });

  it('a member that was unknown from the beginning is refused', async () => {
    reply = () => {
      throw new TepuiError('UNKNOWN_MEMBER', 'm9 is not one of m1, m2');
    };
    assert.equal((await harness.run('members', 'remove', 'm9')).exitCode, 3);
  });

  it('a change of which nobody can tell the end is exit code 4', async () => {
    reply = () => {
      throw new TepuiError('OUTCOME_UNKNOWN', 'the leader was lost');
    };
    assert.equal((await harness.run('members', 'demote', 'm2')).exitCode, 4);
  });

  it('policy without flags changes nothing', async () => {
    const { out } = await harness.run('members', 'policy');
    assert.deepEqual(asked, [{ show: true }]);
    assert.equal(
      out,
      'promote-after        2 s\nremove-dead-after    off\ndemote-after-losses  6 within 600 s\n',
    );
  });

  it('policy changes what its flags name and leaves the rest', async () => {
    await harness.run('members', 'policy', '--promote-after', 'off', '--loss-window', '60');
    assert.deepEqual(camel(asked[1]), {
      setUpkeep: { ...AUTOPILOT, promoteAfterMs: 0, unstableWindowMs: 60_000 },
    });
  });

  it('policy refuses what is no number', async () => {
    const { exitCode, err } = await harness.run('members', 'policy', '--promote-after', 'soon');
    assert.equal(exitCode, 2);
    assert.match(err, /--promote-after must be seconds, or a duration .* not "soon"/);
    assert.deepEqual(asked, []);
  });
});
