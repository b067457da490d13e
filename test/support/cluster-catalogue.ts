// Entries of the catalogue for services in the cluster network.
import type { LocalTask } from '../../lib/agent/network/names/view.js';
import type { Router } from '../../lib/agent/network/types.js';
import type { api } from '../../lib/protocol/wire/index.js';
import { service } from '../unit/platform/discovery/samples.js';

type Instance = api.DiscoveredServiceInstance;

export const RANGES = { virtualRange: '10.209.0.0/16', subnet: '10.208.1.0/24' };

export function member(id: string, address: string, more: Partial<Instance> = {}): Instance {
  return { id, agent_id: '', address, ports: {}, version: 0, ready: true, cluster_network: true, ...more };
}

/** Returns the catalogue's entry for a service of the role `shop` in the cluster network. */
export function inNetwork(
  name: string,
  number: number,
  instances: readonly Instance[] = [],
  more: Partial<api.DiscoveredServiceNetwork> = {},
): api.DiscoveredService {
  const closed = {
    aliases: [],
    roles: [],
    any_role: false,
    only_clients: false,
    clients: [],
    networks: [],
    subsets: [],
  };
  return service(name, { role: 'shop', instances, network: { virtual_number: number, ...closed, ...more } });
}

/** Returns a catalogue of services with three instances each. The first 100 services each have one in the first subnet. */
export function manyServices(count: number): { catalogue: api.DiscoveredService[]; tasks: LocalTask[] } {
  const tasks: LocalTask[] = [];
  const catalogue = Array.from({ length: count }, (_, n) => {
    const name = `many/s${n}`;
    const instances = [0, 1, 2].map((i) => {
      const subnet = i === 0 && n < 100 ? 1 : 10 + 3 * Math.floor(n / 100) + i;
      return member(`${n}.${i}`, `10.208.${subnet}.${100 + (n % 100)}`);
    });
    if (n < 100) tasks.push({ id: instances[0]!.id, address: instances[0]!.address, role: 'shop', name });
    return inNetwork(name, n + 1, instances);
  });
  return { catalogue, tasks };
}

export function routerWith(tools: Pick<Router, 'nft' | 'run'>, number = 1): Router {
  const settings = { range: '10.208.0.0/16', subnet_prefix: 24, virtual_range: RANGES.virtualRange };
  return {
    settings: { ...settings, mode: 'vxlan', port: 4789 },
    subnet: `10.208.${number}.0/24`,
    gateway: `10.208.${number}.1`,
    hostAddress: `10.208.${number}.2`,
    device: 'tepui-test',
    resolver: { host: '127.0.0.1', port: 0 },
    host: {
      table: 'tasks',
      nft: async (args, input) =>
        input === undefined ? tools.run('nft', args) : tools.nft(input).then(() => ''),
    },
    runAt: () => Promise.reject(new Error('this router has no containers')),
    ...tools,
  };
}
