// What an agent asks its master: see `Question` in agent.proto.
import { refusal, type Refusal } from './common.js';
import { bytes, embedded, nested, nestedOrNull, struct, text, uint64, type Codec } from './struct.js';

export interface SecretQuestion {
  readonly frameworkId: string;
  /** One of these two is empty. */
  readonly taskId: string;
  readonly executorId: string;
  readonly name: string;
}

export type Question = { readonly kind: 'secret' } & SecretQuestion;

export interface AgentQuestion {
  readonly id: number;
  readonly question: Question;
}

export interface AgentAnswer {
  readonly id: number;
  readonly refused: Refusal | null;
  readonly secret: Uint8Array;
}

export const agentQuestion: Codec<AgentQuestion> = struct<AgentQuestion>({
  id: uint64,
  question: embedded<Question>({
    secret: nested(struct<SecretQuestion>({ frameworkId: text, taskId: text, executorId: text, name: text })),
  }),
});

export const agentAnswer: Codec<AgentAnswer> = struct<AgentAnswer>({
  id: uint64,
  refused: nestedOrNull(refusal),
  secret: bytes,
});
