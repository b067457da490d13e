import { TepuiError } from '../../../base/primitives/index.js';
import type { AgentService } from '../../../cluster/master/agents/index.js';
import type { AgentCertificateGate } from '../../../cluster/pki/index.js';
import type { Handlers } from '../../../protocol/net/index.js';
import type { AgentMethods, WireMasterMessage } from '../../../protocol/wire/index.js';

/** The Agent service of this member. With TLS on, there is a `gate`, and agents prove who they are by a certificate of the authority. */
export function agentHandlers(
  service: AgentService,
  gate: AgentCertificateGate | null,
): Handlers<AgentMethods> {
  return {
    connect: (stream) => {
      const { certificate } = stream.caller;
      if (gate !== null && certificate === null) {
        throw new TepuiError(
          'UNAUTHENTICATED',
          `agent ${stream.caller.peer} presented no certificate from the CA of this cluster`,
        );
      }
      const revoked = gate?.revocationOf(certificate!) ?? null;
      if (revoked !== null) return refuseRevoked(stream, gate!, revoked);
      const pass = gate?.admit(certificate!, (revocation) => stream.fail(revocation));
      const write = (message: WireMasterMessage): void => {
        try {
          stream.write(message);
        } catch (error) {
          if (!(error instanceof TepuiError)) throw error;
          // It may quote all that its agent sent, and be too large: that ends this stream, not the master.
          stream.fail(error);
        }
      };
      const connection = service.connect({
        write,
        certifiedName: pass?.name ?? null,
        ip: ipOfPeer(stream.caller.peer),
        get queued() {
          return stream.queued;
        },
        refuse: (code, message) => {
          const { certainty } = new TepuiError(code, message);
          write({ kind: 'refused', code, message, outcomeUnknown: certainty === 'unknown' });
          stream.end();
        },
      });
      stream.listen({
        message: (message) => connection.message(message),
        ended: () => stream.end(),
        closed: () => {
          pass?.release();
          connection.closed();
        },
      });
    },
  };
}

/** An agent kills its tasks only when it hears of its removal, so a revoked certificate still gets that one answer. */
function refuseRevoked(
  stream: Parameters<Handlers<AgentMethods>['connect']>[0],
  gate: AgentCertificateGate,
  revocation: TepuiError,
): void {
  stream.listen({
    message: (first) => {
      if (first.kind !== 'register' || first.agentId === null || !gate.isRemoved(first.agentId))
        return stream.fail(revocation);
      const message = `agent ${first.agentId} was removed`;
      stream.write({ kind: 'refused', code: 'AGENT_REMOVED', message, outcomeUnknown: false });
      stream.end();
    },
    ended: () => stream.fail(revocation),
    closed: () => undefined,
  });
}

/** gRPC gives `address:port`, and an IPv4 address in IPv6 form on a listener for both. */
function ipOfPeer(peer: string): string {
  return peer.replace(/:\d+$/, '').replace(/^::ffff:(?=\d+\.)/, '');
}
