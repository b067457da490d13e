// What a gang adds to the records of a run and of its tasks.
import type { GangSpec } from '../../../spec/index.js';
import type { Attempt, Run, TaskRecord } from '../records.js';

interface Phase {
  /** 1, 2, 3, … */
  readonly attempt: number;
  readonly sinceMs: number;
}

/** It has no tasks, unless a grant has just recorded them. */
export interface Idle extends Phase {
  readonly phase: 'queued' | 'ended';
  /** Before it asks for resources. */
  readonly delaySeconds: number;
  /** Why the last attempt was stopped, and its tasks. */
  readonly message: string;
  readonly ranks: readonly Attempt[];
}

/** Tasks are released only while the stored phase is `running`. */
export interface Placed extends Phase {
  readonly phase: 'preparing' | 'running';
}

export interface Stopping extends Phase {
  readonly phase: 'stopping';
  readonly cause: Cause;
  /** Whether a command may have started. */
  readonly wasReleased: boolean;
}

export type GangState = Idle | Placed | Stopping;

/** Why an attempt is stopped. It is committed before the first kill, and never replaced. */
export type Cause =
  | {
      readonly kind: 'failure';
      readonly message: string;
      readonly rank: number;
      /** The message of that rank's task. */
      readonly why: string;
      /** The agent that the failure counts against. */
      readonly agentId?: string | undefined;
    }
  /** An interruption is nobody's failure, and uses no retry. */
  | { readonly kind: 'interruption' | 'completion' | 'request'; readonly message: string };

export type GangRun = Run & { readonly gang: GangState };

/** Where a rank was placed. */
export interface Seat {
  /** Of its agent. */
  readonly ip: string;
  /** Host ports by name. */
  readonly ports: Readonly<Record<string, number>>;
  readonly masterPort: number;
}

/** The record of a rank. It stays until the attempt is over, but claims its task only until that has ended. */
export interface Member extends TaskRecord {
  /** See `Claim.gang`. */
  readonly gang: string;
  readonly seat: Seat;
  readonly until: GangSpec['until'];
  /** Only in a container network: the version of the job whose variables and templates the release completes. */
  readonly version?: number;
  /** Its task's address in a container network, from the commit of the phase `running` on. */
  readonly address?: string;
  readonly ended?: Attempt;
}

export function isGangRun(run: Run): run is GangRun {
  return run.gang !== undefined;
}

export function newGang(nowMs: number): Idle {
  return { phase: 'queued', attempt: 1, sinceMs: nowMs, delaySeconds: 0, message: '', ranks: [] };
}
