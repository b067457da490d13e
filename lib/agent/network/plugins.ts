import { ipv4ToNumber, numberToIpv4 } from '../../base/primitives/index.js';
import type { CniNetwork } from './containers/cni.js';
import type { NetworkLayout } from './layout.js';

/**
 * Returns the cluster network's CNI configuration. `ptp` links each container to the router, so all its packets pass
 * the router's rules.
 */
export function cniNetwork(
  { own, mtu }: NetworkLayout,
  dataDir: string,
  publishesPorts: boolean,
): CniNetwork {
  const { subnet, gateway, hostAddress } = own;
  const ipam = {
    type: 'host-local',
    ranges: [[{ subnet, gateway, rangeStart: numberToIpv4(ipv4ToNumber(hostAddress) + 1) }]],
    routes: [{ dst: '0.0.0.0/0' }],
    dataDir,
  };
  return {
    name: 'addresses',
    cniVersion: '0.4.0',
    plugins: [
      { type: 'ptp', mtu, ipam },
      ...(publishesPorts ? [{ type: 'portmap', capabilities: { portMappings: true } }] : []),
    ],
  };
}
