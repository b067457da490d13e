// Reads a scheduler that release 0.5.0 or OpenScheduler has put into znodes. Its principal may have written anything into them.
import { TEAM_SHARES, type FrameworkId } from '../../../base/primitives/index.js';
import type {
  FrameworkView,
  NodeStat,
  StateMachine,
  TransactionOp,
  TreeView,
} from '../../../consensus/state/index.js';
import { isBuiltInFramework, isHosted } from '../../../consensus/state/index.js';
import { SCHEDULERS_PATH, parseSchedulerPath } from '../../../protocol/auth/index.js';
import { schedulerHeadCodec, type api } from '../../../protocol/wire/index.js';

export const SCHEDULERS_PER_OWNER: number = TEAM_SHARES.schedulers.team;

export interface ZnodeScheduler {
  readonly principal: string;
  readonly name: string;
  readonly path: string;
  readonly stat: NodeStat;
  readonly head: api.SchedulerHead;
}

/** Returns the scheduler whose main znode is at `path`, or null if that znode is missing or invalid. */
export function readZnodeScheduler(tree: TreeView, path: string): ZnodeScheduler | null {
  const names = parseSchedulerPath(path);
  const znode = names === null ? null : tree.peek(path);
  if (names === null || znode === null) return null;
  try {
    const head = schedulerHeadCodec.decode(znode.data);
    return head.framework_id === '' ? null : { ...names, path, stat: znode.stat, head };
  } catch {
    return null;
  }
}

/** Returns the scheduler's framework, or null if it is unknown, another principal's, or run by the masters themselves. */
export function frameworkOf(
  { frameworks }: StateMachine,
  { head, principal }: ZnodeScheduler,
): FrameworkView | null {
  const framework = frameworks.get(head.framework_id as FrameworkId);
  const isOwn =
    framework?.principal === principal && !isHosted(framework) && !isBuiltInFramework(framework.frameworkId);
  return isOwn ? framework : null;
}

/** Returns when the scheduler's retention ends, in ms since the Unix epoch, or null if it has none. */
export function expiryOf({ head, stat }: ZnodeScheduler): number | null {
  return head.finished && head.retention_ms > 0
    ? Math.min(stat.mtimeMs + head.retention_ms, Number.MAX_SAFE_INTEGER)
    : null;
}

/** Returns the paths of a znode's children, or none if there are more than `limit`. */
export function childPaths(tree: TreeView, path: string, limit: number = SCHEDULERS_PER_OWNER * 2): string[] {
  const count = tree.exists(path)?.numChildren ?? 0;
  return count === 0 || count > limit ? [] : tree.children(path)!.map((name) => `${path}/${name}`);
}

/** Returns the path of the znode under which each principal's schedulers are kept. */
export function principalPaths(tree: TreeView): string[] {
  return childPaths(tree, SCHEDULERS_PATH, Infinity);
}

/** Returns the operations that update a scheduler's main znode. They fail if it has changed since it was read. */
export function updateHead(
  { path, stat, head }: ZnodeScheduler,
  change: Partial<api.SchedulerHead>,
): TransactionOp[] {
  return [
    { op: 'check-czxid', path, czxid: stat.czxid, version: -1 },
    { op: 'set', path, data: schedulerHeadCodec.encode({ ...head, ...change }), version: stat.version },
  ];
}
