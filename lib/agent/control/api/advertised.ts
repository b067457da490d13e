import { isIP } from 'node:net';
import { formatAddress } from '../../../protocol/net/index.js';

/** The two names under which `/state` shows this agent, on the masters and on the agent itself. */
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

  /** Returns both names as `host:port`. */
  all(): string[] {
    return [formatAddress(this.hostname, this.port()), this.pidAddress];
  }
}
