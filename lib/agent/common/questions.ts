import {
  errorFromRefusal,
  type AgentAnswer,
  type AgentQuestion,
  type Question,
} from '../../protocol/wire/index.js';

type Send = (message: AgentQuestion & { readonly kind: 'question' }) => void;

interface Pending {
  readonly question: Question;
  readonly settle: (answer: AgentAnswer) => void;
}

/** Sends the agent's requests ("questions") to its master. All are safe to repeat, so a new stream resends unanswered ones. */
export class Questions {
  private readonly pending: Map<number, Pending> = new Map();
  private send: Send | null = null;
  private lastId = 0;

  connected(send: Send): void {
    this.send = send;
    for (const [id, { question }] of this.pending) send({ kind: 'question', id, question });
  }

  disconnected(): void {
    this.send = null;
  }

  answered(answer: AgentAnswer): void {
    this.pending.get(answer.id)?.settle(answer);
  }

  /** Resolves with the master's answer. Rejects with its refusal, or with the signal's reason. */
  async ask(question: Question, signal: AbortSignal): Promise<AgentAnswer> {
    signal.throwIfAborted();
    const id = ++this.lastId;
    const done = new AbortController();
    try {
      const answer = await new Promise<AgentAnswer>((settle, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason as Error), { signal: done.signal });
        this.pending.set(id, { question, settle });
        this.send?.({ kind: 'question', id, question });
      });
      if (answer.refused !== null) throw errorFromRefusal(answer.refused);
      return answer;
    } finally {
      done.abort();
      this.pending.delete(id);
    }
  }
}
