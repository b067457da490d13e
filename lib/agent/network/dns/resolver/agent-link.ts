import type { Socket } from 'node:net';
import { TepuiError } from '../../../../base/primitives/index.js';
import type { DnsEndpoint } from '../../../../workloads/dns/index.js';
import { send, type ResolverAnswer, type FromResolver } from './protocol.js';

/** How long a lookup waits for the agent: a little longer than the agent waits for its master. */
const QUESTION_LIMIT_MS = 2500;
const QUESTION_LIMIT = 64;

interface Question {
  readonly answer: Promise<ResolverAnswer | null>;
  readonly settle: (answer: ResolverAnswer | null) => void;
}

/** A resolver's connection to its agent, through which it logs and asks the masters. */
export class AgentLink {
  private socket: Socket | null = null;
  /**
   * The unanswered lookups, by name. One that has timed out stays until it is answered, so that few pile up for a
   * frozen agent.
   */
  private readonly questions: Map<string, Question> = new Map();

  get isConnected(): boolean {
    return this.socket !== null;
  }

  connect(socket: Socket): void {
    this.disconnect();
    this.socket = socket;
    socket.once('close', () => this.socket === socket && this.disconnect());
  }

  disconnect(): void {
    this.socket?.destroy();
    this.socket = null;
    for (const { settle } of this.questions.values()) settle(null);
    this.questions.clear();
  }

  send(message: FromResolver): void {
    if (this.socket !== null) send(this.socket, message);
  }

  async ask(name: string): Promise<readonly DnsEndpoint[] | null> {
    const answer = this.isConnected
      ? await (this.questions.get(name) ?? this.newQuestion(name)).answer
      : null;
    if (answer === null)
      throw new TepuiError(
        'NO_LEADER',
        'the name is not in the copy of the catalogue, and the agent does not answer',
      );
    if ('failure' in answer) throw new TepuiError(answer.failure.code, answer.failure.message);
    return answer.endpoints;
  }

  answered(answer: ResolverAnswer): void {
    this.questions.get(answer.name)?.settle(answer);
    this.questions.delete(answer.name);
  }

  private newQuestion(name: string): Question {
    if (this.questions.size >= QUESTION_LIMIT)
      throw new TepuiError('OVERLOADED', `${QUESTION_LIMIT} questions about names wait for the agent`);
    let settle!: Question['settle'];
    const answer = new Promise<ResolverAnswer | null>((resolve) => (settle = resolve));
    const timer = setTimeout(() => settle(null), QUESTION_LIMIT_MS);
    const question = { answer: answer.finally(() => clearTimeout(timer)), settle };
    this.questions.set(name, question);
    this.send({ op: 'ask', name });
    return question;
  }
}
