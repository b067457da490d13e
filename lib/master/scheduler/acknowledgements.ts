// A call with many acknowledgements: `SchedulerRequest.acknowledgements`.
import { TepuiError } from '../../base/index.js';
import type { Outcome, Replica } from '../../replica/index.js';
import {
  ACKNOWLEDGEMENTS_PER_COMMAND,
  LEVEL_OF_ACKNOWLEDGE_MANY,
  whyUnacknowledged,
  type Acknowledgement,
  type TaskAcknowledgeMany,
} from '../../state/index.js';
import type { Job } from './job.js';
import { answerOfOutcome, type Answer } from './replies.js';

export function acknowledgementLimit(replica: Replica): number {
  return replica.allKnow(LEVEL_OF_ACKNOWLEDGE_MANY) ? ACKNOWLEDGEMENTS_PER_COMMAND : 0;
}

/** Throws INVALID_ARGUMENT or TOO_LARGE. */
export function acknowledgeManyCommand(
  { call, frameworkId }: Job,
  acknowledgements: readonly Acknowledgement[],
): TaskAcknowledgeMany {
  if (call.type !== 'UNKNOWN')
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `a request has acknowledgements and a ${call.type} call; send them separately`,
    );
  const { length } = acknowledgements;
  if (length > ACKNOWLEDGEMENTS_PER_COMMAND)
    throw new TepuiError(
      'TOO_LARGE',
      `${length} acknowledgements; send ${ACKNOWLEDGEMENTS_PER_COMMAND} at a time`,
    );
  return { kind: 'task-acknowledge-many', frameworkId, acknowledgements };
}

export function answerToAcknowledgements(
  { frameworkId, acknowledgements }: TaskAcknowledgeMany,
  outcome: Outcome,
): Answer {
  if (outcome.kind !== 'applied' || !outcome.result.ok) return answerOfOutcome(outcome);
  const { revision, value } = outcome.result;
  const rejected = value.kind === 'accepted' ? value.rejected : [];
  // A client that uses a sequence twice gets the result of another call, whose positions may lie beyond this one's.
  const exceptions = rejected
    .filter(({ index }) => index < acknowledgements.length)
    .map(({ index, code }) => {
      const message = whyUnacknowledged(code, frameworkId, acknowledgements[index]!.taskId);
      return { position: index, refusal: { code, message, outcomeUnknown: false } };
    });
  return { kind: 'accepted', index: revision, exceptions };
}
