// How services, tasks and addresses are spelled in DNS.
import { isIPv4, isIPv6 } from 'node:net';
import { serviceLabels } from '../spec/index.js';

const LABEL_LIMIT = 63;

/** Mesos-DNS's `TASK.FRAMEWORK`, `_TASK._PROTOCOL.FRAMEWORK` and `_PORT._TASK._PROTOCOL.FRAMEWORK`. */
export const TASK_NAME: RegExp =
  /^(?:(?:_(?<port>[^._]+)\.)?_(?<srv>[^._]+)\._(?<protocol>tcp|udp)|(?<plain>[^._]+))\.(?<framework>[^_]+?)(?<agent>\.slave)?$/;

/** Makes a DNS label as Mesos-DNS does: dots and underscores become dashes, and other invalid characters are dropped. */
export function mesosLabel(name: string): string {
  const kept = name
    .toLowerCase()
    .replaceAll(/[._]/g, '-')
    .replaceAll(/[^a-z\d-]/g, '');
  return kept.replace(/^-+/, '').slice(0, LABEL_LIMIT).replace(/-+$/, '');
}

/** Converts a framework's name to DNS labels. Dots stay, whereas in a task's name they become dashes. */
export function frameworkLabels(name: string): string {
  return name.split('.').map(mesosLabel).filter(Boolean).join('.');
}

/** Matches the names of a Marathon app in Mesos-DNS. Unlike in `TASK_NAME`, the app may be dotted, as in `web.shop`. */
export const APP_NAME: RegExp =
  /^(?:(?:_(?<port>[^._]+)\.)?_(?<srv>[^_]+)\._(?<protocol>tcp|udp)|(?<plain>[^_]+))\.marathon(?:\.slave)?$/;

/** Returns a service's label as Mesos-DNS spells a Marathon app: `shop/web` becomes `web-shop`. */
export function marathonLabel(name: string): string {
  return mesosLabel(serviceLabels(name));
}

/** Returns the label of an IP address in its name `LABEL.addr.DOMAIN`, such as `10-0-0-7`, or null for a host name. */
export function addressLabel(host: string): string | null {
  if (isIPv4(host)) return host.replaceAll('.', '-');
  if (!isIPv6(host) || host.includes('%')) return null;
  // The URL parser gives the shortest form, in hexadecimal only. A label may not begin or end with a dash.
  const shortest = new URL(`http://[${host}]`).hostname.slice(1, -1);
  return shortest.replace(/^:/, '0:').replace(/:$/, ':0').replaceAll(':', '-');
}

export function addressOfLabel(label: string): string | null {
  const [v4, v6] = [label.replaceAll('-', '.'), label.replaceAll('-', ':')];
  return isIPv4(v4) ? v4 : isIPv6(v6) ? v6 : null;
}

/** Returns the address of a reverse name, such as 10.0.0.7 for `7.0.0.10.in-addr.arpa`, or null for other names. */
export function addressOfReverseName(name: string): string | null {
  const address = /^([\d.]+)\.in-addr\.arpa$/.exec(name)?.[1]!.split('.').reverse().join('.') ?? '';
  return isIPv4(address) ? address : null;
}
