// Lists the schedulers that are kept in znodes, and checks who may remove them.
import { orElse, type FrameworkId } from '../../../base/primitives/index.js';
import { checkFramework, seesFramework } from '../../../cluster/master/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { schedulerPathOf, schedulersPathOf, type Access } from '../../../protocol/auth/index.js';
import { schedulerProgressCodec, type api } from '../../../protocol/wire/index.js';
import { contenderCount } from '../summary.js';
import {
  childPaths,
  expiryOf,
  frameworkOf,
  principalPaths,
  readZnodeScheduler,
  type ZnodeScheduler,
} from './stored.js';

/** Yields the visible schedulers in znodes, and null for each other znode, so that the work can be sliced. */
export function* listZnodeSchedulers(
  state: StateMachine,
  access: Access,
  request: api.ListSchedulersRequest,
): Generator<api.SchedulerSummary | null> {
  for (const path of candidatePaths(state, access, request)) {
    const stored = readZnodeScheduler(state.tree, path);
    const isWanted = request.framework_id === '' || stored?.head.framework_id === request.framework_id;
    yield stored !== null && isWanted ? summarizeZnodes(state, stored) : null;
  }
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

export function summarizeZnodes(state: StateMachine, stored: ZnodeScheduler): api.SchedulerSummary {
  const { name, principal, path, stat, head } = stored;
  const isForeign = state.frameworks.get(head.framework_id as FrameworkId) !== frameworkOf(state, stored);
  const unfinished = contenderCount(state.tree, path) > 0 ? 'running' : 'idle';
  const nothing = new Uint8Array(0);
  const status = state.tree.peek(`${path}/status`)?.data ?? nothing;
  return {
    id: '',
    name,
    principal,
    team: '',
    path,
    czxid: stat.czxid,
    framework_id: isForeign ? '' : head.framework_id,
    state: head.removing ? 'removing' : head.finished ? 'finished' : unfinished,
    replicas: [],
    progress: orElse(schedulerProgressCodec.decode(nothing), () => schedulerProgressCodec.decode(status)),
    expires_ms: expiryOf(stored) ?? 0,
  };
}

/**
 * Returns false if the caller may not know of the scheduler. Otherwise returns true, or throws if the caller may not
 * remove it.
 */
export function checkZnodeRemoval(state: StateMachine, access: Access, stored: ZnodeScheduler): boolean {
  const isOwn = stored.principal === access.principal.name;
  if (!isOwn && !access.allowsAll('framework.read') && !access.allowsAll('framework.teardown')) return false;
  const framework = frameworkOf(state, stored);
  if (framework !== null) checkFramework(state, access, 'framework.teardown', framework.frameworkId);
  else if (!isOwn) access.check('framework.teardown', {});
  return true;
}
