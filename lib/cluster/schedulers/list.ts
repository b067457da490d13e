import { utf8Decode, orElse, type FrameworkId } from '../../base/primitives/index.js';
import type { StateMachine, TreeView } from '../../consensus/state/index.js';
import { schedulerPathOf, schedulersPathOf, type Access } from '../../protocol/auth/index.js';
import { schedulerProgressCodec, schedulersService, type api } from '../../protocol/wire/index.js';
import { LockQueue } from '../coordination/index.js';
import { seesFramework } from '../master/access/index.js';
import {
  childPaths,
  expiryOf,
  frameworkOf,
  principalPaths,
  readScheduler,
  type StoredScheduler,
} from './stored.js';

const LISTED = 1_000;
/** How many znodes one call may look at, since a principal decides how many it has. */
const VISITED = 20_000;
/** A client takes a reply of up to 4 MiB, and a principal decides how large its summaries are. */
const REPLY_BYTES = 3 << 20;
const REPLICAS_LISTED = 100;
const REPLICA_NAME_BYTES = 255;
const NO_PROGRESS: api.SchedulerProgress = {
  waiting: 0,
  running: 0,
  succeeded: 0,
  failed: 0,
  waits: [],
  uncommitted: 0,
  expired: 0,
};

export function listSchedulers(
  state: StateMachine,
  access: Access,
  request: api.ListSchedulersRequest,
): api.ListSchedulersReply {
  const { tree, revision: index } = state;
  const items: api.SchedulerSummary[] = [];
  let [visited, bytes] = [0, 0];
  for (const path of candidatePaths(state, access, request)) {
    if (items.length === LISTED || bytes > REPLY_BYTES || ++visited > VISITED)
      return { index, items, truncated: true };
    const stored = readScheduler(tree, path);
    if (stored === null || (request.framework_id !== '' && stored.head.framework_id !== request.framework_id))
      continue;
    visited += tree.exists(`${path}/lock`)?.numChildren ?? 0;
    const summary = summarize(state, stored);
    items.push(summary);
    bytes += schedulersService.methods.listSchedulers.response.encode({
      index,
      items: [summary],
      truncated: false,
    }).length;
  }
  return { index, items, truncated: false };
}

function* candidatePaths(
  state: StateMachine,
  access: Access,
  { framework_id: id, name }: api.ListSchedulersRequest,
): Generator<string> {
  if (id !== '') {
    const framework = state.frameworks.get(id as FrameworkId);
    if (
      framework !== null &&
      seesFramework(access, state, framework) &&
      (name === '' || name === framework.name)
    )
      yield schedulerPathOf(framework.principal, framework.name);
    return;
  }
  const parents = access.allowsAll('framework.read')
    ? principalPaths(state.tree)
    : [schedulersPathOf(access.principal.name)];
  const suffix = schedulerPathOf('', name).slice(schedulersPathOf('').length);
  for (const parent of parents) yield* name === '' ? childPaths(state.tree, parent) : [parent + suffix];
}

function summarize(state: StateMachine, stored: StoredScheduler): api.SchedulerSummary {
  const { name, principal, path, stat, head } = stored;
  const replicas = replicasOf(state.tree, `${path}/lock`);
  const isForeign = state.frameworks.get(head.framework_id as FrameworkId) !== frameworkOf(state, stored);
  const unfinished = replicas.length > 0 ? 'running' : 'idle';
  return {
    name,
    principal,
    path,
    czxid: stat.czxid,
    framework_id: isForeign ? '' : head.framework_id,
    state: head.removing ? 'removing' : head.finished ? 'finished' : unfinished,
    replicas,
    progress: progressOf(state.tree, `${path}/status`),
    expires_ms: expiryOf(stored) ?? 0,
    id: '',
    team: '',
  };
}

function replicasOf(tree: TreeView, lock: string): string[] {
  const count = tree.exists(lock)?.numChildren ?? 0;
  if (count === 0 || count > VISITED) return [];
  const queue = new LockQueue(tree, lock);
  queue.read(tree, count);
  return queue.contenders.slice(0, REPLICAS_LISTED).map(({ path }) => {
    const { data } = tree.peek(path)!;
    return utf8Decode(data, 0, Math.min(data.length, REPLICA_NAME_BYTES));
  });
}

function progressOf(tree: TreeView, path: string): api.SchedulerProgress {
  return orElse(NO_PROGRESS, () => schedulerProgressCodec.decode(tree.peek(path)?.data ?? new Uint8Array(0)));
}
