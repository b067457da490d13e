import assert from 'node:assert/strict';
import { hostRuleset } from '../../../../../lib/agent/network/names/host-rules.js';
import { otherGroups } from '../../../../../lib/agent/network/names/view.js';
import { gangFaultFinder } from '../../../../../lib/platform/orchestrator/api/gang-faults.js';
import type { EngineAgent } from '../../../../../lib/platform/orchestrator/engine/world.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';
import { parseSpec } from '../../../../../lib/workloads/spec/index.js';
import { RANGES } from '../../../../support/cluster-catalogue.js';

describe('an MPI job', () => {
  const job = (more: object) => parseSpec({ kind: 'job', name: 'sum', command: 'mpirun sum', ...more });
  const MPI = { gang: { mpi: true } };

  it('runs in the cluster network unless it names another, and is refused if that is off', () => {
    assert.deepEqual(
      [MPI, { ...MPI, network: 'host' }, { gang: true }].map((one) => job(one).network),
      ['cluster', 'host', 'host'],
    );
    const faults = gangFaultFinder({ agents: [{} as EngineAgent] })(job(MPI), null);
    assert.match(faults.join(), /needs the cluster network, which is off/);
  });

  it("admits neither the other tasks of its role nor the hosts' users", () => {
    const listed = [
      { key: 'a', role: 'lab', name: 'job:other', address: '10.208.2.5' },
      { key: 'b', role: 'lab', name: 'job:sum', address: '10.208.2.6', mpi: true },
    ];
    const others = otherGroups(listed, [], [], RANGES);
    assert.deepEqual(
      others.map(({ name, clients }) => [name, clients]),
      [
        ['', null],
        ['job:sum', new Set()],
      ],
    );
    const settings = { range: '10.208.0.0/16', subnet_prefix: 24 } as api.NetworkSettings;
    const { elements } = hostRuleset({ services: [], others }, [], settings).sets.get('root_only')!;
    assert.deepEqual([...elements.keys()], ['10.208.2.6']);
  });
});
