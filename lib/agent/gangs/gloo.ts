import { networkInterfaces } from 'node:os';
import { parseContainerNetwork } from '../../protocol/wire/index.js';
import { givenHostAddress } from '../common/host-address.js';
import type { Isolator } from '../tasks/isolation/types.js';

/**
 * Sets GLOO_SOCKET_IFNAME to the interface of the agent's address, for a rank in the host's network. Gloo, PyTorch's
 * CPU backend, would advertise what the host's name resolves to. On Debian that is 127.0.1.1, which no other host
 * reaches.
 */
export const glooIsolator: Isolator = {
  prepare({ held, task }, order) {
    if (held !== true) return order;
    if (task?.container !== undefined && parseContainerNetwork(task.container, 'container').kind !== 'host')
      return order;
    const given = givenHostAddress(task);
    const found = Object.entries(networkInterfaces()).find(([, all]) =>
      all?.some(({ address }) => address === given),
    );
    return found === undefined ? order : { ...order, env: { GLOO_SOCKET_IFNAME: found[0], ...order.env } };
  },
};
