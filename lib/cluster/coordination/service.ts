import {
  CATALOGUE,
  randomHex,
  type ErrorCode,
  type Random,
  type SessionId,
} from '../../base/primitives/index.js';
import { encodeCharged, type ProposalOutcome, type Replica } from '../../consensus/replica/index.js';
import { encodeCommand, type Refusal } from '../../consensus/state/index.js';
import { sessionIdFault } from './session-usage.js';

/** A request that failed. If `unknown` is true, the request may have been applied, or may still be. */
export interface RefusedRequest {
  readonly kind: 'refused';
  readonly code: ErrorCode;
  readonly message: string;
  readonly unknown: boolean;
}

/** The result of a request: its value, or why it failed. */
export type CoordinationResult<T> = { readonly kind: 'done'; readonly value: T } | RefusedRequest;

export interface OpenedSession {
  readonly session: SessionId;
  readonly timeoutMs: number;
  readonly index: number;
}

const DEFAULT_TIMEOUT_MS = 600_000;

/** Opens and closes the sessions in which the masters run each numbered request of a client at most once. */
export class CoordinationService {
  private readonly replica: Replica;
  private readonly random: Random;

  constructor(replica: Replica, random: Random) {
    this.replica = replica;
    this.random = random;
  }

  /**
   * Opens a session with a random id that starts with the hexadecimal digits of `prefix`. A `timeoutMs` of 0 means the
   * default, and the timeout is clamped to the cluster's limits. If a client repeats a call whose reply was lost, it
   * opens a second session, and the unused one expires.
   */
  openSession(
    timeoutMs: number,
    done: (answer: CoordinationResult<OpenedSession>) => void,
    prefix = '',
    account = 0,
  ): void {
    const session = (prefix + randomHex(this.random, 8).slice(prefix.length)) as SessionId;
    const { sessionTimeoutMinMs, sessionTimeoutMaxMs } = this.replica.stateMachine.limits;
    const asked = timeoutMs === 0 ? DEFAULT_TIMEOUT_MS : timeoutMs;
    const agreed = Math.min(sessionTimeoutMaxMs, Math.max(sessionTimeoutMinMs, asked));
    const command = encodeCharged(
      this.replica,
      { kind: 'session-open', session, timeoutMs: agreed },
      account,
    );
    this.replica.propose(command, (outcome) => {
      done(toCoordinationResult(outcome, (index) => ({ session, timeoutMs: agreed, index })));
    });
  }

  /**
   * Closes a session. Closing a session that is not open succeeds and changes nothing, but a malformed id is refused.
   */
  closeSession(session: SessionId, done: (answer: CoordinationResult<{ index: number }>) => void): void {
    const fault = sessionIdFault(session);
    if (fault !== null) return done(refusedBy(fault));
    const command = encodeCommand({ kind: 'session-close', session });
    this.replica.propose(command, (outcome) => done(toCoordinationResult(outcome, (index) => ({ index }))));
  }
}

export function refusedBy({ code, message }: Refusal): RefusedRequest {
  return { kind: 'refused', code, message, unknown: false };
}

/**
 * Converts a proposal's outcome to the client's answer. An error from the state machine is as definite as a success,
 * unless the error catalogue marks its code as unknown.
 */
export function toCoordinationResult<T>(
  outcome: ProposalOutcome,
  value: (index: number, term: number) => T,
): CoordinationResult<T> {
  switch (outcome.kind) {
    case 'refused':
      return { kind: 'refused', code: outcome.code, message: outcome.message, unknown: false };
    case 'unknown':
      return { kind: 'refused', code: 'OUTCOME_UNKNOWN', message: outcome.message, unknown: true };
    case 'applied': {
      const { result, term } = outcome;
      if (result.ok) return { kind: 'done', value: value(result.revision, term) };
      const unknown = CATALOGUE[result.code].certainty === 'unknown';
      return { kind: 'refused', code: result.code, message: result.message, unknown };
    }
  }
}
