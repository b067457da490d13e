import { isIP } from 'node:net';
import { formatAddress } from '../../../protocol/net/index.js';

/** The two addresses under which `/state` shows this agent: its host name, and the address in its libprocess `pid`. */
export class AdvertisedNames {
  /** The agent's IP address as the masters see it; empty until the agent has registered. */
  ip = '';
  private readonly hostname: string;
  private readonly port: () => number;

  constructor(hostname: string, port: () => number) {
    this.hostname = hostname;
    this.port = port;
  }

  /** The `host:port` in the agent's libprocess `pid`. It must match the masters' `agentAddressOf`. */
  get pidAddress(): string {
    return formatAddress(isIP(this.hostname) === 0 ? this.ip || this.hostname : this.hostname, this.port());
  }

  /** Returns the host name and the `pid` address, each as `host:port`. */
  all(): string[] {
    return [formatAddress(this.hostname, this.port()), this.pidAddress];
  }
}
