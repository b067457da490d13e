/** Sockets, TLS, and gRPC servers and channels. The encodings of the messages are in `lib/protocol/wire`. */
export { formatAddress, isAddressOrSubnet, parseAddress, subnetMatcher } from './address.js';
export { FLOATING_ADDRESS_FORM, parseFloatingAddresses } from './floating-addresses.js';
export { assignedIpv6 } from './ipv6.js';
export { GrpcChannel, type CallOptions, type GrpcChannelOptions } from './channel.js';
export { type ClientStream, type ClientStreamListener } from './client-stream.js';
export { onData, writeData } from './direct-socket.js';
export { ServerStream, callerOf, type Caller, type ServerStreamListener } from './server-stream.js';
export { EncodedMessage, GrpcServer, listenError, type GrpcServerOptions, type Handlers } from './server.js';
export { GRPC_STATUS, asTepuiError, errorFromStatus, grpcStatusOf } from './status.js';
export {
  channelCredentials,
  loadTls,
  reloadTls,
  renewCredentials,
  serverContext,
  serverCredentials,
  type ChannelSecurity,
  type ClientCertificates,
  type ServerTlsFiles,
  type TlsFiles,
  type TlsMaterial,
} from './tls.js';
export { serveIfAdmitted, type ConnectionCheck } from './connection-check.js';
export {
  CERTIFICATE_REFUSED,
  HANDSHAKE_CLOSED,
  NOT_TLS,
  describeHandshakeFailure,
} from './handshake-failure.js';
export { gateHandshakes } from './handshake-gate.js';
export {
  CLUSTER_CA_PREFIX,
  agentServerNames,
  identityOf,
  identityUri,
  masterTlsOptions,
  type CertificateIdentity,
} from './identity.js';
export { acceptTlsToo, detectTls } from './optional-tls.js';
export { paceRequests } from './paced-requests.js';
export { ConnectionSlots, peerOf } from './connection-slots.js';
export { accessRefusal, isMemberOrigin, type HttpAccess } from './http-access.js';
export { writeChunk } from './http-chunks.js';
export {
  findRoute,
  patternRoutes,
  requestPath,
  requestQuery,
  type RoutePattern,
  type Routing,
} from './router.js';
export { TunnelEnd, abortSocket } from './tunnel-end.js';
export { BATCH_HEADER, unbatch } from './message-batches.js';
export { isLoopbackAddress, openProbe } from './kernel-probe.js';
export { HostProbes, type ProbedHost } from './host-probes.js';
export { SMALL_REPLY_BYTES, checkReplyFits, holdReply, whenSent } from './unread-replies.js';
