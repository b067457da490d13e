// Works out which masters and agents share a host. The state does not record that, so addresses and names are compared.
import { isIP } from 'node:net';
import { TepuiError } from '../../../base/primitives/index.js';
import { formatNames } from '../../../workloads/display/index.js';

export interface HostAgent {
  readonly id: string;
  readonly name: string;
  readonly hostname: string;
  readonly address: string;
}

export interface HostMaster {
  readonly id: string;
  /** The address or name that the master advertises. Empty if it has not connected to this master since this one started. */
  readonly address: string;
  readonly voter: boolean;
  readonly up: boolean;
}

export interface WhatIfHost {
  readonly name: string;
  readonly agents: HostAgent[];
  readonly masters: HostMaster[];
}

/** Addresses that do not identify a host. Ignoring them makes each process of `tepui dev` a host of its own. */
const ANY_HOST: ReadonlySet<string> = new Set(['', 'localhost', '127.0.0.1', '::1', '0.0.0.0', '::']);

/** The addresses and host names at which others may reach the host. */
export function addressesOf({ agents, masters }: WhatIfHost): string[] {
  const all = [
    ...agents.flatMap(({ address, hostname }) => [address, hostname]),
    ...masters.map(({ address }) => address),
  ];
  return all.filter((one) => !ANY_HOST.has(one));
}

/** Groups the agents and masters into hosts, sorted by name. */
export function groupHosts(agents: readonly HostAgent[], masters: readonly HostMaster[]): WhatIfHost[] {
  const byAddress = new Map<string, WhatIfHost>();
  for (const agent of agents) {
    const key = [agent.address, agent.hostname].find((one) => !ANY_HOST.has(one)) ?? agent.id;
    const host = byAddress.get(key) ?? { name: agent.name, agents: [], masters: [] };
    host.agents.push(agent);
    byAddress.set(key, host);
  }
  const hosts = [...byAddress.values()];
  for (const master of masters) {
    const host = hosts.find((one) => addressesOf(one).includes(master.address)) ?? hostByName(hosts, master);
    if (host === undefined) hosts.push({ name: master.id, agents: [], masters: [master] });
    else host.masters.push(master);
  }
  const { compare } = new Intl.Collator('en', { numeric: true });
  return hosts.sort((a, b) => compare(a.name, b.name));
}

/**
 * Finds a master's host by name, since a host may have several addresses. `init` and `join` name a master after its
 * host.
 */
function hostByName(hosts: readonly WhatIfHost[], { id, address }: HostMaster): WhatIfHost | undefined {
  const names = [id, shortName(address)].filter((one) => !ANY_HOST.has(one));
  const found = hosts.filter(({ agents }) =>
    agents.some(({ name, hostname }) => name === id || names.includes(shortName(hostname))),
  );
  return found.length === 1 ? found[0] : undefined;
}

function shortName(hostname: string): string {
  return isIP(hostname) === 0 ? hostname.split('.')[0]! : hostname;
}

/** Returns the one host that the text names, or throws. Ids are tried first, then names, and then addresses. */
export function findHost(hosts: readonly WhatIfHost[], text: string): WhatIfHost {
  const tests: ((host: WhatIfHost) => boolean)[] = [
    ({ agents, masters }) => [...agents, ...masters].some(({ id }) => id === text),
    ({ agents }) => agents.some(({ name }) => name === text),
    ({ agents }) => agents.some(({ hostname }) => hostname === text || shortName(hostname) === text),
    ({ agents, masters }) => [...agents, ...masters].some(({ address }) => address === text),
  ];
  const found = tests.map((test) => hosts.filter(test)).find((all) => all.length > 0) ?? [];
  if (found.length === 1) return found[0]!;
  const quoted = JSON.stringify(text.slice(0, 100));
  const ids = found.map(({ agents, masters }) => (agents[0] ?? masters[0]!).id);
  throw new TepuiError(
    'INVALID_ARGUMENT',
    found.length === 0
      ? `no host, agent or master is called ${quoted}; the hosts are ${formatNames(hosts.map(({ name }) => name))}`
      : `${found.length} hosts are called ${quoted}; name one by its id: ${formatNames(ids)}`,
  );
}
