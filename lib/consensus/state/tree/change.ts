import { ANY_VERSION, LEVEL_OF } from '../../../base/primitives/index.js';
import type { Refusal, CommandContext } from '../command-context.js';
import { PERMISSION } from './acl.js';
import { EMPTY_OUTCOME, refused, type OpOutcome, type OpContext, type TreeTables } from './op-context.js';
import { syntaxFault, lengthFault, parentFault } from './paths.js';
import { keepIfProvisional } from './provisional.js';
import { allows, resolveAcl } from './schemes.js';
import { isSpecial } from './system.js';
import type { TreeOp } from './types.js';
import type { UndoLog } from './undo.js';
import { refusal } from '../refusals/refusal.js';

type Op<Name extends TreeOp['op']> = Extract<TreeOp, { readonly op: Name }>;

export function applySet(tree: TreeTables, at: OpContext, op: Op<'set'>): OpOutcome {
  const { nodes, quotas } = tree;
  const { context } = at;
  const fault = syntaxFault(op.path) ?? lengthFault(op.path, op.data?.length ?? 0, context.limits);
  if (fault !== null) return refused(fault);
  const row = nodes.find(op.path);
  if (row < 0) return absent(op.path);
  const acl = nodes.aclOf(row);
  if (!allows(acl, PERMISSION.write, at.identities)) return forbidden('write', op.path);
  const growth = { nodes: 0, bytes: (op.data?.length ?? 0) - nodes.data.length(row) };
  const tooMuch = quotas.fault(op.path, growth) ?? versionFault(nodes.version.get(row), op.version);
  if (tooMuch !== null) return refused(tooMuch);
  keepIfProvisional(nodes, row, at.undo);
  const account = nodes.table.accountOf(row);
  if (at.undo !== null) registerSetUndo(tree, at.undo, row, op.path, growth.bytes);
  nodes.setData(row, op.data);
  // The undo step has emptied the znode, so the table takes any data for growth.
  if (growth.bytes <= 0) nodes.table.setAccount(row, account);
  nodes.mzxid.set(row, context.revision);
  nodes.mtimeMs.set(row, context.nowMs);
  nodes.version.set(row, nextVersion(nodes.version.get(row)));
  quotas.changed(op.path, growth);
  const stat = nodes.stat(row);
  context.events.push({
    kind: 'tree-changed',
    revision: context.revision,
    change: 'set',
    path: op.path,
    acl,
    parentAcl: null,
    stat,
    data: op.data,
    silent: false,
  });
  return { ok: true, value: { kind: 'node', stat } };
}

export function applySetAcl({ nodes, level }: TreeTables, at: OpContext, op: Op<'set-acl'>): OpOutcome {
  const fault = syntaxFault(op.path);
  if (fault !== null) return refused(fault);
  const acl = resolveAcl(op.acl, at.identities, level());
  if (acl === null) return refused(refusal('badAcl'));
  const row = nodes.find(op.path);
  if (row < 0) return absent(op.path);
  if (!allows(nodes.aclOf(row), PERMISSION.admin, at.identities)) return forbidden('administrate', op.path);
  const before = { acl: nodes.aclOf(row), aversion: nodes.aversion.get(row) };
  const stale = versionFault(before.aversion, op.version);
  if (stale !== null) return refused(stale);
  keepIfProvisional(nodes, row, at.undo);
  at.undo?.push(() => {
    const again = nodes.find(op.path);
    nodes.setAcl(again, before.acl);
    nodes.aversion.set(again, before.aversion);
  });
  nodes.setAcl(row, acl);
  nodes.aversion.set(row, nextVersion(before.aversion));
  const { revision, events } = at.context;
  events.push({ kind: 'acl-changed', revision, path: op.path, acl: nodes.aclOf(row), formerAcl: before.acl });
  return { ok: true, value: { kind: 'node', stat: nodes.stat(row) } };
}

export function applyCheck({ nodes }: TreeTables, at: OpContext, op: Op<'check'>): OpOutcome {
  const fault = syntaxFault(op.path);
  if (fault !== null) return refused(fault);
  const row = nodes.find(op.path);
  if (row < 0) return absent(op.path);
  if (!allows(nodes.aclOf(row), PERMISSION.read, at.identities)) return forbidden('read', op.path);
  const stale = versionFault(nodes.version.get(row), op.version);
  return stale === null ? EMPTY_OUTCOME : refused(stale);
}

export function applyDelete(tree: TreeTables, at: OpContext, { path, version }: Op<'delete'>): OpOutcome {
  return deleteUnless(tree, at, path, (row) => versionFault(tree.nodes.version.get(row), version));
}

/**
 * Implements ZooKeeper's deleteContainer (PrepRequestProcessor), which deletes any znode but an ephemeral one,
 * regardless of its version. Unlike ZooKeeper, it requires the same permission as a delete.
 */
