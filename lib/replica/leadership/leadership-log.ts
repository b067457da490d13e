import { memberOf, type Logger } from '../../base/index.js';
import type { StepDown, StepDownCause } from '../../raft/index.js';
import type { LeadershipView } from '../types.js';

/** What nobody asked for is a warning. */
const STEP_DOWNS: Readonly<Record<StepDownCause, readonly ['info' | 'warn', string]>> = {
  'no-quorum': ['warn', 'no majority answered for an election timeout: look at the network and the others'],
  'slow-disk': ['warn', 'a write to its disk took an election timeout'],
  'later-term': ['warn', 'others began a later term: they did not hear it, or it stood still'],
  recovering: ['warn', 'its log lacks what it had acknowledged'],
  'no-vote': ['info', 'it has no vote any more'],
  transfer: ['info', 'it handed over'],
  renewal: ['info', 'a restore begins a new term'],
};

/** Writes a change of the view into the log, and before it why this member does not lead any more, if that is what changed. */
export function tellOfView(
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
    logger[level]({ term, cause, ...told }, `this member leads no more: ${why}`);
  }
  logger.info({ view }, 'leadership');
}
