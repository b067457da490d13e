// What is stored about the drills of a volume, and how an attempt changes that.
import type { Machine } from '../../../state/index.js';
import { readRecord, readSettings } from '../records.js';

export const DRILL_PREFIX = 'drill/';
export const DRILLS_LEVEL = 15;
const LONGEST_MESSAGE = 1_000;

export interface DrillRecord {
  readonly name: string;
  readonly role: string;
  /** Results say nothing about another storage. */
  readonly location: string;
  /** When the leader first saw the volume with `backup.verify` and a backup, or got the first request. */
  readonly sinceMs: number;
  /** A user waits for a drill that has not begun yet. */
  readonly requested?: true | undefined;
  readonly running?: { readonly requested?: true | undefined } | undefined;
  /** Only in the write that ends an attempt, which becomes an event. */
  readonly hasJustEnded?: true | undefined;
  readonly proof?: (Proof & { readonly atMs: number }) | undefined;
  /** Of the drills since `proof`. */
  readonly failure?: (Failure & { readonly atMs: number; readonly count: number }) | undefined;
  /** Of the last attempt. */
  readonly obstacle?: (Obstacle & { readonly atMs: number }) | undefined;
}

interface Proof {
  readonly kind: 'proof';
  readonly backupMs: number;
  readonly restoreMs: number;
}

interface Failure {
  readonly kind: 'failure';
  readonly message: string;
  readonly output?: string;
}

/** It says nothing about the backup. */
interface Obstacle {
  readonly kind: 'obstacle';
  readonly message: string;
  /** Present if the drill had a task. The next attempt prefers another host. */
  readonly hostname?: string;
}

export type DrillOutcome = Proof | Failure | Obstacle;

export function drillKey({ role, name }: Pick<DrillRecord, 'role' | 'name'>): string {
  return `${DRILL_PREFIX}${role} ${name}`;
}

export function readDrill(machine: Pick<Machine, 'store'>, key: string): DrillRecord | undefined {
  const record = readRecord(machine, key) as DrillRecord | undefined;
  return record && record.location === readSettings(machine)?.location ? record : undefined;
}

export function drillBegun({ requested, running, ...record }: DrillRecord): DrillRecord {
  return { ...record, running: { requested: requested ?? running?.requested } };
}

export function drillEnded(
  { running, obstacle, ...rest }: DrillRecord,
  outcome: DrillOutcome,
  atMs: number,
): DrillRecord {
  const record = { ...rest, hasJustEnded: true as const };
  if (outcome.kind === 'proof') return { ...record, proof: { ...outcome, atMs }, failure: undefined };
  const message = outcome.message.slice(0, LONGEST_MESSAGE);
  if (outcome.kind === 'failure')
    return { ...record, failure: { ...outcome, message, atMs, count: (record.failure?.count ?? 0) + 1 } };
  // A requested drill whose host has stopped it gets one more attempt.
  const repeated = obstacle === undefined && outcome.hostname !== undefined ? running?.requested : undefined;
  return { ...record, requested: record.requested ?? repeated, obstacle: { ...outcome, message, atMs } };
}
