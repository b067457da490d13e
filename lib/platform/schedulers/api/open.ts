// Finds or creates the scheduler that a program opens.
import { TepuiError, type ErrorCode } from '../../../base/primitives/index.js';
import { commit, currentState, type Replica } from '../../../consensus/replica/index.js';
import { wasRolledBackSince, type PlainCommand, type StateMachine } from '../../../consensus/state/index.js';
import { schedulerPathOf, accountOf, type Access } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { readZnodeScheduler } from '../compat/stored.js';
import {
  creatingTeam,
  findScheduler,
  missingScheduler,
  requireScheduler,
  visiblePrincipalsOfName,
} from '../directory.js';
import { removedError, restoredError } from '../engine/steps.js';
import type { SchedulerHead } from '../records.js';
import { checkSettingsAllowed, freshHead, planCreation } from './create.js';
import type { ApiContext } from './ports.js';

const ATTEMPTS = 5;
/** The refusals that mean that another call changed the scheduler first. */
const RACES: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['NODE_EXISTS', 'NO_NODE', 'BAD_VERSION', 'FENCED']);

/** Identifies a scheduler, also across its conversion from release 0.5.0. A later one of that name has another `czxid`. */
export type SchedulerPlace = Pick<SchedulerHead, 'name' | 'path' | 'czxid'>;

/**
 * Calls `plan` on the latest state and commits the command that it returns, again and again until it returns a result.
 * Throws OVERLOADED after `ATTEMPTS` calls.
 */
export async function commitUntilResult<Result extends object>(
  replica: Replica,
  plan: (state: StateMachine) => Result | PlainCommand,
  account: number = 0,
): Promise<Result> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const step = plan(await currentState(replica));
    if (!('kind' in step)) return step;
    await commit(replica, step, account).catch((error: unknown) => {
      if (!(error instanceof TepuiError && RACES.has(error.code))) throw error;
    });
  }
  throw new TepuiError('OVERLOADED', 'other calls keep changing the scheduler');
}

export interface OpenRequest extends Pick<api.AttachRequestOpen, 'replica_id' | 'since_index'> {
  readonly scheduler: api.SchedulerName;
  /** The validated settings. Without them, no scheduler is created. */
  readonly settings: api.SchedulerSettings | undefined;
}

export function openScheduler(
  { replica, random }: ApiContext,
  access: Access,
  request: OpenRequest,
): Promise<SchedulerPlace> {
  const { scheduler: named, settings, since_index: sinceIndex } = request;
  const { name } = named;
  const isReplica = request.replica_id !== '';
  const isReturning = named.id !== '' || sinceIndex !== 0;
  const plan = (state: StateMachine): SchedulerPlace | PlainCommand => {
    if (sinceIndex !== 0 && wasRolledBackSince(sinceIndex, state)) throw restoredError(name);
    const head = findScheduler(state, access, named, settings && creatingTeam(access, settings.roles));
    const ownPath = schedulerPathOf(access.principal.name, name);
    const isOwn = (named.principal ?? access.principal.name) === access.principal.name;
    const old = head === null && named.id === '' && isOwn ? readZnodeScheduler(state.tree, ownPath) : null;
    const isGone = (head ?? old?.head)?.removing ?? true;
    if (isReturning && (isGone || (sinceIndex !== 0 && (head?.czxid ?? Infinity) > sinceIndex)))
      throw removedError(name);
    if (head === null && old === null) {
      const mayMeanAnother = !isReplica && visiblePrincipalsOfName(state, access, name).length > 0;
      if (settings === undefined || !isOwn || (mayMeanAnother && named.principal === undefined))
        throw missingScheduler(state, access, named);
      return planCreation(state, random, access, name, settings);
    }
    if (isGone) throw new TepuiError('OVERLOADED', `an earlier scheduler ${name} is still being removed`);
    if (head !== null) {
      if (isReplica && settings !== undefined) checkSettingsAllowed(state, access, { ...head, settings });
      return requireScheduler(state, access, { name, id: head.id });
    }
    if (!isReplica || settings === undefined) throw missingScheduler(state, access, named);
    return { ...freshHead(state, random, access, { name, path: ownPath, settings }), czxid: old!.stat.czxid };
  };
  return commitUntilResult(replica, plan, accountOf(access));
}
