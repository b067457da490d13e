import type { JuteWriter } from '../../protocol/wire/zookeeper/index.js';
import type { RefusalCause, RefusalFacts } from './refusals.js';

/** The methods of a connection through which its requests are answered. */
export interface ReplyChannel {
  /** The buffer for replies. Its contents are sent together at the end of the turn. */
  readonly out: JuteWriter;
  /** Signals that a reply was written to `out`. */
  readonly answered: () => void;
  /** Returns whether the client's unsent output is over the hard limit, so that no more may be produced for it. */
  readonly owesTooMuch: () => boolean;
  /** Counts the work for a reply that turned out too large to send, so that the client is throttled. */
  readonly wasted: (bytes: number) => void;
  /** Counts and logs a failed login. */
  readonly authFailed: (facts?: RefusalFacts) => void;
  /** Returns whether the connection has closed, or has written its last reply. */
  readonly isGone: () => boolean;
  /** Resumes the requests that waited while a login was verified. */
  readonly resume: () => void;
  /** Counts and logs why the connection is about to be closed. */
  readonly refused: (cause: RefusalCause) => void;
  /** Counts and logs the cause, and closes the connection at once. */
  readonly refuse: (cause: RefusalCause, facts?: RefusalFacts) => void;
  /** Sends the buffered output, and then closes the connection. */
  readonly finish: () => void;
  /** Closes the connection at once. The client must treat the outcome of its unanswered requests as unknown. */
  readonly drop: () => void;
}