export function applyDeleteUnowned(tree: TreeTables, at: OpContext, path: string): OpOutcome {
  return deleteUnless(tree, at, path, (row) => {
    const owned = tree.nodes.owner(row).kind === 'session';
    return owned ? refusal('ephemeral', path) : null;
  });
}

function deleteUnless(
  tree: TreeTables,
  at: OpContext,
  path: string,
  objection: (row: number) => Refusal | null,
): OpOutcome {
  const { nodes } = tree;
  const fault = parentFault(path);
  if (fault !== null) return refused(fault);
  if (isSpecial(path)) return refused(refusal('undeletable', path));
  const parent = nodes.findParent(path);
  if (parent < 0) return absent(path);
  if (!allows(nodes.aclOf(parent), PERMISSION.delete, at.identities)) return forbidden('delete', path);
  const row = nodes.find(path);
  if (row < 0) return absent(path);
  const objected = objection(row);
  if (objected !== null) return refused(objected);
  const children = nodes.children(row);
  if (children > 0) return refused(refusal('notEmpty', path, children));
  removeNode(tree, at, row, path);
  return EMPTY_OUTCOME;
}

/** Removes a znode that has no children, and emits its event. Checks neither permissions nor versions. */
export function removeNode(
  tree: TreeTables,
  {
    context,
    undo,
  }: { readonly context: Pick<CommandContext, 'revision' | 'events'>; readonly undo: OpContext['undo'] },
  row: number,
  path: string,
): void {
  const { nodes, quotas } = tree;
  const acl = nodes.aclOf(row);
  const bytes = nodes.data.length(row);
  if (undo !== null) registerDeleteUndo(tree, undo, row, path);
  const parent = nodes.remove(row);
  nodes.pzxid.set(parent, context.revision);
  quotas.deleted(path);
  quotas.changed(path, { nodes: -1, bytes: -bytes });
  const parentAcl = nodes.aclOf(parent);
  context.events.push({
    kind: 'tree-changed',
    revision: context.revision,
    change: 'deleted',
    path,
    acl,
    parentAcl,
    stat: null,
    data: null,
    silent: false,
  });
}

/**
 * Registers the undo step for a `set` that is about to run. The step finds the znode by path, because rolling back a
 * later delete may re-create the znode in another row.
 */
function registerSetUndo(
  { nodes, quotas }: TreeTables,
  undo: UndoLog,
  row: number,
  path: string,
  grownBytes: number,
): void {
  const account = nodes.table.accountOf(row);
  const data = nodes.takeData(row);
  undo.atEnd(() => nodes.freeTakenData(data));
  const fields = [nodes.mzxid, nodes.mtimeMs, nodes.version].map((column) => ({
    column,
    value: column.get(row),
  }));
  undo.push(() => {
    quotas.changed(path, { nodes: 0, bytes: -grownBytes });
    const again = nodes.find(path);
    nodes.putBack(again, data);
    nodes.table.setAccount(again, account);
    for (const { column, value } of fields) column.set(again, value);
  });
}

/** Registers the undo step that re-creates a znode that is about to be deleted. */
function registerDeleteUndo(
  { nodes, quotas, level }: TreeTables,
  undo: UndoLog,
  row: number,
  path: string,
): void {
  const parentPzxid = nodes.pzxid.get(nodes.parentOf(row));
  const data = nodes.takeData(row);
  undo.atEnd(() => nodes.freeTakenData(data));
  if (level() >= LEVEL_OF.revisedTreeRules) undo.atEnd(nodes.holdAcl(row));
  const acl = nodes.aclOf(row);
  const owner = nodes.owner(row);
  const account = nodes.table.accountOf(row);
  const columns = [
    nodes.czxid,
    nodes.mzxid,
    nodes.pzxid,
    nodes.ctimeMs,
    nodes.mtimeMs,
    nodes.version,
    nodes.creations,
    nodes.aversion,
  ];
  const fields = columns.map((column) => ({ column, value: column.get(row) }));
  undo.push(() => {
    const parent = nodes.findParent(path);
    const again = nodes.add(path, parent);
    nodes.putBack(again, data);
    nodes.setAcl(again, acl);
    nodes.setOwner(again, owner);
    nodes.table.setAccount(again, account);
    for (const { column, value } of fields) column.set(again, value);
    nodes.pzxid.set(parent, parentPzxid);
    quotas.changed(path, { nodes: 1, bytes: nodes.data.length(again) });
    quotas.registerLimits(path);
  });
}

function versionFault(version: number, expected: number): Refusal | null {
  if (expected === ANY_VERSION || expected === (version | 0)) return null;
  return refusal('nodeVersion', version | 0, expected);
}

/**
 * Returns the next version. Versions are signed 32-bit numbers that wrap around and skip -1, which means any version.
 */
function nextVersion(version: number): number {
  const next = (version + 1) | 0;
  return next === ANY_VERSION ? 0 : next >>> 0;
}

function absent(path: string): OpOutcome {
  return refused(refusal('noNode', path));
}

function forbidden(what: string, path: string): OpOutcome {
  return refused(refusal('forbidden', what, path));
}
