import assert from 'node:assert/strict';
import { TepuiError } from '../../../../../lib/base/primitives/index.js';
import type { master } from '../../../../../lib/client/index.js';
import { Harness } from '../harness.js';

const AGENT = { id: 'agent-1', name: 'a1', hostname: 'host' };

describe('the commands that share a cluster', () => {
  let harness: Harness;
  let calls: master.Call[];

  beforeEach(() => {
    harness = new Harness();
    calls = [];
    harness.group.answers.set('call', (_, call) => {
      calls.push(call as master.Call);
      return { type: 'UNKNOWN' };
    });
  });

  /** Each look at the agents after the drain call gets the next step. Null: the agent is gone. */
  function drainSteps(...steps: ((() => never) | readonly [mode: string, tasks: number] | null)[]): void {
    harness.group.answers.set('listAgents', () => {
      const step =
        calls.length === 0 ? (['active', 2] as const) : steps.length > 1 ? steps.shift() : steps[0];
      if (typeof step === 'function') return step();
      return { index: 1, items: step ? [{ ...AGENT, mode: step[0], tasks: step[1] }] : [] };
    });
  }

  for (const [argv, message] of [
    [['quota', 'set', 'web'], /give --guarantee, --limit or both/],
    [['quota', 'set', 'web', '--limit', 'cpus=2'], /--limit: resource "cpus=2": write name:value/],
    [['quota', 'set', 'web', '--limit', 'ports:[1-2]'], /write ports as a number/],
    [['quota', 'set', 'web', '--guarantee', 'cpus:1;cpus:2'], /cpus is given twice/],
    [['weights', 'set', 'web=2', 'db'], /"db" must have the form role=weight/],
    [['weights', 'set', 'web=0'], /the weight of web must be a number above 0/],
    [['reserve', 'a1', 'cpus:1'], /name one role/],
    [['reserve', 'a1', 'cpus(web):1;mem(db):1'], /name one role/],
    [['unreserve', 'a1', 'cpus(web):1', '--role', 'db'], /name one role/],
    [
      ['volumes', 'create', 'a1', 'v', '--role', 'db', '--size', 'big'],
      /--size must be above 0: a number of megabytes/,
    ],
    [['agents', 'drain', 'a1', '--deadline', 'soon'], /--deadline must be seconds, or a duration/],
  ] as const) {
    it(`refuse ${argv.join(' ')} before they call a master`, async () => {
      const { exitCode, err } = await harness.run(...argv);
      assert.match(err, message);
      assert.deepEqual([exitCode, calls], [2, []]);
    });
  }

  it('follow a drain through an election, and print each change once', async () => {
    const election = (): never => {
      throw new TepuiError('NO_LEADER', 'election');
    };
    drainSteps(
      ['draining', 2],
      ['draining', 2],
      ...Array.from({ length: 20 }, () => election),
      ['draining', 1],
      ['drained', 0],
    );
    const { exitCode, out } = await harness.run(
      'agents',
      'drain',
      'a1',
      '--deadline',
      '1.5m',
      '--timeout',
      '0.5',
    );
    assert.equal(
      out,
      'agent a1 is draining: 2 tasks left\nagent a1 is draining: 1 task left\nagent a1 is drained\n',
    );
    assert.equal(exitCode, 0);
    const drain_agent = {
      agent_id: { value: 'agent-1' },
      mark_gone: false,
      deadline: { seconds: '90', nanos: 0 },
    };
    assert.deepEqual(calls, [{ type: 'DRAIN_AGENT', drain_agent }]);
  });

  it('wait for the removal of an agent with --mark-gone', async () => {
    harness.group.answers.set('listVolumes', () => ({ volumes: [] }));
    drainSteps(['drained', 0], null);
    assert.equal((await harness.run('agents', 'drain', 'a1', '--mark-gone', '--json')).exitCode, 0);
    assert.deepEqual(harness.lines().at(-1), { agentId: 'agent-1', mode: 'removed', tasks: 0 });
  });

  it('exit with 1 when somebody cancels the drain', async () => {
    drainSteps(['draining', 2], ['active', 2]);
    const { exitCode, err } = await harness.run('agents', 'drain', 'a1');
    assert.deepEqual([exitCode, err], [1, 'tepui: the drain was cancelled\n']);
  });
});
