import { TepuiError, type ErrorCode, type Random } from '../../base/primitives/index.js';
import { commit, currentState, type Replica } from '../../consensus/replica/index.js';
import { type StateMachine, type TransactionOp } from '../../consensus/state/index.js';
import { schedulerPathOf, type Access } from '../../protocol/auth/index.js';
import type { Handlers } from '../../protocol/net/index.js';
import type { SchedulersMethods, api } from '../../protocol/wire/index.js';
import { checkFramework, seesFramework } from '../master/access/index.js';
import { listSchedulers } from './list.js';
import { planOpen } from './open.js';
import { asMaster, frameworkOf, readScheduler, updateHead } from './stored.js';

const NAME_BYTES = 255;
const ATTEMPTS = 5;
/** The refusals that mean that another call changed the scheduler's znodes first. */
const RACES: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['NODE_EXISTS', 'NO_NODE', 'BAD_VERSION', 'FENCED']);

export function schedulersHandlers(replica: Replica, random: Random): Handlers<SchedulersMethods> {
  /** Commits the operations that `plan` returns, until it returns a reply. */
  async function settle<Reply extends object>(
    plan: (state: StateMachine) => Reply | TransactionOp[],
  ): Promise<Reply> {
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const step = plan(await currentState(replica));
      if (!Array.isArray(step)) return step;
      await commit(replica, asMaster(step)).catch((error: unknown) => {
        if (!(error instanceof TepuiError && RACES.has(error.code))) throw error;
      });
    }
    throw new TepuiError('OVERLOADED', "other calls keep changing the scheduler's znodes");
  }

  return {
    attach: (stream) => stream.fail(new TepuiError('UNSUPPORTED', 'the masters run no queues yet')),
    updateScheduler: () => Promise.reject(new TepuiError('UNSUPPORTED', 'the masters run no queues yet')),
    listScheduledTasks: () => Promise.reject(new TepuiError('UNSUPPORTED', 'the masters run no queues yet')),
    async openScheduler(request, { access }) {
      checkName(request.name);
      return settle((state) => planOpen(state, random, access.principal.name, request));
    },
    async listSchedulers(request, { access }) {
      return listSchedulers(await currentState(replica), access, request);
    },
    async removeScheduler(request, { access }) {
      checkName(request.name);
      let { czxid } = request;
      return settle((state) => {
        const step = planRemoval(state, access, { ...request, czxid });
        // The leader may finish the removal before this master reads the state again.
        if (Array.isArray(step)) czxid = state.tree.exists(step[0]!.path)!.czxid;
        return step;
      });
    },
  };
}

function planRemoval(
  state: StateMachine,
  access: Access,
  request: api.RemoveSchedulerRequest,
): api.RemoveSchedulerReply | TransactionOp[] {
  const { name, principal = access.principal.name, czxid, fence } = request;
  const stored = readScheduler(state.tree, schedulerPathOf(principal, name));
  const framework = stored && frameworkOf(state, stored);
  // A refusal for a framework names it, which would tell a stranger that the scheduler exists.
  const isVisible = framework !== null && seesFramework(access, state, framework);
  if (!isVisible && principal !== access.principal.name) access.check('framework.teardown', {});
  if (framework !== null) checkFramework(state, access, 'framework.teardown', framework.frameworkId);
  if (stored === null && czxid === 0) {
    const owner = principal === '' ? 'without credentials' : `by ${principal}`;
    throw new TepuiError('UNKNOWN_SCHEDULER', `no scheduler ${name} was started ${owner}`);
  }
  if (stored === null || stored.head.removing || (czxid !== 0 && stored.stat.czxid !== czxid))
    return { index: state.revision };
  const ops = updateHead(stored, { removing: true });
  if (fence === undefined) return ops;
  const { contender: path, token } = fence;
  if (
    !path.startsWith(`${stored.path}/lock/`) ||
    state.tree.exists(path)?.czxid !== token ||
    state.tree.stillWaits(path)
  )
    throw new TepuiError('FENCED', `this replica of scheduler ${name} is not the active one`);
  return [...ops, { op: 'check-czxid', path, czxid: token, version: -1 }];
}

function checkName(name: string): void {
  if (name !== '' && Buffer.byteLength(name) <= NAME_BYTES && !/\p{Cc}/u.test(name)) return;
  throw new TepuiError(
    'INVALID_ARGUMENT',
    `a scheduler's name must have 1 to ${NAME_BYTES} bytes, and no control character`,
  );
}
