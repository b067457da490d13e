import assert from 'node:assert/strict';
import type { Cluster } from './cluster.js';
import { agents, pin } from './pin.js';

const volumes = [{ path: 'data', size: 10 }];
const DB = { name: 'db', command: 'serve', volumes };

/** For each task of the service: how many lines its volume has in the end. */
function linesOf(cluster: Cluster, name: string): number[] {
  return cluster
    .tasksOf(name)
    .map(({ agent, launch }) => cluster.agent(agent.name).disk.read(launch.volumes[0]!.volume))
    .map((content) => content.split('\n').length - 1);
}

describe('simulated volumes', () => {
  pin(
    'a move outlasts its leader, takes the data along, and deletes the old copy',
    {
      agents: agents(2),
      steps: [
        [1, 'apply', { ...DB, drainDelay: 0 }],
        [10, 'move', 'db', 0],
        [11, 'leader-crash', 1],
      ],
    },
    (cluster) => assert.deepEqual(linesOf(cluster, 'db'), [0, 3]),
  );

  pin(
    'a stopped service finds its data when it is started',
    {
      agents: agents(2),
      steps: [
        [1, 'apply', DB],
        [10, 'stop', 'db'],
        [20, 'start', 'db'],
      ],
    },
    (cluster) => assert.deepEqual(linesOf(cluster, 'db'), [3, 3]),
  );

  pin(
    'a replaced instance begins with an empty volume',
    {
      agents: agents(2),
      steps: [
        [1, 'apply', DB],
        [10, 'replace', 'db', 0],
      ],
    },
    (cluster) => assert.deepEqual(linesOf(cluster, 'db'), [0, 1]),
  );

  pin(
    'the users of a shared volume follow it to its new agent',
    {
      agents: agents(2),
      steps: [
        [
          1,
          'apply',
          { name: 'files', shared: true, volumes },
          { name: 'web', command: 'serve', instances: 2, sharedVolumes: [{ from: 'files', path: 'files' }] },
        ],
        [10, 'move', 'files', 0],
      ],
    },
    (cluster) => assert.deepEqual(linesOf(cluster, 'web'), [0, 0, 6, 6]),
  );
});
