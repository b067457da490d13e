import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { Logger } from '../base/index.js';
import { checkAddresses } from '../client/internal/index.js';
import { replaceFile } from '../pki/index.js';
import type { AgentConfig } from './config/schema.js';

/** The masters that an agent tries. Only an agent of `tepui join` learns of others: any other may have to go through a proxy. */
export class KnownMasters {
  /** The configured addresses, then the learned ones. The array is updated in place. */
  readonly addresses: string[] = [];
  private readonly configured: readonly string[];
  private readonly file: string | null;
  private readonly logger: Logger;

  constructor(config: AgentConfig, logger: Logger) {
    this.configured = config.masters;
    this.file = learnedFile(config);
    this.logger = logger;
    this.adopt(mastersKnownTo(config));
  }

  learn(addresses: readonly string[]): void {
    if (this.file === null || !this.adopt(addresses)) return;
    try {
      replaceFile(this.file, JSON.stringify(addresses));
    } catch (error) {
      this.logger.warn(
        { file: this.file },
        `cannot save the masters' addresses: ${(error as Error).message}`,
      );
    }
  }

  /** Whether the list changed. */
  private adopt(learned: readonly string[]): boolean {
    const former = this.addresses.splice(0, Infinity, ...new Set([...this.configured, ...learned]));
    return former.join() !== this.addresses.join();
  }
}

/** The configured addresses, then those that the agent has saved. */
export function mastersKnownTo(config: AgentConfig): string[] {
  const file = learnedFile(config);
  return [...config.masters, ...(file === null ? [] : remembered(file))];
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
