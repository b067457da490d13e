import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { TepuiError } from '../../../../../lib/base/primitives/index.js';
import { Harness, answerStatus } from '../harness.js';

const AGENT = {
  id: 'agent-1',
  name: 'a1',
  hostname: 'host',
  state: 'registered',
  total: [
    { name: 'cpus', value: 4 },
    { name: 'mem', value: 4096 },
  ],
  used: [
    { name: 'cpus', value: 0.5 },
    { name: 'mem', value: 160 },
  ],
  totalNonScalar: [],
  usedNonScalar: [],
  mode: 'active',
  notEnforced: [],
  release: '0.6.0+1a2b3c4d',
  protocol: 2,
  warnings: [],
  tasks: 5,
  http: null,
  master: 'm1',
};

const FRAMEWORK = {
  id: 'framework-1',
  name: 'sample',
  state: 'connected',
  roles: ['*'],
  used: [{ name: 'cpus', value: 0.5 }],
  activeTasks: 5,
  failoverTimeoutMs: 3_600_000,
  master: 'm2',
};

const TASK = {
  id: 'long-0.0',
  name: 'long-0.0',
  frameworkId: 'framework-1',
  agentId: 'agent-1',
  state: 'TASK_RUNNING',
  reason: '',
  message: '',
  resources: [
    { name: 'cpus', value: 0.1 },
    { name: 'mem', value: 32 },
  ],
  nonScalar: [],
  unacknowledgedUpdates: 0,
  launchedIndex: 77,
  launchedAtMs: 1000,
};

