import { isIPv4 } from 'node:net';
import { TepuiError } from '../../base/primitives/index.js';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** Splits `host:port`; IPv6 hosts stand in brackets. */
export function parseAddress(text: string): HostPort {
  const [, host, digits] = /^(.+):(\d{1,5})$/.exec(text) ?? [];
  const port = Number(digits);
  if (host === undefined || !(port <= 65_535)) {
    throw new TepuiError('CONFIG', `not a host:port address: ${text}`);
  }
  return { host: host.replace(/^\[|\]$/g, ''), port };
}

/** Whether only this host can reach the address. */
export function isLoopback(text: string): boolean {
  const { host } = parseAddress(text);
  // A name may begin with "127." too, and lead anywhere.
  return host === 'localhost' || host === '::1' || (isIPv4(host) && host.startsWith('127.'));
}

const EVERY_HOST: ReadonlySet<string> = new Set(['0.0.0.0', '::']);

/** Each listener needs an address of its own. Port 0 never clashes, because the system picks a free port each time. */
export function checkApart(listen: readonly string[]): void {
  for (const [i, one] of listen.entries()) {
    const { host, port } = parseAddress(one);
    const other = listen.slice(i + 1).find((text) => {
      const { host: otherHost, port: otherPort } = parseAddress(text);
      const meet = host === otherHost || EVERY_HOST.has(host) || EVERY_HOST.has(otherHost);
      return port !== 0 && port === otherPort && meet;
    });
    if (other === undefined) continue;
    throw new TepuiError('CONFIG', `two listeners cannot share a port: ${one} and ${other} in \`listen\``);
  }
}

/** Listeners on other than loopback addresses need TLS, unless the operator has set `insecure`. */
export function checkExposure(listen: readonly string[], tls: boolean, insecure: boolean): string[] {
  const exposed = listen.filter((address) => !isLoopback(address));
  if (exposed.length === 0 || tls) return [];
  if (!insecure) {
    throw new TepuiError(
      'CONFIG',
      `${exposed.join(', ')} can be reached from outside without TLS: set tls, or insecure: true`,
    );
  }
  return exposed.map((address) => `insecure: the traffic to ${address} is not encrypted`);
}

/**
 * A new master tells the others how to reach it: its listen address, where nothing else is given. One that leads back to
 * whoever dials it would leave it waiting for the log for ever, let in and with its token used up.
 */
export function checkReachable(listen: string, contacts: readonly string[]): void {
  const leadsBack = isLoopback(listen) || EVERY_HOST.has(parseAddress(listen).host);
  if (!leadsBack || contacts.some(isLoopback)) return;
  throw new TepuiError(
    'CONFIG',
    `other masters cannot connect to ${listen}: set advertise.peer or --advertise-peer to an address that they can reach`,
  );
}
