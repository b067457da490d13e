// Converts the operations of a transaction to their wire form.
import { TepuiError } from '../../base/primitives/index.js';
import type { Given, api } from '../../protocol/wire/index.js';
import {
  ACL,
  ANY,
  FLAG,
  VERSION,
  checkArgument,
  checkOptions,
  checkPath,
  describeValue,
  isRecord,
  wholeNumber,
  type OptionRules,
} from './arguments.js';
import { NO_DATA, dataBytes } from './data.js';
import type { CreateOptions, TransactionOperation, ZnodeAcl } from './types.js';

export type WireOperation = Given<api.Operation>;

export const CREATE_OPTIONS: OptionRules = {
  ephemeral: FLAG,
  sequential: FLAG,
  container: FLAG,
  ttlMs: wholeNumber(1),
  parents: FLAG,
  acl: ACL,
};

const OPTIONS: Readonly<Record<TransactionOperation['op'], OptionRules>> = {
  check: { op: ANY, path: ANY, version: VERSION, czxid: wholeNumber(0), absent: FLAG, unrestored: FLAG },
  create: { op: ANY, path: ANY, data: ANY, ...CREATE_OPTIONS },
  set: { op: ANY, path: ANY, data: ANY, version: VERSION },
  put: { op: ANY, path: ANY, data: ANY },
  delete: { op: ANY, path: ANY, version: VERSION },
  setAcl: { op: ANY, path: ANY, acl: ANY, aversion: VERSION },
};

/** Checks and converts the argument of `Tree.transaction`. Throws INVALID_ARGUMENT. */
export function encodeOperations(operations: readonly TransactionOperation[]): WireOperation[] {
  if (!Array.isArray(operations)) {
    const message = `transaction takes a list of operations, but got ${describeValue(operations)}`;
    throw new TepuiError('INVALID_ARGUMENT', message);
  }
  return Array.from(operations, encodeOperation);
}

export function encodeCreate(path: string, data: Uint8Array, options: CreateOptions): WireOperation {
  const { ephemeral, sequential, container, ttlMs, parents, acl } = options;
  return {
    path,
    create: { data, ephemeral, sequential, container, ttl_ms: ttlMs, parents, acl: acl?.map(copyAcl) },
  };
}

export function encodeSetAcl(
  path: string,
  acl: readonly ZnodeAcl[],
  aversion: number | undefined,
): WireOperation {
  return { path, set_acl: { acl: acl.map(copyAcl), aversion: wireVersion(aversion) } };
}

function encodeOperation(operation: TransactionOperation, position: number): WireOperation {
  const op: unknown = isRecord(operation) ? operation.op : undefined;
  if (typeof op !== 'string' || !Object.hasOwn(OPTIONS, op)) {
    const found = op === undefined ? `is ${describeValue(operation)}` : `its op is ${describeValue(op)}`;
    const message = `operation ${position} must have an op of check, create, set, put, delete or setAcl, but ${found}`;
    throw new TepuiError('INVALID_ARGUMENT', message);
  }
  const name = `operation ${position} (${op})`;
  const { path } = operation;
  checkOptions(name, operation, OPTIONS[operation.op]);
  checkPath(path, `the path of ${name}`);
  switch (operation.op) {
    case 'check': {
      const { absent, czxid, unrestored, version } = operation;
      return { path, check: { absent, czxid, unrestored, version: wireVersion(version) } };
    }
    case 'create': {
      const { data = NO_DATA } = operation;
      return encodeCreate(path, dataBytes(data, `the data of ${name}`), operation);
    }
    case 'set': {
      const data = dataBytes(operation.data, `the data of ${name}`);
      return { path, set: { data, version: wireVersion(operation.version) } };
    }
    case 'put':
      return { path, put: { data: dataBytes(operation.data, `the data of ${name}`) } };
    case 'delete':
      return { path, delete: { version: wireVersion(operation.version) } };
    case 'setAcl':
      checkArgument(`the ACL of ${name}`, operation.acl, ACL);
      return encodeSetAcl(path, operation.acl, operation.aversion);
  }
}

/** In the SDK, -1 matches any version. On the wire, an absent version does. */
export function wireVersion(version: number | undefined): number | undefined {
  return version === -1 ? undefined : version;
}

function copyAcl({ scheme, id, permissions }: ZnodeAcl): ZnodeAcl {
  return { scheme, id, permissions };
}
