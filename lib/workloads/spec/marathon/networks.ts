/** Translates the networks and ports of Marathon's apps and pods. */
import { z } from 'zod';
import type { KeyPath } from '../../../base/documents/index.js';
import { CLUSTER_NETWORK } from '../names.js';
import { labels, type MarathonNotes } from './common.js';
import { isEmpty } from './reading.js';

export const networks = z
  .array(
    z.looseObject({
      name: z.string().optional(),
      mode: z.enum(['host', 'container', 'container/bridge']).default('container'),
      labels,
    }),
  )
  .max(1, 'more than one network is not supported')
  .default([]);

export type MarathonNetwork = z.output<typeof networks>[number];

/**
 * The name of DC/OS's overlay network. It is not mapped to the cluster network, since agents may have such a CNI
 * network.
 */
const OVERLAY = 'dcos';

export function networkOf([network]: readonly MarathonNetwork[], { warn }: MarathonNotes): string {
  if (network === undefined) return 'host';
  const { mode, name } = network;
  if (!isEmpty(network.labels)) warn(['networks', 0, 'labels'], 'have no effect: no CNI plugin gets them');
  if (mode !== 'container') return mode.replace('container/', '');
  if (name === OVERLAY)
    warn(
      ['networks', 0],
      `needs a CNI network named ${OVERLAY} on the agents. For the cluster network, write the name ${CLUSTER_NETWORK}`,
    );
  if (name !== undefined) return name;
  warn(
    ['networks', 0],
    'becomes the cluster network, which must be turned on. It admits only tasks of the same role, and publishes only a fixed hostPort',
  );
  return CLUSTER_NETWORK;
}

export const networkNames = z.array(z.string()).optional();

export function checkPortLabels(
  all: Readonly<Record<string, string>>,
  at: KeyPath,
  { warn }: MarathonNotes,
): void {
  const vip = Object.keys(all).find((key) => /^VIP_?\d*$/i.test(key));
  if (vip !== undefined)
    warn(
      [...at, 'labels', vip],
      "is only a label: DC/OS's virtual address does not exist. Clients use the service's DNS name",
    );
}

interface Port {
  readonly name: string;
  readonly hostPort: number | undefined;
  readonly containerPort?: number | undefined;
}

/**
 * Returns an extra UDP port for each port with both protocols, since a port of a spec has only one. The extra ports go
 * last, so that each `$PORTn` stays as in Marathon.
 */
export function udpTwins(
  both: readonly (readonly [Port, KeyPath])[],
  network: string,
  { refuse, warn }: MarathonNotes,
): object[] {
  return both.flatMap(([{ name, hostPort, containerPort }, at]) => {
    const twin = { name: `${name}-udp`, protocol: 'udp', hostPort, containerPort };
    if (hostPort !== undefined) return twin;
    if (network === 'host') warn(at, 'is open for both, but discovery lists it only for TCP');
    else if (containerPort === undefined)
      refuse(at, 'needs a containerPort or a hostPort for both TCP and UDP');
    else
      warn(
        at,
        `becomes two ports with different host ports; that for UDP is ${twin.name}. Set hostPort to have one`,
      );
    return network === 'host' ? [] : twin;
  });
}
