// What a run of `operations` records for its checker and its report.
import type { Step, Stream } from './kinds.js';

export interface Attempt {
  readonly kind: 'attempt';
  readonly stream: Stream;
  /** The name of the client's host, or `outside`. */
  readonly client: string;
  readonly fromNs: number;
  readonly toNs: number;
  /** Absent if it was acknowledged. */
  readonly error?: string;
}

/** From its first event until the cluster has recovered. */
export interface StepRecord {
  readonly kind: 'step';
  readonly number: number;
  readonly events: Step;
  readonly fromNs: number;
  readonly toNs: number;
  /** The hosts that it stopped, cut off, added or removed. Their own clients may fail. */
  readonly victims: readonly string[];
  /** When each write was acknowledged that has been missing since this step. */
  readonly lostNs: Readonly<Partial<Record<Stream, readonly number[]>>>;
  /** The commands from the doctor's findings that were run. */
  readonly remedies: readonly string[];
  /** What did not happen as the manual says. */
  readonly problems: readonly string[];
}

/** One finding of a message to the webhook. */
export interface Notice {
  readonly kind: 'notice';
  readonly id: string;
  readonly code: string;
  readonly subject: string;
  readonly summary: string;
  readonly sinceNs: number;
  readonly endedNs: number | null;
}

/** The notices with these ids reported a fault, which was in force until `toNs`. */
export interface NotifiedFault {
  readonly kind: 'notified';
  readonly ids: readonly string[];
  readonly fromNs: number;
  readonly toNs: number;
}

/** By how much the sum over the three hosts may exceed its first value. Placement and tasks that come and go explain that much. */
export const ALLOWED_GROWTH = {
  'MB of memory': 300,
  descriptors: 120,
  processes: 20,
  mounts: 12,
  'loop devices': 0,
  cgroups: 8,
  rules: 50,
  'network devices': 2,
  addresses: 2,
  'MB of images': 300,
  sandboxes: 60,
  'MB of other files': 300,
  records: 400,
} as const;

export type Measure = keyof typeof ALLOWED_GROWTH;
export type Levels = Readonly<Record<Measure, number>>;

/** Taken before the first step, after each step, and at the end. */
export interface Usage {
  readonly kind: 'usage';
  readonly levels: Levels;
}

/** The tasks of the framework or the runs of the job. */
export interface Runs {
  readonly kind: 'runs';
  readonly of: string;
  /** As the tasks themselves wrote down. */
  readonly started: readonly string[];
  /** As Tepui reported. */
  readonly succeeded: readonly string[];
}

export type OperationsEvidence = Attempt | StepRecord | Notice | NotifiedFault | Usage | Runs;
