import type { PeerCertificate } from 'node:tls';
import { TepuiError, type AgentId } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { identityOf } from '../../../protocol/net/index.js';
import { agentCertificateError, changedAgent } from './agent-keys.js';

/**
 * The result of admitting an agent's connection. Call `release` when the connection ends, to stop watching for a
 * revocation.
 */
export interface AgentPass {
  /** The only name under which the agent may register, or null if its certificate has no Tepui identity. */
  readonly name: string | null;
  release(): void;
}

/** Decides which certificates may connect as an agent, and ends an agent's streams when its certificate is revoked. */
export class AgentCertificateGate {
  private readonly replica: Replica;
  private readonly allowUnnamed: boolean;
  private readonly checks = new Map<string, Set<() => void>>();
  private stopListening: (() => void) | null = null;

  /** `allowUnnamed` says whether a certificate without an identity counts as an agent's. */
  constructor(replica: Replica, allowUnnamed: boolean) {
    this.allowUnnamed = allowUnnamed;
    this.replica = replica;
  }

  /**
   * Admits an agent's connection, and calls `onRevoked` if its certificate is revoked later. Throws UNAUTHENTICATED if
   * the certificate is already revoked, or is not an agent's.
   */
  admit(certificate: PeerCertificate, onRevoked: (error: TepuiError) => void): AgentPass {
    const identity = identityOf(certificate);
    if (identity === null) {
      if (this.allowUnnamed) return { name: null, release: () => undefined };
      throw new TepuiError(
        'UNAUTHENTICATED',
        'the certificate names no agent: issue it with the subject alternative name URI:tepui://agent/ID, or from `tls.agentCa`',
      );
    }
    const { kind, name } = identity;
    if (kind !== 'agent')
      throw new TepuiError('UNAUTHENTICATED', `the certificate of ${kind} ${name} is not an agent's`);
    const revocation = agentCertificateError(this.replica.stateMachine, name, certificate);
    if (revocation !== null) throw revocation;
    return { name, release: this.watch(name, certificate, onRevoked) };
  }

  /**
   * Checks the certificate of a single request as `admit` does, and returns the agent's name. Does not watch for a
   * later revocation.
   */
  nameOf(certificate: PeerCertificate): string | null {
    const pass = this.admit(certificate, () => undefined);
    pass.release();
    return pass.name;
  }

  /** Returns why an agent's certificate is revoked, or null if it is not, or is no agent's. */
  revocationOf(certificate: PeerCertificate): TepuiError | null {
    const identity = identityOf(certificate);
    return identity?.kind === 'agent'
      ? agentCertificateError(this.replica.stateMachine, identity.name, certificate)
      : null;
  }

  isRemoved(agentId: AgentId): boolean {
    return this.replica.stateMachine.agents.get(agentId)?.status.kind === 'removed';
  }

  private watch(
    name: string,
    certificate: PeerCertificate,
    onRevoked: (error: TepuiError) => void,
  ): () => void {
    const check = (): void => {
      const revocation = agentCertificateError(this.replica.stateMachine, name, certificate);
      if (revocation !== null) onRevoked(revocation);
    };
    const ofName = this.checks.get(name) ?? new Set();
    this.checks.set(name, ofName.add(check));
    this.stopListening ??= this.replica.listen({
      applied: (events) => {
        for (const event of events) {
          const changed = changedAgent(event);
          if (changed !== null) this.checks.get(changed)?.forEach((one) => one());
        }
      },
    });
    return () => {
      if (ofName.delete(check) && ofName.size === 0) this.checks.delete(name);
    };
  }
}
