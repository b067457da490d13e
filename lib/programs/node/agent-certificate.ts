import { nextBackoffMs, type Logger } from '../../base/primitives/index.js';
import { Operator } from '../../client/index.js';
import { renewalProof, writeCertificate } from '../../cluster/pki/index.js';
import { loadTls, type TlsFiles } from '../../protocol/net/index.js';
import { keysService, type api } from '../../protocol/wire/index.js';
import type { AgentConfig } from './config/agent-config.js';

const CALL_MS = 5_000;
const RETRY = { firstMs: 500, maxMs: 30_000 };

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

/** Keeps an agent's certificate fresh. */
export class AgentRenewal {
  private readonly masters: readonly string[];
  private readonly config: AgentConfig;
  private readonly logger: Logger;
  private retryMs = RETRY.firstMs;
  private complaint = '';

  constructor(config: AgentConfig, masters: readonly string[], logger: Logger) {
    this.config = config;
    this.logger = logger;
    this.masters = masters;
  }

  start(): void {
    if (this.config.tls?.managed === true) void this.renew(this.config.tls);
  }

  private async renew(files: TlsFiles): Promise<void> {
    let waitMs = this.retryMs;
    try {
      const { renew_after_ms } = await renewAgentCertificate(files, [...this.masters], CALL_MS);
      [waitMs, this.retryMs, this.complaint] = [renew_after_ms, RETRY.firstMs, ''];
    } catch (error) {
      this.retryMs = nextBackoffMs(RETRY, waitMs);
      this.complain(error as Error & { readonly code?: string });
    }
    // Agents that started together drift apart.
    setTimeout(() => void this.renew(files), waitMs * (1 - Math.random() / 4)).unref();
  }

  /** The session already warns of masters that do not answer. */
  private complain({ code = '', message }: Error & { readonly code?: string }): void {
    const passing = ['UNREACHABLE', 'NO_LEADER', 'DEADLINE', 'OUTCOME_UNKNOWN'].includes(code);
    if (passing && this.retryMs < RETRY.maxMs) return;
    if (code !== this.complaint)
      this.logger.warn({ code }, `cannot renew the certificate, still trying: ${message}`);
    this.complaint = code;
  }
}
