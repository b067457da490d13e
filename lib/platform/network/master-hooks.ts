import type { AgentId } from '../../base/primitives/index.js';
import type { StateMachine, RecordWrite } from '../../consensus/state/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { AgentOfferGate } from '../../cluster/master/index.js';
import { changedEncryption, encryptionWrites, whyNotEncrypting } from './encryption/records.js';
import { reportWrites } from './records.js';

/** In an encrypted cluster, an agent gets no offers until it has its tunnel. */
export const ENCRYPTION_GATE: AgentOfferGate = {
  whyClosed: whyNotEncrypting,
  changedAgent: changedEncryption,
};

/** Returns the writes that store what an agent reports about its part of the cluster network, and about its tunnel. */
export function networkReportWrites(
  stateMachine: StateMachine,
  agentId: AgentId,
  report: api.HostReport,
): RecordWrite[] {
  return [
    ...reportWrites(stateMachine, agentId, report.network),
    ...encryptionWrites(stateMachine, agentId, report.encryption),
  ];
}
