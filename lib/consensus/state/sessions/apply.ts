import type { SessionId } from '../../../base/primitives/index.js';
import type { CommandResult } from '../results.js';
import { effectResult, refuse, refuseWith, type Refusal, type CommandContext } from '../command-context.js';
import type { SessionTable } from './table.js';
import type { InSession, SessionClose, SessionExpire, SessionOpen } from './types.js';
import { refusal } from '../refusals/refusal.js';

const ID = /^[0-9a-f]{16}$/;
/**
 * A session is ended once it stores this many times `resultsPerSession` results. It can exceed that limit because
 * refusals are stored too.
 */
const OVERRUN_FACTOR = 2;
/** While a team's sessions have filled their share, one is ended once it stores this many results. */
const RESULTS_BEYOND_SHARE = 8;

export function applyOpen(
  sessions: SessionTable,
  context: CommandContext,
  command: SessionOpen,
): CommandResult {
  const { session, timeoutMs } = command;
  const { sessionTimeoutMinMs, sessionTimeoutMaxMs, sessions: limit } = context.limits;
  if (!ID.test(session)) return refuse(context, 'INVALID_ARGUMENT', 'a session id is 16 hexadecimal digits');
  if (timeoutMs < sessionTimeoutMinMs || timeoutMs > sessionTimeoutMaxMs) {
    const range = `${sessionTimeoutMinMs} to ${sessionTimeoutMaxMs} ms`;
    return refuse(context, 'INVALID_ARGUMENT', `a session timeout of ${timeoutMs} ms; allowed are ${range}`);
  }
  if (sessions.find(session) >= 0) return effectResult(context, false);
  if (sessions.sessions.records >= limit) {
    return refuse(
      context,
      'GROWTH_REFUSED',
      `the limit of ${limit} client sessions is reached. Close unused clients, or wait until their sessions expire`,
    );
  }
  const row = sessions.open(session);
  sessions.timeoutMs.set(row, timeoutMs);
  sessions.usedRevision.set(row, context.revision);
  sessions.acknowledgedBelow.set(row, 1);
  context.events.push({ kind: 'session-opened', revision: context.revision, session });
  return effectResult(context, true);
}

export function applyClose(
  sessions: SessionTable,
  context: CommandContext,
  command: SessionClose,
): CommandResult {
  const row = sessions.find(command.session);
  if (row < 0) return effectResult(context, false);
  end(sessions, context, command.session, row, 'closed');
  return effectResult(context, true);
}

export function applyExpire(
  sessions: SessionTable,
  context: CommandContext,
  command: SessionExpire,
): CommandResult {
  const row = sessions.find(command.session);
  if (row < 0 || sessions.usedRevision.get(row) !== command.usedRevision) return effectResult(context, false);
  end(sessions, context, command.session, row, 'expired');
  return effectResult(context, true);
}

function end(
  sessions: SessionTable,
  context: CommandContext,
  session: SessionId,
  row: number,
  cause: 'closed' | 'expired' | 'overrun',
): void {
  sessions.end(row);
  context.events.push({ kind: 'session-ended', revision: context.revision, session, cause });
}

/**
 * Runs the command unless its sequence number already has a result (Raft thesis §6.3). The first result is final even
 * if it is a refusal, because another copy of the command may still arrive through another master.
 *
 * `barred` is the refusal for a write during an alarm or from a replaced scheduler, or null. That refusal is not stored,
 * so the client may retry the same sequence number after an alarm. Stored results are returned in spite of it.
 */
export function applyInSession<Inner>(
  sessions: SessionTable,
  context: CommandContext,
  command: InSession<Inner>,
  barred: Refusal | null,
  isBeyondShare: (account: number) => boolean,
  execute: (inner: Inner) => CommandResult,
): CommandResult {
  const { session, sequence, acknowledgedBelow } = command;
  const row = sessions.find(session);
  if (row < 0) return refuse(context, 'SESSION_EXPIRED', `session ${session} is not open`);
  const watermark = sessions.acknowledgedBelow.get(row);
  if (sequence < watermark) {
    return refuse(
      context,
      'SEQUENCE_STALE',
      `sequence ${sequence}; all below ${watermark} were acknowledged`,
    );
  }
  const before = sessions.result(session, row, sequence);
  if (before !== null) return before;
  if (barred !== null) return refuseWith(context, barred);
  const account = sessions.sessions.accountOf(row);
  const kept = sessions.keptResults(row);
  if (
    kept >= OVERRUN_FACTOR * context.limits.resultsPerSession ||
    (account !== 0 && kept >= RESULTS_BEYOND_SHARE && isBeyondShare(account))
  ) {
    end(sessions, context, session, row, 'overrun');
    return refuse(
      context,
      'SESSION_EXPIRED',
      `session ${session} was closed, because its client left too many results unacknowledged. Open a new session`,
    );
  }
  sessions.usedRevision.set(row, context.revision);
  if (acknowledgedBelow > watermark && acknowledgedBelow <= sequence) {
    sessions.acknowledgedBelow.set(row, acknowledgedBelow);
    sessions.dropBelow(row, acknowledgedBelow);
  }
  const result = fault(sessions, context, row, command) ?? execute(command.command);
  sessions.results.accounts.payer.account = account;
  sessions.storeResult(session, row, sequence, result);
  return result;
}

/**
 * Returns a refusal if the command's acknowledgement is invalid or the session stores too many results. Otherwise
 * returns null, and the command may run.
 */
function fault<Inner>(
  sessions: SessionTable,
  context: CommandContext,
  row: number,
  command: InSession<Inner>,
): CommandResult | null {
  const { sequence, acknowledgedBelow, session } = command;
  if (acknowledgedBelow > sequence) {
    return refuseWith(context, refusal('acknowledgesAhead', acknowledgedBelow, sequence));
  }
  const kept = sessions.keptResults(row);
  const limit = context.limits.resultsPerSession;
  if (kept < limit) return null;
  return refuseWith(context, refusal('tooManyResults', session, kept, limit));
}
