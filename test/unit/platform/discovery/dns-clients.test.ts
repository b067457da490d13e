import assert from 'node:assert/strict';
import { clusterClients } from '../../../../lib/platform/discovery/dns/clients.js';
import { dnsSchema } from '../../../../lib/programs/node/config/dns.js';

describe("the clients of a master's DNS", () => {
  it('are only the cluster, in a configuration without dns.clients', () => {
    assert.equal(dnsSchema.parse({}).clients, 'cluster');
  });

  it('are the hosts, the cluster network and dns.allow, with dns.clients: cluster', () => {
    const cluster = {
      hosts: ['203.0.113.1'],
      unknown_masters: [],
      network_range: '10.208.0.0/16',
      network_port: 5089,
      master_nodes: [],
    };
    const admits = clusterClients(() => cluster, ['2001:db8::/64']);
    const own = ['203.0.113.1', '::ffff:203.0.113.1', '127.0.0.1', '10.208.3.4', '2001:db8::7'];
    assert.deepEqual([...own, '203.0.113.77', '2001:db8:1::7', ''].filter(admits), own);
  });
});
