import { assert } from '../../../lib/base/primitives/index.js';
import type { AppendReply, RaftMessage, VoteReply, VoteRequest } from '../../../lib/consensus/raft/types.js';
import type { GroupHistory } from './history.js';
import { preVoteKey, type Observer } from './observer.js';

/** Checks that whatever a message promises is durable at the moment when it is sent (S2, S3, S13, S19). */
export function checkEmitted(observer: Observer, message: RaftMessage, history: GroupHistory): void {
  switch (message.type) {
    case 'vote':
      if (!message.pre) checkOwnVote(observer, message, history);
      return;
    case 'vote-reply':
      checkVote(observer, message, history);
      return;
    case 'append-reply':
      checkAcknowledgement(observer, message);
      return;
    case 'append':
    case 'heartbeat':
    case 'heartbeat-reply':
    case 'read':
    case 'read-reply':
    case 'snapshot':
    case 'timeout-now':
      return;
  }
}

function checkOwnVote(observer: Observer, message: VoteRequest, history: GroupHistory): void {
  checkVoteDurable(observer, message.term, message.from);
  history.granted(observer.id, message.term, message.from);
}

function checkVote(observer: Observer, message: VoteReply, history: GroupHistory): void {
  if (message.pre) {
    if (!message.granted) return;
    const grantable = observer.grantable.has(preVoteKey(message.to, message.term));
    assert(
      grantable,
      () => `S19 ${observer.id} grants ${message.to} a pre-vote against its log or its leader`,
    );
    return;
  }
  notePromise(observer, message.term);
  if (!message.granted) return;
  checkVoteDurable(observer, message.term, message.to);
  history.granted(observer.id, message.term, message.to);
}

function checkVoteDurable(observer: Observer, term: number, candidate: string): void {
  const { hardState } = observer.durable;
  notePromise(observer, term);
  assert(
    hardState.term === term && hardState.vote === candidate,
    () =>
      `S2 ${observer.id} votes for ${candidate} in ${term}; durable: ${hardState.vote} in ${hardState.term}`,
  );
}

function checkAcknowledgement(observer: Observer, message: AppendReply): void {
  notePromise(observer, message.term);
  if (message.rejected) return;
  const last = observer.durable.lastIndex();
  assert(
    last >= message.index,
    () => `S13 ${observer.id} acknowledges ${message.index}; durable up to ${last}`,
  );
}

function notePromise(observer: Observer, term: number): void {
  const { hardState } = observer.durable;
  assert(
    hardState.term >= term,
    () => `S3 ${observer.id} answers in term ${term}; durable term is ${hardState.term}`,
  );
  observer.promisedTerm = Math.max(observer.promisedTerm, term);
}
