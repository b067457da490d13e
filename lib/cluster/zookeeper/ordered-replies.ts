import { LOOP_BUDGET } from '../../base/tools/system/index.js';
import type { AttachedSession } from '../coordination/index.js';
import type { ProposalOutcome } from '../../consensus/replica/index.js';
import type { StateMachine } from '../../consensus/state/index.js';
import type { ReadAnswer } from './reads.js';
import { replyToRead, type Applied } from './replies.js';
import type { ReplyChannel } from './reply-channel.js';

const costlyReads = LOOP_BUDGET.queue({ unitsPerTurn: 16 });
const addCostlyRead = (read: () => void): void => costlyReads.add(read);

/** Writes one session's replies in request order. The handlers of requests and of logins both reply through it. */
export class OrderedReplies {
  private readonly session: AttachedSession;
  private readonly to: ReplyChannel;
  /**
   * Whether a request has been refused in a way that closes the connection. The refusal is sent in request order, and
   * all later requests are ignored.
   */
  hasRefused = false;

  constructor(session: AttachedSession, to: ReplyChannel) {
    this.session = session;
    this.to = to;
  }

  /** Replies with what `answer` reads from the state, once the earlier requests are answered. */
  read(xid: number, answer: (stateMachine: StateMachine) => ReadAnswer): void {
    this.session.read((stateMachine) => {
      // A read cannot be paused once a later write has been proposed, and a thousand such reads could produce more
      // output than there is memory.
      if (this.to.owesTooMuch()) return this.to.refuse('too_slow');
      replyToRead(this.to.out, xid, stateMachine, answer(stateMachine));
      this.to.answered();
    });
  }

  /**
   * Serves a read that visits many nodes but has a short reply, in a later turn. The limit on unsent output would not
   * throttle such reads.
   */
  readLater(xid: number, answer: (stateMachine: StateMachine) => ReadAnswer): void {
    this.session.readLater(addCostlyRead, (stateMachine) => {
      replyToRead(this.to.out, xid, stateMachine, answer(stateMachine));
      this.to.answered();
    });
  }

  /**
   * Replies to a write that was applied. For any other outcome, or if the session has moved or expired, closes the
   * connection, so the client treats the outcome as unknown.
   */
  applied(outcome: ProposalOutcome, reply: (applied: Applied) => void): void {
    if (outcome.kind === 'applied') {
      const { result } = outcome;
      const moved = !result.ok && (result.code === 'SESSION_MOVED' || result.code === 'SESSION_EXPIRED');
      if (moved) return this.to.drop();
      reply(outcome);
      this.to.answered();
    } else this.to.drop();
  }

  /**
   * Ignores all later requests, and closes the connection once the earlier ones are answered. `answer` writes the last
   * reply.
   */
  refuse(answer: (stateMachine: StateMachine) => void): void {
    this.hasRefused = true;
    this.session.read((stateMachine) => {
      answer(stateMachine);
      this.to.finish();
    });
  }
}
