// Builds the requests of the service Znodes, and describes its replies.
import assert from 'node:assert/strict';
import type { GrpcChannel } from '../../../../../lib/protocol/net/index.js';
import { coordinationService, znodesService, type api } from '../../../../../lib/protocol/wire/index.js';

const { methods } = znodesService;
const NO_DATA = new Uint8Array(0);

export function create(path: string, options: Partial<api.OperationCreate> = {}): api.Operation {
  const plain = { ephemeral: false, sequential: false, container: false, ttl_ms: 0, parents: false };
  return { path, create: { data: NO_DATA, acl: [], ...plain, ...options } };
}

export function set(path: string, text: string, version: number = -1): api.Operation {
  return { path, set: { data: Buffer.from(text), version } };
}

export function remove(path: string): api.Operation {
  return { path, delete: {} };
}

export function check(path: string, condition: Partial<api.OperationCheck> = {}): api.Operation {
  return { path, check: { absent: false, unrestored: false, ...condition } };
}

export function setAcl(path: string, ...acl: api.Acl[]): api.Operation {
  return { path, set_acl: { acl } };
}

export function contend(path: string, election: boolean = false): api.Operation {
  return { path, contend: { value: NO_DATA, election } };
}

export function put(path: string, text: string = ''): api.Operation {
  return { path, put: { data: Buffer.from(text) } };
}

export function deleteAll(path: string): api.Operation {
  return { path, delete_all: {} };
}

export function contendShared(path: string): api.Operation {
  return { path, contend_shared: { value: NO_DATA } };
}

export function contendSemaphore(path: string, limit: number): api.Operation {
  return { path, contend_semaphore: { value: NO_DATA, limit } };
}

/** A request without a session. */
export function transaction(operations: readonly api.Operation[], key: string = ''): api.TransactRequest {
  return { session: '', sequence: 0, acknowledged_below: 0, transaction: { operations, znode_session: key } };
}

export function transact(
  client: GrpcChannel,
  operations: readonly api.Operation[],
  key?: string,
): Promise<api.TransactReply> {
  return client.call(methods.transact, transaction(operations, key));
}

/** Returns the results of a transaction that must commit. */
export async function commit(
  client: GrpcChannel,
  operations: readonly api.Operation[],
  key?: string,
): Promise<readonly api.OperationResult[]> {
  const reply = await transact(client, operations, key);
  assert(reply.committed !== undefined, reply.refused?.message);
  return reply.committed.results;
}

/** Returns "committed", or the refusal's code and the position of its operation, as in "NO_NODE at 1". */
export function outcome({ refused, failed_operation }: api.TransactReply): string {
  if (refused === undefined) return 'committed';
  return failed_operation === undefined ? refused.code : `${refused.code} at ${failed_operation}`;
}

export async function attempt(
  client: GrpcChannel,
  operations: readonly api.Operation[],
  key?: string,
): Promise<string> {
  return outcome(await transact(client, operations, key));
}

export function read(
  client: GrpcChannel,
  path: string,
  more: Partial<api.ReadZnodeRequest> = {},
): Promise<api.ReadZnodeReply> {
  const plain = { consistency: 'LINEARIZABLE', without_data: false, children: false, acl: false } as const;
  return client.call(methods.readZnode, { path, ...plain, ...more });
}

/** Opens a session that numbers requests. */
export async function openSession(client: GrpcChannel, timeoutMs: number = 0): Promise<string> {
  return (await client.call(coordinationService.methods.openSession, { timeout_ms: timeoutMs })).session;
}

export function openZnodeSession(
  client: GrpcChannel,
  timeoutMs: number = 0,
): Promise<api.OpenZnodeSessionReply> {
  return client.call(methods.openZnodeSession, { timeout_ms: timeoutMs });
}
