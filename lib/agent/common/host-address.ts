import { networkInterfaces } from 'node:os';
import type { mesos } from '../../protocol/wire/index.js';

export function localAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
}

/**
 * Returns the task's TEPUI_HOST_IP, which may be the only address that it listens on. A spec can set that variable, so
 * an address that is not of this host is ignored.
 */
export function givenHostAddress(info: mesos.TaskInfo | undefined): string | undefined {
  const given = info?.command?.environment?.variables?.find(({ name }) => name === 'TEPUI_HOST_IP')?.value;
  return given !== undefined && localAddresses().includes(given) ? given : undefined;
}
