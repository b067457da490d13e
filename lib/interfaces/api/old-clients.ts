// Refuses clients and load balancers that are older than the previous release.
import { PREVIOUS_RELEASE, TepuiError } from '../../base/primitives/index.js';
import type { Caller, GrpcServer } from '../../protocol/net/index.js';
import type { api } from '../../protocol/wire/index.js';

/** The methods that only older clients call. They were bidirectional streams, and their names are never used again. */
export const REMOVED_METHODS: readonly string[] = [
  '/tepui.v1.Coordination/Read',
  '/tepui.v1.Coordination/Write',
  '/tepui.v1.Znodes/TransactStream',
];

/** gRPC's own answer to an unknown method would make a client say that the master is too old. */
export function refuseRemovedMethods(server: GrpcServer): void {
  for (const path of REMOVED_METHODS) {
    const message = `the masters no longer serve ${path}; upgrade the client to release ${PREVIOUS_RELEASE.version} or later, or call Znodes.Connect`;
    server.refuse(path, new TepuiError('UNSUPPORTED', message));
  }
}

/**
 * Throws UNSUPPORTED for a load balancer that would serve routes without their rules. That of release 0.4.0 names itself,
 * but does not send `strips_authorization`. Earlier ones send an empty request with Node's gRPC library.
 */
export function refuseOldBalancer(request: api.DiscoveryRequest, caller: Caller): void {
  if (request.service !== '' || request.strips_authorization === true) return;
  const remedy = `upgrade its host to ${PREVIOUS_RELEASE.version} or later, and restart it, as with \`tepui services restart lb/proxy\``;
  const message = `this load balancer is older than release ${PREVIOUS_RELEASE.version}, and cannot enforce all rules of routes; ${remedy}`;
  if (request.balancer !== undefined) throw new TepuiError('UNSUPPORTED', message);
  if (request.confirms === undefined && caller.metadata('user-agent')?.includes('grpc-node-js') === true)
    throw new TepuiError('UNSUPPORTED', `${message}. Any other watcher must set \`confirms\` to false`);
}
