import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { Logger } from '../../base/primitives/index.js';
import { checkAddresses } from '../../client/internal/index.js';
import { replaceFile } from '../../cluster/pki/index.js';
import type { AgentConfig } from './config/agent-config.js';

/** The masters that an agent tries. Only an agent of `tepui join` learns of others: any other may have to go through a proxy. */
export class KnownMasters {
  /** The configured addresses, then the learned ones. The array is updated in place. */
  readonly addresses: string[] = [];
  /** The masters at the last report, if the agent reached them by their advertised addresses. */
  readonly present: readonly string[];
  private saved: readonly string[];
  private readonly configured: readonly string[];
  private readonly file: string | null;
  private readonly logger: Logger;

  constructor(config: AgentConfig, logger: Logger) {
    this.configured = config.masters;
    this.file = learnedFile(config);
    this.logger = logger;
    this.saved = this.file === null ? [] : remembered(this.file);
    this.present = this.configured.every((one) => this.saved.includes(one)) ? [] : this.saved;
    this.adopt();
  }

  /** Unless the agent `reachesThem` by these addresses, the configured ones are saved with them. */
  learn(addresses: readonly string[], reachesThem: boolean): void {
    const wanted = reachesThem ? addresses : [...new Set([...this.configured, ...addresses])];
    if (this.file === null || wanted.join() === this.saved.join()) return;
    this.saved = wanted;
    this.adopt();
    try {
      replaceFile(this.file, JSON.stringify(wanted));
    } catch (error) {
      this.logger.warn(
        { file: this.file },
        `cannot save the masters' addresses: ${(error as Error).message}`,
      );
    }
  }

  private adopt(): void {
    this.addresses.splice(0, Infinity, ...new Set([...this.configured, ...this.saved]));
  }
}

/** The addresses that the agent has saved, then the configured ones, whose masters may have left. */
export function mastersKnownTo(config: AgentConfig): string[] {
  const file = learnedFile(config);
  return [...new Set([...(file === null ? [] : remembered(file)), ...config.masters])];
}

function learnedFile({ tls }: AgentConfig): string | null {
  return tls?.managed === true ? path.join(path.dirname(tls.cert), 'masters.json') : null;
}

function remembered(file: string): string[] {
  try {
    const addresses = JSON.parse(readFileSync(file, 'utf8')) as string[];
    checkAddresses(addresses);
    return addresses;
  } catch {
    return [];
  }
}
