import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { Logger } from '../base/index.js';
import { Operator } from '../client/index.js';
import { checkAddresses } from '../client/internal.js';
import { renewalProof, replaceFile, writeCertificate } from '../pki/index.js';
import { keysService, loadTls, type TlsFiles, type api } from '../wire/index.js';
import type { AgentConfig } from './config/schema.js';

const CALL_MS = 5_000;
const RETRY = { firstMs: 500, lastMs: 30_000 };

/** Asks the masters for a new certificate, and writes it. The request is signed, so an expired certificate will do. */
export async function renewAgentCertificate(
  files: TlsFiles,
  addresses: readonly string[],
  timeoutMs: number,
): Promise<api.IssuedCertificate> {
  const { ca, cert, key } = loadTls(files);
  const operator = new Operator({ addresses, tls: { ca: ca.toString() }, timeoutMs });
  try {
    const issued = await operator.invoke(keysService.methods.renewAgent, renewalProof(cert, key));
    writeCertificate(files, issued.certificate, issued.trust!.ca);
    return issued;
  } finally {
    operator.close();
  }
}

/** Keeps an agent's certificate fresh. Each renewal also names the masters, so the agent learns of those that joined after it. */
export class AgentRenewal {
  /** The configured addresses, then the learned ones. The array is updated in place. */
  readonly masters: string[] = [];
  private readonly config: AgentConfig;
  private readonly logger: Logger;
  private retryMs = RETRY.firstMs;
  private complaint = '';

  constructor(config: AgentConfig, logger: Logger) {
    this.config = config;
    this.logger = logger;
    this.learn(config.tls?.managed === true ? this.remembered() : []);
  }

  start(): void {
    if (this.config.tls?.managed === true) void this.renew(this.config.tls);
  }

  private async renew(files: TlsFiles): Promise<void> {
    let waitMs = this.retryMs;
    try {
      const { trust, renew_after_ms } = await renewAgentCertificate(files, [...this.masters], CALL_MS);
      replaceFile(this.mastersFile, JSON.stringify(trust!.masters));
      this.learn(trust!.masters);
      [waitMs, this.retryMs, this.complaint] = [renew_after_ms, RETRY.firstMs, ''];
    } catch (error) {
      this.retryMs = Math.min(2 * waitMs, RETRY.lastMs);
      this.complain(error as Error & { readonly code?: string });
    }
    // Agents that started together drift apart.
    setTimeout(() => void this.renew(files), waitMs * (1 - Math.random() / 4)).unref();
  }

  /** The session already warns of masters that do not answer. */
  private complain({ code = '', message }: Error & { readonly code?: string }): void {
    const passing = ['UNREACHABLE', 'NO_LEADER', 'DEADLINE', 'OUTCOME_UNKNOWN'].includes(code);
    if (passing && this.retryMs < RETRY.lastMs) return;
    if (code !== this.complaint)
      this.logger.warn({ code }, `cannot renew the certificate, still trying: ${message}`);
    this.complaint = code;
  }

  private learn(addresses: readonly string[]): void {
    this.masters.splice(0, Infinity, ...new Set([...this.config.masters, ...addresses]));
  }

  private get mastersFile(): string {
    return path.join(path.dirname(this.config.tls!.cert), 'masters.json');
  }

  private remembered(): string[] {
    try {
      const addresses = JSON.parse(readFileSync(this.mastersFile, 'utf8')) as string[];
      checkAddresses(addresses);
      return addresses;
    } catch {
      return [];
    }
  }
}