describe('tepui agents, frameworks, tasks, members', () => {
  let harness: Harness;

  beforeEach(() => {
    harness = new Harness();
    harness.group.answers.set('listAgents', () => ({ index: 9, items: [AGENT] }));
    harness.group.answers.set('listFrameworks', () => ({ index: 9, items: [FRAMEWORK] }));
    harness.group.answers.set('listTasks', () => ({ index: 9, items: [TASK] }));
  });

  it('set up at most one number format, however many rows they print', async () => {
    const items = Array.from({ length: 1000 }, (_, i) => ({ ...TASK, id: `task-${i}` }));
    harness.group.answers.set('listTasks', () => ({ index: 9, items }));
    const setUps = [mock.method(Intl, 'NumberFormat'), mock.method(Number.prototype, 'toLocaleString')];
    try {
      assert.match((await harness.run('tasks')).out, /^task-999 .* 0\.1 +32 MB /m);
      const count = setUps.reduce((sum, one) => sum + one.mock.callCount(), 0);
      assert.ok(count <= 1, `${count} number formats were set up`);
    } finally {
      for (const one of setUps) one.mock.restore();
    }
  });

  it('print the same with `list` as without a verb, wherever the flags stand', async () => {
    for (const line of ['frameworks --json', 'frameworks list --json', 'frameworks --json list'])
      assert.equal((await harness.run(...line.split(' '))).exitCode, 0);
    const [bare, ...listed] = harness.lines();
    assert.deepEqual(listed, [bare, bare]);
  });

  it('show one item by its id or name', async () => {
    for (const line of ['agents --json', 'agents show a1 --json', 'agents show agent-1 --json'])
      await harness.run(...line.split(' '));
    const [list, ...shown] = harness.lines() as [{ items: unknown[] }, unknown, unknown];
    assert.deepEqual(shown, [list.items[0], list.items[0]]);
    assert.match(
      (await harness.run('frameworks', 'show', 'sample')).out,
      /^used +cpus:0.5\nactive tasks +5\nfailover timeout +1 h$/m,
    );
    assert.match(
      (await harness.run('tasks', 'show', 'long-0.0')).out,
      /^launched at +1970-01-01T00:00:01.000Z$/m,
    );
  });

  it('refuse to show what is not there, or is there twice', async () => {
    harness.group.answers.set('listAgents', () => ({
      index: 9,
      items: [AGENT, { ...AGENT, id: 'agent-2', name: 'a2' }],
    }));
    assert.match(
      (await harness.run('agents', 'show', 'a3')).err,
      /no agent matches "a3"; `tepui agents list`/,
    );
    assert.match((await harness.run('agents', 'show', 'host')).err, /2 agents match "host"/);
    assert.equal(harness.out, '');
  });

  it('complete names that are plain words, from the masters on the command line', async () => {
    const masters = harness.env['TEPUI_MASTERS']!.replaceAll(':', ' : ');
    harness.env['TEPUI_MASTERS'] = 'no address';
    harness.group.answers.set('listAgents', () => ({
      index: 9,
      items: [AGENT, { ...AGENT, name: 'a$(b)' }],
    }));
    for (const line of [
      'agents drain a',
      `agents drain --masters ${masters} a`,
      `tasks --masters = ${masters} --agent a`,
    ])
      assert.equal((await harness.run('__complete', '--', ...line.split(' '))).exitCode, 0);
    assert.deepEqual([harness.out, harness.err], ['a1\na1\n', '']);
  });

  it('list agents as JSON: index and items, resources by name', async () => {
    assert.equal((await harness.run('agents', '--json')).exitCode, 0);
    const agent = {
      ...AGENT,
      total: { cpus: 4, mem: 4096 },
      used: { cpus: 0.5, mem: 160 },
      totalNonScalar: {},
      usedNonScalar: {},
      mode: 'active',
      notEnforced: [],
      warnings: [],
    };
    assert.deepEqual(harness.lines(), [{ index: 9, items: [agent] }]);
  });

  it('say below the agents what is not enforced, and warn of shortages', async () => {
    const lax = { ...AGENT, notEnforced: ['cpus', 'mem'] };
    const items = [lax, { ...lax, name: 'a2', warnings: ['tasks hold too much'] }, { ...AGENT, name: 'a3' }];
    harness.group.answers.set('listAgents', () => ({ index: 9, items }));
    assert.equal(
      (await harness.run('agents')).out.split('\n\n')[1],
      'Not enforced on a1, a2: cpus, mem. See docs/reference/isolation.md.\nWarning: a2: tasks hold too much.\n',
    );
  });

  it('list agents for people, with units', async () => {
    const { out } = await harness.run('agents');
    assert.equal(
      out,
      [
        'AGENT    NAME  HOST  STATE       TASKS     CPUS          MEMORY  MASTER  RELEASE',
        'agent-1  a1    host  registered      5  0.5 / 4  160 / 4,096 MB  m1      0.6.0+1a2b3c4d',
        '',
      ].join('\n'),
    );
  });

  it('tell agents of early builds apart by their protocol, and name no release that is unknown', async () => {
    const builds = [
      ['0.1.0', 0],
      ['0.1.0', 1],
      ['', 2],
      ['', 0],
    ] as const;
    const items = builds.map(([release, protocol]) => ({ ...AGENT, release, protocol }));
    harness.group.answers.set('listAgents', () => ({ index: 9, items }));
    const rows = (await harness.run('agents')).out.trim().split('\n').slice(1);
    assert.deepEqual(
      rows.map((row) => row.split(/ {2,}/).at(-1)),
      ['0.1.0 (protocol 0)', '0.1.0 (protocol 1)', 'unknown (protocol 2)', '-'],
    );
  });

  it('keep a row on its line, and the terminal as it is, whatever the name of a framework', async () => {
    const items = [{ ...FRAMEWORK, name: 'a\nb\u001b[2J' }];
    harness.group.answers.set('listFrameworks', () => ({ index: 9, items }));
    const { out } = await harness.run('frameworks');
    assert.match(out, /^framework-1 {2}a\ufffdb\ufffd\[2J {2}connected/m);
  });

  it('list frameworks for people', async () => {
    const { out } = await harness.run('frameworks');
    assert.equal(
      out,
      [
        'FRAMEWORK    NAME    STATE      ROLES  TASKS  CPUS  MEMORY  FAILOVER  MASTER',
        'framework-1  sample  connected  *          5   0.5    0 MB       1 h  m2',
        '',
      ].join('\n'),
    );
  });

  it('leave removed frameworks out unless asked for all', async () => {
    harness.group.answers.set('listFrameworks', () => ({
      index: 9,
      items: [FRAMEWORK, { ...FRAMEWORK, id: 'framework-2', state: 'removed' }],
    }));
    assert.doesNotMatch((await harness.run('frameworks')).out, /framework-2/);
    assert.match((await harness.run('frameworks', '--all')).out, /framework-2/);
  });

  it('list frameworks as JSON', async () => {
    await harness.run('frameworks', '--json');
    assert.deepEqual(harness.lines(), [{ index: 9, items: [{ ...FRAMEWORK, used: { cpus: 0.5 } }] }]);
  });

  it('list tasks as JSON', async () => {
    await harness.run('tasks', '--json');
    const task = { ...TASK, resources: { cpus: 0.1, mem: 32 }, nonScalar: {} };
    assert.deepEqual(harness.lines(), [{ index: 9, items: [task] }]);
  });

  it('list tasks for people', async () => {
    await harness.world.advance(65_000);
    const { out } = await harness.run('tasks');
    assert.equal(
      out,
      [
        'TASK      STATE         AGENT    CPUS  MEMORY    AGE  FRAMEWORK',
        'long-0.0  TASK_RUNNING  agent-1   0.1   32 MB  1 min  framework-1',
        '',
      ].join('\n'),
    );
  });

  it('pass filters of tasks on', async () => {
    let asked: unknown;
    harness.group.answers.set('listTasks', (_, request) => {
      asked = request;
      return { index: 9, items: [] };
    });
    await harness.run('tasks', '--framework', 'f', '--agent', 'a', '--all', '--local');
    assert.deepEqual(asked, { consistency: 'LOCAL', framework_id: 'f', agent_id: 'a', completed: true });
  });

  it('list members with the index that they have reached', async () => {
    answerStatus(harness.group, 'm1');
    await harness.run('members', '--json');
    const [list] = harness.lines() as { index: number; items: { id: string }[] }[];
    assert.equal(list?.index, 5000);
    assert.deepEqual(
      list?.items.map(({ id }) => id),
      ['m1', 'm2', 'm3'],
    );
  });

  it('try the next member when one has no leader, and exit 1 with numbers when none has', async () => {
    answerStatus(harness.group, null);
    harness.group.answers.set('listAgents', () => {
      throw new TepuiError('NO_LEADER', 'no leader here');
    });
    const { exitCode, out, err } = await harness.run('agents');
    assert.equal(exitCode, 1);
    assert.equal(out, '');
    assert.match(
      err,
      /^tepui: no leader for [45](\.\d)? s: 3 of 3 voters reachable \(m1, m2 and m3\) \[NO_LEADER\]/,
    );
    assert.deepEqual(new Set(harness.group.network.dialled), new Set(['m1:1', 'm2:2', 'm3:3']));
  });

  it('do not say that there is no leader when the masters have one, and are overloaded', async () => {
    answerStatus(harness.group, 'm1');
    harness.group.answers.set('listAgents', () => {
      throw new TepuiError('OVERLOADED', 'too many reads');
    });
    const { exitCode, err } = await harness.run('agents');
    assert.equal(exitCode, 1);
    assert.match(
      err,
      /^tepui: the request was not served for .* s, although m1 is the leader now: m1:1 says OVERLOADED \(too many reads\)/,
    );
  });

  it('exit 5 when nobody is reachable', async () => {
    for (const address of ['m1:1', 'm2:2', 'm3:3']) harness.group.network.conditions.set(address, 'refusing');
    const { exitCode, err } = await harness.run('tasks');
    assert.equal(exitCode, 5);
    assert.equal((await harness.run('events')).exitCode, 5, 'events');
    assert.match(err, /m1:1 refused; m2:2 refused; m3:3 refused/);
  });
});

describe('tepui tasks kill, frameworks remove, members transfer', () => {
  let harness: Harness;

  beforeEach(() => {
    harness = new Harness();
    harness.group.answers.set('listFrameworks', () => ({ index: 9, items: [{ ...FRAMEWORK, id: 'f' }] }));
    harness.group.answers.set('listTasks', () => ({ index: 9, items: [] }));
  });

  it('print the index at which the change took effect', async () => {
    let asked: unknown;
    harness.group.answers.set('killTask', (_, request) => {
      asked = request;
      return { index: 12 };
    });
    const flags = ['--grace', '1.5', '--json', '--masters', 'm1:1'];
    const { exitCode } = await harness.run('tasks', 'kill', 'f', 't', ...flags);
    assert.equal(exitCode, 0);
    assert.deepEqual(asked, { framework_id: 'f', task_id: 't', grace_ms: 1500 });
    assert.deepEqual(harness.lines(), [{ index: 12 }]);
  });

  it('exit 3 when refused: nothing changed', async () => {
    harness.group.answers.set('teardownFramework', () => {
      throw new TepuiError('UNKNOWN_FRAMEWORK', 'no framework f');
    });
    const { exitCode, err } = await harness.run('frameworks', 'remove', 'f');
    assert.equal(exitCode, 3);
    assert.equal(
      err,
      'tepui: no framework f [UNKNOWN_FRAMEWORK]\n  `tepui frameworks` lists those that exist.\n',
    );
  });

  it('exit 4 when the outcome is unknown, and do not try again', async () => {
    let calls = 0;
    harness.group.answers.set('killTask', () => {
      calls++;
      throw new TepuiError('OUTCOME_UNKNOWN', 'connection lost');
    });
    const { exitCode, err } = await harness.run('tasks', 'kill', 'f', 't');
    assert.equal(exitCode, 4);
    assert.equal(calls, 1);
    assert.match(err, /\[OUTCOME_UNKNOWN, outcome unknown\]/);
  });

  it('print errors as JSON with --json', async () => {
    harness.group.answers.set('killTask', () => {
      throw new TepuiError('UNKNOWN_TASK', 'no task t');
    });
    const { err } = await harness.run('tasks', 'kill', 'f', 't', '--json');
    assert.deepEqual(JSON.parse(err), {
      error: {
        code: 'UNKNOWN_TASK',
        message: 'no task t',
        outcomeUnknown: false,
        remedy:
          '`tepui tasks` lists those that exist, and `tepui schedulers tasks NAME` those of a scheduler.',
      },
    });
  });

  it('take the flags of their noun before the verb too', async () => {
    harness.group.answers.set('killTask', () => ({ index: 12 }));
    await harness.run('tasks', '--json', '--masters', 'm3:3', 'kill', 'f', 't');
    assert.deepEqual(harness.lines(), [{ index: 12 }]);
    assert.deepEqual(harness.group.network.dialled, ['m3:3']);
  });

  it('hand leadership to the member that is named', async () => {
    harness.group.answers.set('transferLeadership', (_, request) => ({
      leader: (request as { to: string }).to,
      term: 8,
    }));
    const { out } = await harness.run('members', 'transfer', 'm3');
    assert.equal(out, 'm3 leads in term 8\n');
  });
});

describe('a command line that is wrong', () => {
  const wrong: readonly (readonly string[])[] = [
    ['frobnicate'],
    ['status', '--frobnicate'],
    ['status', 'superfluous'],
    ['tasks', 'kill', 'only-one'],
    ['tasks', 'kill', 'framework', 'task', '--all'],
    ['status', '--masters', 'nonsense'],
    ['status', '--timeout', 'soon'],
    ['status', '--cert', '/nowhere'],
    ['status', '--ca', '/nowhere'],
    ['run', '--name', 'a b', '--', 'true'],
    ['run', '--name', 'a', '--instances', '0', '--', 'true'],
    ['run', '--name', 'a'],
  ];
  for (const argv of wrong) {
    it(`exits 2 and connects to nobody: ${argv.join(' ')}`, async () => {
      const harness = new Harness();
      const { exitCode, out, err } = await harness.run(...argv);
      assert.equal(exitCode, 2);
      assert.equal(out, '');
      assert.notEqual(err, '');
      assert.deepEqual(harness.group.network.dialled, []);
    });
  }

  it('is no error with --help or --version', async () => {
    for (const flag of ['--help', '--version']) {
      const { exitCode, out } = await new Harness().run(flag);
      assert.equal(exitCode, 0);
      assert.notEqual(out, '');
    }
  });

  it('warns of TEPUI_ variables that nothing reads', async () => {
    const harness = new Harness();
    answerStatus(harness.group, 'm1');
    harness.env['TEPUI_MASTER'] = 'm1:1';
    const { exitCode, err } = await harness.run('status');
    assert.equal(exitCode, 0);
    assert.equal(err, 'tepui: warning: unknown variable TEPUI_MASTER is ignored; check its spelling\n');
  });
});
