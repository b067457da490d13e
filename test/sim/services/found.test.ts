// Tags: slow, ci
// Faults that the simulator found, each as its smallest scenario.
import assert from 'node:assert/strict';
import { agents, exitCodes, pin, serving } from './pin.js';
import type { Step } from './scenario.js';

const web = { name: 'web', command: 'serve v1' };

describe('what the simulator of services and jobs found', () => {
  pin(
    'a time limit keeps its length when the clock shows the time of the launch again',
    {
      agents: agents(1),
      steps: [
        [1, 'apply', { kind: 'job', name: 'batch', command: 'work for=never', timeLimit: 25 }],
        [2, 'skew', -20],
      ],
    },
    (cluster) => assert.equal(Math.round(cluster.tasksOf('batch')[0]!.killedMs / 1000), 26),
  );

  pin(
    'a replacement does not make way for an instance that died with its host',
    {
      agents: agents(2),
      steps: [
        [
          1,
          'apply',
          {
            ...web,
            command: 'serve start=0.5',
            instances: 2,
            health: {},
            unreachable: { replaceAfter: 5 },
            rebalance: false,
          },
        ],
        [10, 'power-off', 'a1'],
        [40, 'bring-back', 'a1'],
      ],
      commitMs: 30,
    },
    (cluster) => assert.equal(cluster.tasks.size, 3),
  );

  pin(
    'an ordinal keeps its back-off when it gets a new task',
    {
      agents: agents(1),
      steps: [[1, 'apply', { ...web, stateful: true, health: {}, command: 'serve for=3 exit=1' }]],
      calmAt: 60,
    },
    (cluster) => {
      const [first, second] = cluster.tasksOf('web');
      assert.ok(second!.launchedMs - first!.endedMs > 7_000);
    },
  );

  pin(
    'explain says which ordinal a first start waits for',
    {
      agents: agents(1),
      steps: [[1, 'apply', { ...web, stateful: true, instances: 2, update: { stableFor: 10 } }]],
    },
    (cluster) => assert.deepEqual(exitCodes(cluster), [0]),
  );

  const store = { ...web, stateful: true, health: {} };
  pin(
    'a stateful service that grows in an update starts the new ordinal before it stops another',
    {
      agents: agents(1),
      steps: [
        [1, 'apply', { ...store, instances: 2 }],
        [10, 'apply', { ...store, instances: 3, command: 'serve v2 start=3' }],
      ],
    },
    (cluster) =>
      assert.deepEqual(
        cluster.tasksOf('web').map(({ ordinal }) => ordinal),
        [0, 1, 2, 1, 0],
      ),
  );

  const patient = { ...web, unreachable: { replaceAfter: 5 } };
  pin(
    'a replacement on trial does not make way for an instance that died with its host',
    {
      agents: agents(2),
      steps: [
        [1, 'apply', patient],
        [10, 'power-off', 'a1'],
        [30.9, 'bring-back', 'a1'],
      ],
      commitMs: 100,
    },
    (cluster) =>
      assert.deepEqual(
        cluster.tasksOf('web').map(({ isLive }) => isLive),
        [false, true],
      ),
  );

  const pair = {
    ...web,
    instances: 2,
    health: {},
    unreachable: { replaceAfter: 40 },
    update: { deadline: 30 },
  };
  pin(
    'no old instance stops for a new one that was sent to a lost agent',
    {
      agents: agents(3),
      steps: [
        [0.6, 'drain', 'a1'],
        [1, 'apply', pair],
        [5, 'reactivate', 'a1'],
        [9, 'cut-off', 'a1'],
        [10, 'apply', { ...pair, command: 'serve v2' }],
      ],
      neglected: ['a1'],
    },
    (cluster) => assert.deepEqual(serving(cluster, 'web'), ['serve v2', 'serve v2']),
  );

  const kept = { ...web, volumes: [{ path: 'data', size: 10 }], update: { deadline: 30 } };
  pin(
    'explain names the agent that has the kept volumes of a new service',
    {
      agents: agents(1),
      steps: [
        [1, 'apply', kept],
        [10, 'remove', 'web'],
        [15, 'drain', 'a1'],
        [20, 'apply', kept],
      ],
      calmAt: 40,
    },
    (cluster) => assert.deepEqual(exitCodes(cluster), [0, 0, 0]),
  );

  pin(
    'a broken agent does not get the retry of a job that is to be spread over it',
    {
      agents: agents(2),
      steps: [
        [0.9, 'break', 'a1'],
        [
          1,
          'apply',
          { kind: 'job', name: 'batch', command: 'work for=20', count: 2, retries: 1, spread: ['hostname'] },
        ],
      ],
    },
    (cluster) => assert.deepEqual(exitCodes(cluster), [0]),
  );

  const trio = { ...store, instances: 3, command: 'serve v1 start=5', update: { deadline: 30 } };
  pin(
    'an ordinal whose agent is away counts against the budget of an update, also before its first start',
    {
      agents: agents(3),
      steps: [
        [1, 'apply', trio],
        [2, 'break', 'a3', true],
        [20, 'apply', { ...trio, command: 'serve v2' }],
      ],
      calmAt: 40,
    },
    (cluster) => assert.ok(cluster.tasksOf('web').every(({ killedMs }) => killedMs > 40_000)),
  );

  // Some of these stops fall into the moment in which the instances become ready.
  const rounds = Array.from({ length: 8 }, (_, i): Step[] => [
    [5 + 5 * i, 'scale', 'web', 4],
    [5.1 + 5.05 * i, 'scale', 'web', 0],
  ]);
  pin(
    'an instance that becomes ready while its stop is being committed still drains',
    {
      agents: agents(1),
      steps: [[1, 'apply', { ...web, instances: 0 }], ...rounds.flat()],
      calmAt: 45,
      commitMs: 100,
    },
    (cluster) => assert.ok(cluster.balancer.leftMs.size > 0),
  );

  pin(
    'a retry that starts exactly when it was due has its whole time limit after a step of the clock',
    {
      agents: [
        { name: 'a1', cpus: 8 },
        { name: 'a2', cpus: 16 },
      ],
      steps: [
        [
          1,
          'apply',
          { kind: 'job', name: 'batch', command: 'work for=never', retries: 2, lostAfter: 20, timeLimit: 25 },
        ],
        [1.1, 'power-off', 'a2'],
        [49.6, 'crash', 'batch', 0],
        [50, 'skew', 20],
        [50.5, 'skew', 0],
      ],
    },
    (cluster) => {
      const { launchedMs, killedMs } = cluster.tasksOf('batch').at(-1)!;
      assert.equal(Math.round((killedMs - launchedMs) / 1000), 25);
    },
  );

  pin(
    'an instance is not shown as ready again while its agent is being marked unreachable',
    {
      agents: agents(1),
      steps: [
        [1, 'apply', web],
        [10, 'power-off', 'a1'],
        [13, 'bring-back', 'a1'],
        [16.4, 'power-off', 'a1'],
      ],
      commitMs: 100,
    },
    (cluster) => assert.equal(cluster.tasksOf('web').length, 2),
  );

  pin(
    'an instance that died with its host does not displace one that has just been restarted',
    {
      agents: agents(2),
      steps: [
        [1, 'apply', { ...web, instances: 2, ready: {}, rebalance: false }],
        [20, 'power-off', 'a1'],
        [60, 'crash', 'web', 0],
        [70, 'crash', 'web', 0],
        [76, 'bring-back', 'a1'],
      ],
    },
    (cluster) => assert.equal(cluster.tasksOf('web').length, 3),
  );

  pin(
    'a per-agent version that was deployed without agents, and ran later, is the target of a rollback',
    {
      agents: agents(1),
      steps: [
        [1, 'drain', 'a1', 0],
        [2, 'apply', { ...web, instances: 'per-agent' }],
        [5, 'reactivate', 'a1'],
        [30, 'apply', { ...web, instances: 'per-agent', command: 'serve v2 for=1 exit=1' }],
      ],
    },
    (cluster) => assert.equal(cluster.releases.of('web').at(-1)!.cause, 'rollback'),
  );

  pin(
    'an update does without an instance that was launched on a dead agent, and fits on no other',
    {
      agents: agents(2),
      steps: [
        [0.9, 'power-off', 'a1'],
        [1, 'apply', { ...web, instances: 2, constraints: ['hostname UNIQUE'] }],
        [21, 'apply', { ...web, instances: 2, constraints: ['hostname UNIQUE'], command: 'serve v2' }],
      ],
    },
    (cluster) => assert.deepEqual(new Set(serving(cluster, 'web')), new Set(['serve v2'])),
  );

  pin(
    'an update that began while an agent was lost keeps minHealthy once that agent is back',
    {
      agents: agents(2),
      steps: [
        [1, 'apply', { ...web, instances: 2, cpus: 3 }],
        [10, 'power-off', 'a1'],
        [
          40,
          'apply',
          {
            ...web,
            instances: 2,
            cpus: 3,
            command: 'serve v2',
            update: { deadline: 30, autoRollback: false },
          },
        ],
        [44, 'bring-back', 'a1'],
      ],
    },
    (cluster) => assert.deepEqual(new Set(serving(cluster, 'web')), new Set(['serve v1', 'serve v2'])),
  );
});

describe('an instance that exits while its agent cannot report', () => {
  const outages: Record<string, Step[]> = {
    'the leader has crashed': [[20, 'leader-crash', 4]],
    'the agent is cut off': [
      [14, 'cut-off', 'a1'],
      [24, 'bring-back', 'a1'],
    ],
  };
  for (const [cause, outage] of Object.entries(outages))
    pin(
      `is no success for a waiting command, if ${cause}`,
      {
        agents: agents(1, { old: true }),
        commitMs: 100,
        steps: [
          [1, 'apply', { name: 'web', command: 'serve' }],
          [10, 'break', 'a1'],
          ...outage,
          [21.3, 'crash', 'web', 0],
          [22.5, 'scale', 'web', 1],
        ],
      },
      (cluster) => assert.deepEqual(exitCodes(cluster), [0, 1]),
    );
});
