import assert from 'node:assert/strict';
import { mpiVariables } from '../../../../lib/agent/gangs/mpi-files.js';

describe("the variables of an MPI job's rank 0", () => {
  const interfaceFor = (...addresses: string[]): string | undefined => {
    const peers = addresses.map((address, rank) => ({ rank, address, port: 31_000, public_key: '' }));
    return mpiVariables({ rank: 0, count: peers.length, slots: 1, peers }, '/s', 10)[
      'OMPI_MCA_btl_tcp_if_include'
    ];
  };

  it('name loopback only if every rank is there', () => {
    assert.equal(interfaceFor('127.0.0.1', '127.0.0.1'), 'lo');
    assert.equal(interfaceFor('127.0.0.1', '10.0.0.2'), undefined);
  });
});
