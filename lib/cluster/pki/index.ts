export {
  CertificateAuthority,
  fingerprintOf,
  newAuthority,
  newKeyPair,
  renewalIntervalMs,
  selfSignedPeer,
  selfSignedServer,
} from './certificates/authority.js';
export { issueToFiles, loadOrCreatePublicKey, writeCertificate } from './certificates/certificate-files.js';
export { newRegistryCredentials } from './certificates/registry-credentials.js';
export { renewalProof } from './certificates/renewal-proof.js';
export { makePrivateDirectory, replaceFile } from './files.js';
export { AgentCertificateGate } from './joining/agent-gate.js';
export {
  agentCertificateError,
  changedAgent as changedAgentKey,
  isRevokedAgent,
  revocationOnRemoval,
} from './joining/agent-keys.js';
export {
  JOIN_TTL_MS,
  newJoinToken,
  parseJoinToken,
  type JoinRole,
  type JoinToken,
} from './joining/join-token.js';
export type { NewJoinToken } from './joining/join-tokens.js';
export {
  hasJoinCredentials,
  keepAgentKeys,
  keepRevokedJoinTokens,
  lockOutHosts,
} from './joining/restored.js';
export { KeyExchange } from './keys/key-exchange.js';
export { KeyFile } from './keys/key-file.js';
export { KeyRing } from './keys/key-ring.js';
export {
  currentKey,
  formatKeySet,
  importableKeys,
  liveKeys,
  newSecretsKey,
  parseKeySet,
  type KeySet,
} from './keys/key-set.js';
export { openWith, sealWith, sealedKeyId } from './keys/sealing.js';
export { keysHandlers } from './service.js';
export type { JoiningAgentStatus } from './joining/enrolment.js';
