// Checks the steps that a scheduler's client sends, such as submit or cancel, and forwards them to the leader.
import { STEPS_PER_REQUEST, TepuiError } from '../../../base/primitives/index.js';
import { authorizeTransaction, describeOperation } from '../../../cluster/coordination/index.js';
import { CALL_METHODS, storedIdentity } from '../../../cluster/master/index.js';
import { currentState, type CallReply } from '../../../consensus/replica/index.js';
import { encodeCommand } from '../../../consensus/state/index.js';
import { userFault } from '../../../protocol/auth/index.js';
import type { Caller } from '../../../protocol/net/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { checkScheduler } from '../directory.js';
import { refusedStep } from '../engine/inbox.js';
import { taskIdOf } from '../engine/steps.js';
import { answersCodec, callCodec, hexDigest, readTask, type SchedulerHead } from '../records.js';
import { askedByAfterWatch } from '../runs.js';
import { checkId, checkSpec, derivedId } from '../spec.js';
import { auditSteps } from './audit.js';
import { checkSettingsAllowed } from './create.js';
import { inSlices, type ApiContext } from './ports.js';

const OWN_OPERATIONS = 100;
const OWN_BYTES = 1 << 20;
const USER_BYTES = 255;
/** How often a step that waits for a registry is sent again. */
const POSTPONED_MS = 100;
const NO_TRANSACTION = new Uint8Array(0);

/** The fields of a call to the leader that describe its sender: identity, replica, stream, settings and seen revisions. */
export type CallSource = Omit<api.SchedulerCall, 'scheduler_id' | 'steps'>;

/** The client's stream, which gets the leader's notices while its steps are taken. */
export interface StepsListener {
  readonly isClosed: boolean;
  notify(notices: readonly api.AttachReplyNotice[]): void;
}

export function originOf({ access }: Caller, user: string, processUser: string): api.TaskOrigin {
  const fault = userFault(user);
  if (fault !== null || Buffer.byteLength(user + processUser) > 2 * USER_BYTES)
    throw new TepuiError('INVALID_ARGUMENT', `user: ${fault ?? `a name has at most ${USER_BYTES} bytes`}`);
  return {
    ...storedIdentity(access),
    user,
    process_user: userFault(processUser) === null ? processUser : '',
  };
}

/**
 * Submits a client's steps, and resolves with an answer for each once this master has applied their effects. It rejects if
 * the call as a whole has failed, in which case some steps may have taken effect.
 */
export async function takeSteps(
  context: ApiContext,
  caller: Caller,
  head: SchedulerHead,
  source: CallSource,
  steps: readonly api.SchedulerStep[],
  listener?: StepsListener,
): Promise<api.StepAnswer[]> {
  if (steps.length > STEPS_PER_REQUEST)
    throw new TepuiError(
      'TOO_LARGE',
      `a request has ${steps.length} steps; the limit is ${STEPS_PER_REQUEST}`,
    );
  const prepared = await inSlices(context, caller, prepareAll(context, caller, head, source, steps));
  const forwarded = prepared.filter((one) => 'transaction' in one);
  auditSteps(caller.access, head, forwarded);
  const call = { ...source, scheduler_id: head.id };
  const decided: api.StepAnswer[] = [];
  if (forwarded.length === 0) await currentState(context.replica);
  while (decided.length < forwarded.length) {
    const { answers, notices } = await askLeader(context, {
      ...call,
      steps: forwarded.slice(decided.length),
    });
    decided.push(...answers);
    listener?.notify(notices);
    if (decided.length === forwarded.length) break;
    await new Promise<void>((resolve) => context.timers.after(POSTPONED_MS, resolve));
    if (listener?.isClosed !== false) throw new TepuiError('OUTCOME_UNKNOWN', 'the client has left');
  }
  if (listener !== undefined) await releaseWatched(context, caller, head, call, steps);
  let next = 0;
  return prepared.map((one, i) =>
    'transaction' in one ? namingOperation(steps[i]!, decided[next++]!) : one,
  );
}

/** Has the leader release the watched tasks that are held back, or could be later. This master's state must be current. */
async function releaseWatched(
  context: ApiContext,
  caller: Caller,
  head: SchedulerHead,
  call: Omit<api.SchedulerCall, 'steps'>,
  steps: readonly api.SchedulerStep[],
): Promise<void> {
  const watches = steps.filter(({ watch }) => watch !== undefined);
  if (watches.length === 0) return;
  const releases: api.SchedulerCallStep[] = [];
  function* findReleases(): Generator<void> {
    for (const step of watches) {
      const task = readTask(context.replica.stateMachine, head.id, step.watch!, ['WAITING', 'RUNNING']);
      if (task !== null && askedByAfterWatch(head, task, call.replica_id) !== task.record.asked_by)
        releases.push({ step, derived: false, transaction: NO_TRANSACTION });
      yield;
    }
  }
  await inSlices(context, caller, findReleases());
  if (releases.length > 0) await askLeader(context, { ...call, steps: releases });
}

