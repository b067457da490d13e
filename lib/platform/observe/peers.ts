import { TepuiError, utf8Decode, utf8Encode, type MemberId } from '../../base/primitives/index.js';
import { PUSH_TOPICS, type MasterContext } from '../../cluster/master/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import { errorFromRefusal, refusalOf, type WireRefusal } from '../../protocol/wire/index.js';

type Envelope = { readonly id: number } & ({ readonly body: unknown } | { readonly refused: WireRefusal });

interface Topics {
  readonly question: number;
  readonly answer: number;
}

const OBSERVERS: Topics = { question: PUSH_TOPICS.peerQuestion, answer: PUSH_TOPICS.peerAnswer };

/** Sends questions to other masters over Raft's connections, and answers theirs. The messages are JSON, and need no leader. */
export class PeerQueries<Question> {
  private readonly context: MasterContext;
  private readonly answer: (question: Question) => Promise<unknown>;
  private readonly pending = new Map<number, (envelope: Envelope) => void>();
  private readonly topics: Topics;
  private lastId: number;

  constructor(
    context: MasterContext,
    answer: (question: Question) => Promise<unknown>,
    topics: Topics = OBSERVERS,
  ) {
    this.topics = topics;
    this.context = context;
    this.answer = answer;
    // Start at a random id, so that a late answer to this master's previous process matches no question.
    this.lastId = context.random.uint32() * 2 ** 20;
  }

  /** Starts to receive questions and answers, and returns a function that stops it. */
  start(): () => void {
    return this.context.replica.listen({ push: (from, topic, body) => this.pushed(from, topic, body) });
  }

  /** Returns the other masters that this master is connected to. */
  connected(): MemberId[] {
    const { replica } = this.context;
    return replica
      .status()
      .members.flatMap(({ id, connected }) => (connected && id !== replica.memberId ? [id] : []));
  }

  /** Asks one master. Rejects with DEADLINE after `withinMs`, or with the error that the asked master threw. */
  ask<Answer>(member: MemberId, question: Question, withinMs: number): Promise<Answer> {
    const { replica, timers } = this.context;
    if (member === replica.memberId) return this.answer(question) as Promise<Answer>;
    return new Promise((resolve, reject) => {
      const id = ++this.lastId;
      const timer = timers.after(withinMs, () => {
        this.pending.delete(id);
        reject(new TepuiError('DEADLINE', `master ${member} did not answer within ${withinMs} ms`));
      });
      this.pending.set(id, (envelope) => {
        timer.cancel();
        this.pending.delete(id);
        if ('refused' in envelope) reject(errorFromRefusal(envelope.refused));
        else resolve(envelope.body as Answer);
      });
      this.send(member, this.topics.question, { id, body: question });
    });
  }

  private pushed(from: MemberId, topic: number, bytes: Uint8Array): void {
    if (topic !== this.topics.question && topic !== this.topics.answer) return;
    const receive = async (): Promise<void> => {
      const envelope = JSON.parse(utf8Decode(bytes)) as Envelope & { readonly body: Question };
      if (topic === this.topics.answer) return this.pending.get(envelope.id)?.(envelope);
      const reply = await this.answer(envelope.body).then(
        (body) => ({ body }),
        (error: unknown) => ({ refused: refusalOf(asTepuiError(error)) }),
      );
      this.send(from, this.topics.answer, { id: envelope.id, ...reply });
    };
    receive().catch((err: unknown) =>
      this.context.logger.warn({ from, err }, 'a question or answer of another master could not be read'),
    );
  }

  private send(to: MemberId, topic: number, envelope: Envelope): void {
    this.context.replica.push(to, topic, utf8Encode(JSON.stringify(envelope)));
  }
}
