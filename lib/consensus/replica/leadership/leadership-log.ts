import { memberOf, type Logger } from '../../../base/primitives/index.js';
import type { StepDown, StepDownCause } from '../../raft/index.js';
import type { LeadershipView } from '../types.js';

/**
 * The log level and the explanation for each cause of stepping down. Intended causes are logged as info, and the others
 * as warnings.
 */
const STEP_DOWNS: Readonly<Record<StepDownCause, readonly ['info' | 'warn', string]>> = {
  'no-quorum': [
    'warn',
    'no majority responded within an election timeout; check the network and the other masters',
  ],
  'slow-disk': [
    'warn',
    "a write to its disk hung for over an election timeout, while the other masters' disks worked",
  ],
  'later-term': [
    'warn',
    'other members started a later term, because they could not reach it or its event loop stalled',
  ],
  recovering: ['warn', 'its log is missing entries that it had acknowledged'],
  'no-vote': ['info', 'it is no longer a voter'],
  transfer: ['info', 'it transferred leadership'],
  renewal: ['info', 'a restore starts a new term'],
};

/** Logs a change of the leadership view. If this member has lost leadership or its leader, logs the reason first. */
export function logViewChange(
  logger: Logger,
  view: LeadershipView,
  before: LeadershipView,
  stepDown: StepDown | null,
): void {
  const led = before.kind === 'elected' || before.kind === 'leading';
  if (led && stepDown?.term === before.term) {
    const { term, cause, peer } = stepDown;
    const [level, why] = STEP_DOWNS[cause];
    const told = peer === null ? {} : { peer: memberOf(peer) };
    logger[level]({ term, cause, ...told }, `this member is no longer the leader: ${why}`);
  }
  // A hand-over or another member's election raises the term, whereas a timeout first leads to a pre-vote.
  if (before.kind === 'following' && view.kind === 'none' && view.term === before.term)
    logger.info(
      { term: view.term, cause: 'silent-leader', leader: before.leader },
      'this member no longer hears from the leader',
    );
  logger.info({ view }, 'leadership');
}
