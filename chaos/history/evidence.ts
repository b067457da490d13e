import type { ClientRequest, Excuse, Expectation, Failover } from '../host-loss/evidence.js';
import type { JobEvidence } from '../judges/jobs.js';
import type { Register } from '../judges/register.js';
import type { Traces } from '../judges/tasks.js';
import type { TrafficEvidence } from '../judges/traffic.js';
import type { OperationsEvidence } from '../operations/evidence.js';
import type { HistoryEvent } from './history.js';

/** A line that a task appended to a file that several share. The order of the lines is the order in time. */
export interface LedgerLine {
  readonly task: string;
  readonly event: 'start' | 'stop';
}

/** Tasks of one size that shared an agent or a quota. */
export interface UsageEvidence {
  readonly kind: 'capacity' | 'quota';
  /** The agent or the role. */
  readonly name: string;
  readonly resource: string;
  readonly limit: number;
  readonly perTask: number;
  readonly lines: readonly LedgerLine[];
}

/** What the checkers need besides the clients' operations. It is in the history, so that the file can be checked alone. */
export type Evidence =
  /** What the registers of one API held before the first operation. */
  | { readonly kind: 'registers'; readonly initial: Readonly<Record<string, Register>> }
  /** Null: the tasks ran on other hosts, and left none. */
  | { readonly kind: 'traces'; readonly tasks: Readonly<Record<string, Traces>> | null }
  /** A change of a task of the workload `framework`. */
  | {
      readonly kind: 'task';
      readonly task: string;
      readonly launch: string;
      readonly state: string;
      readonly reason: string;
    }
  | ({ readonly kind: 'job' } & JobEvidence)
  | ({ readonly kind: 'traffic' } & TrafficEvidence)
  | UsageEvidence
  | ClientRequest
  | Excuse
  | Expectation
  | Failover
  | OperationsEvidence
  | {
      readonly kind: 'service';
      readonly name: string;
      readonly minimum: number;
      readonly lines: readonly LedgerLine[];
    }
  /** For each start of a stateful instance: the tasks that had written to its volume, itself last. */
  | { readonly kind: 'volume'; readonly name: string; readonly starts: readonly (readonly string[])[] }
  | { readonly kind: 'leader'; readonly leader: string | null; readonly term: number }
  /** The host of the harness. */
  | { readonly kind: 'host'; readonly cores: number }
  /** How long processes of the run have waited for a CPU so far: see `FairClock`. */
  | { readonly kind: 'cpu'; readonly waitedMs: number }
  /** The last event of a run that was not interrupted. */
  | {
      readonly kind: 'end';
      readonly fromNs: number;
      readonly toNs: number;
      readonly failures: readonly string[];
    };

export function evidenceOf<Kind extends Evidence['kind']>(
  events: readonly HistoryEvent[],
  kind: Kind,
): (Evidence & { readonly kind: Kind; readonly ns: number })[] {
  return events.flatMap((event) =>
    event.type === 'evidence' && event.data.kind === kind
      ? [{ ...(event.data as Evidence & { readonly kind: Kind }), ns: event.ns }]
      : [],
  );
}
