import { secretsHandlers } from '../api/grpc/secrets.js';
import { serve, type ServedService } from '../api/services.js';
import type { AnswerAgent } from '../master/agents/index.js';
import { AuditLog, AuditRecorder } from '../master/audit/index.js';
import type { MasterContext } from '../master/context.js';
import type { Authority } from '../master/index.js';
import { SecretStore, checkSecretIsFor } from '../master/secrets/index.js';
import { Throttle } from '../master/throttle/index.js';
import type { KeyRing } from '../pki/index.js';
import { auditService, secretsService } from '../wire/index.js';
import type { MasterConfig } from './config/schema.js';

/** A master's secrets, audit log and limits per principal. */
export class Protection {
  readonly secrets: SecretStore;
  private readonly context: MasterContext;
  private readonly config: MasterConfig;
  private readonly authority: Authority;
  private readonly audit: AuditLog;
  private readonly audits: boolean;

  constructor(context: MasterContext, config: MasterConfig, authority: Authority, ring: KeyRing) {
    this.context = context;
    this.config = config;
    this.authority = authority;
    this.audits = config.audit.enabled ?? config.auth !== undefined;
    this.audit = new AuditLog(context, { ...config.audit, enabled: this.audits });
    this.secrets = new SecretStore(context.replica, ring, context.clock);
  }

  /** Returns what stops it. */
  start(): () => void {
    const { context, authority, audit } = this;
    const recorder = this.audits ? new AuditRecorder(audit, context.replica) : null;
    if (authority.mode === 'enforce')
      authority.addHooks(
        new Throttle(context, this.config.limits, (call, error) => recorder?.refused(call, error)),
      );
    if (recorder !== null) authority.addHooks(recorder);
    audit.start();
    return () => audit.stop();
  }

  services(): ServedService[] {
    return [
      serve(secretsService, secretsHandlers(this.secrets)),
      serve(auditService, { listEntries: (request) => this.audit.list(request) }),
    ];
  }

  readonly answerAgent: AnswerAgent = async (agentId, question) => {
    checkSecretIsFor(this.context.replica.machine, agentId, question);
    return { secret: await this.secrets.valueOf(question.name) };
  };
}