function* prepareAll(
  context: ApiContext,
  caller: Caller,
  head: SchedulerHead,
  source: CallSource,
  steps: readonly api.SchedulerStep[],
): Generator<void, (api.SchedulerCallStep | api.StepAnswer)[]> {
  const prepared: (api.SchedulerCallStep | api.StepAnswer)[] = [];
  let mayChange = false;
  for (const given of steps) {
    const { submit } = given;
    const derived = submit?.spec?.id === '';
    const id = derived ? derivedId(head.salt, submit.spec, submit.occurrence) : '';
    const step = derived ? { submit: { ...submit, spec: { ...submit.spec, id } } } : given;
    try {
      if (step.watch === undefined && !mayChange) checkScheduler(caller.access, 'framework.call', head);
      mayChange ||= step.watch === undefined;
      checkStep(context, caller, head, source, step);
      prepared.push(
        step.watch === undefined
          ? withBareSpec(withTransaction(context, caller, step, derived))
          : { id: step.watch },
      );
    } catch (error) {
      if (!(error instanceof TepuiError) || error.code === 'NO_LEADER') throw error;
      // Refuse the step without the id that was derived from its spec. That id would tell an unauthorized caller whether a
      // guess at another task's environment variables is right.
      prepared.push(refusedStep(given, error));
    }
    yield;
  }
  return prepared;
}

function checkStep(
  { replica }: ApiContext,
  { access }: Caller,
  head: SchedulerHead,
  source: CallSource,
  step: api.SchedulerStep,
): void {
  const { submit, commit, activate, finish } = step;
  if (
    source.replica_id === '' &&
    (submit?.with_result === true || commit !== undefined || activate !== undefined)
  )
    throw new TepuiError(
      'INVALID_ARGUMENT',
      'only a replica can commit writes with a result; use Scheduler.start',
    );
  if (activate !== undefined) {
    if (source.settings === undefined)
      throw new TepuiError('INVALID_ARGUMENT', 'a replica must open with settings');
    checkSettingsAllowed(replica.stateMachine, access, { ...head, settings: source.settings });
  } else if (submit?.spec !== undefined) checkSpec(submit.spec);
  else if (finish === undefined) checkId(taskIdOf(step));
}

function operationsOf({ submit, commit }: api.SchedulerStep): readonly api.Operation[] {
  return submit?.with_launch ?? commit?.operations ?? [];
}

/** Returns the step for the leader, with its znode operations authorized and encoded, or else the refusal of one of them. */
function withTransaction(
  { replica, random, treeCallerOf }: ApiContext,
  caller: Caller,
  step: api.SchedulerStep,
  derived: boolean,
): api.SchedulerCallStep | api.StepAnswer {
  const operations = operationsOf(step);
  if (operations.length === 0) return { step, derived, transaction: NO_TRANSACTION };
  const option = step.submit === undefined ? 'withResult' : 'withLaunch';
  const bytes = operations.reduce(
    (sum, { path, create, set, put }) => sum + path.length + ((create ?? set ?? put)?.data.length ?? 0),
    0,
  );
  if (operations.length > OWN_OPERATIONS || bytes > OWN_BYTES) {
    const message = `${option} has ${operations.length} operations and ${bytes} bytes; the limits are ${OWN_OPERATIONS} and ${OWN_BYTES}`;
    throw new TepuiError('TOO_LARGE', message);
  }
  const misfit = operations.find(
    ({ delete_all: deleteAll, create }) => deleteAll !== undefined || create?.ephemeral === true,
  );
  if (misfit !== undefined)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `${option} can neither delete a subtree nor create an ephemeral znode, as at ${misfit.path}`,
    );
  const authorized = authorizeTransaction(
    { operations, znode_session: '' },
    { caller: treeCallerOf(caller), replica, random },
  );
  if ('code' in authorized) {
    const { code, message, operation } = authorized;
    const answer = refusedStep(step, new TepuiError(code, message));
    return operation === null ? answer : namingOperation(step, { ...answer, failed_operation: operation });
  }
  const bare = step.submit
    ? { submit: { ...step.submit, with_launch: [] } }
    : { commit: { ...step.commit!, operations: [] } };
  return { step: bare, derived, transaction: encodeCommand({ kind: 'tree-transaction', ...authorized }) };
}

/** Moves `versions` and `reuse` out of a submission's spec. They decide only whether a result holds, and are not stored. */
function withBareSpec(
  prepared: api.SchedulerCallStep | api.StepAnswer,
): api.SchedulerCallStep | api.StepAnswer {
  const submit = 'transaction' in prepared ? prepared.step!.submit : undefined;
  if (submit === undefined) return prepared;
  const { versions, reuse, ...spec } = submit.spec!;
  const sorted = Object.entries(versions).sort(([a], [b]) => (a < b ? -1 : 1));
  if (sorted.length === 0 && reuse === undefined && !submit.client_derived) return prepared;
  return {
    ...prepared,
    step: { submit: { ...submit, spec: { ...spec, versions: {} } } },
    ...(submit.client_derived && { versions: hexDigest(JSON.stringify(sorted), 16) }),
    ...(reuse !== undefined && { reuse }),
  };
}

function namingOperation(step: api.SchedulerStep, answer: api.StepAnswer): api.StepAnswer {
  const { refusal, failed_operation: position } = answer;
  if (refusal === undefined || position === undefined) return answer;
  const operation = describeOperation({ operations: operationsOf(step), znode_session: '' }, position);
  const option = step.submit === undefined ? 'withResult' : 'withLaunch';
  return { ...answer, refusal: { ...refusal, message: `${refusal.message} (${option}, ${operation})` } };
}

async function askLeader({ replica }: ApiContext, call: api.SchedulerCall): Promise<api.SchedulerCallReply> {
  const reply = await new Promise<CallReply>((resolve) =>
    replica.callLeader(CALL_METHODS.schedulerSteps, callCodec.encode(call), resolve),
  );
  if (reply.ok) return answersCodec.decode(reply.body);
  throw new TepuiError(reply.code, reply.message, { inDoubt: reply.unknown });
}
