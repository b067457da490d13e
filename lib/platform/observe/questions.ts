import type { api } from '../../protocol/wire/index.js';
import type { TimelineQuery } from './timeline/query.js';

/** What masters and agents alike can be asked about their own process. */
export type ProcessQuestion =
  | { readonly kind: 'log-level'; readonly level: string; readonly durationMs: number }
  | { readonly kind: 'metrics'; readonly withTasks: boolean }
  | { readonly kind: 'support-files' };

export type AnswerProcess = (
  question: ProcessQuestion,
  metrics: (withTasks: boolean) => Promise<string>,
) => Promise<api.LogLevelReply | api.SupportFilesReply | string>;

/** The questions that masters ask each other. The masters may run different releases, so fields are only ever added. */
export type PeerQuestion =
  | ProcessQuestion
  | { readonly kind: 'time' }
  | { readonly kind: 'report' }
  | {
      readonly kind: 'history';
      readonly query: TimelineQuery;
      readonly beforeMs: number;
      readonly limit: number;
    };
