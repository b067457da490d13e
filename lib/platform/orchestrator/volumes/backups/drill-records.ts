// What is stored about a volume's drills, which test a restore of its backup, and how an attempt changes that.
import type { DamageCheck } from '../../../../workloads/restic/index.js';
import type { StateMachine } from '../../../../consensus/state/index.js';
import { readRecord, readSettings } from './records.js';

export const DRILL_PREFIX = 'drill/';
const LONGEST_MESSAGE = 1_000;

export interface DrillRecord {
  readonly name: string;
  readonly role: string;
  /** The backup storage that the results are for. They are ignored once another storage is configured. */
  readonly location: string;
  /** When the first drill became due: when the leader first saw `backup.verify` and a backup, or got the first request. */
  readonly sinceMs: number;
  readonly requested?: true | undefined;
  readonly running?: { readonly requested?: true | undefined } | undefined;
  /** Set only in the write that ends an attempt, which tells the timeline to make an event of that write. */
  readonly hasJustEnded?: true | undefined;
  readonly proof?: (Proof & { readonly atMs: number }) | undefined;
  /** The last failed drill since the last one that passed (`proof`), and the number of such failures. */
  readonly failure?: (Failure & { readonly atMs: number; readonly count: number }) | undefined;
  /** The times of the last good backup before failed drills and the first good one after. Those between may be damaged. */
  readonly failedBetweenMs?: readonly [number, number];
  /** What kept the last attempt from testing the backup. */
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
  /** The time of the backup that was tested. The same backup may have passed an earlier drill. */
  readonly backupMs?: number;
}

/** A reason why a drill could not run. It says nothing about the backup. */
interface Obstacle {
  readonly kind: 'obstacle';
  readonly message: string;
  /** The host of the drill's task, if it had one. The next attempt prefers another host. */
  readonly hostname?: string;
}

export type DrillOutcome = Proof | Failure | Obstacle;

export function drillKey({ role, name }: Pick<DrillRecord, 'role' | 'name'>): string {
  return `${DRILL_PREFIX}${role} ${name}`;
}

/** Whether the volume's backup of that time may have the damage that a drill has found. */
export function isInDoubt(record: DrillRecord | undefined, backupMs: number): boolean {
  const [fromMs = 0, untilMs = 0] = record?.failedBetweenMs ?? [];
  if (fromMs < backupMs && backupMs < untilMs) return true;
  return (
    record?.failure !== undefined &&
    (backupMs > (record.proof?.backupMs ?? 0) || backupMs === record.failure.backupMs)
  );
}

export function drillDoubts(stateMachine: Pick<StateMachine, 'store'>, role: string): DamageCheck {
  return ({ name, timeMs }) => isInDoubt(readDrill(stateMachine, drillKey({ role, name })), timeMs);
}

export function readDrill(stateMachine: Pick<StateMachine, 'store'>, key: string): DrillRecord | undefined {
  const record = readRecord(stateMachine, key) as DrillRecord | undefined;
  return record && record.location === readSettings(stateMachine)?.location ? record : undefined;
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
  if (outcome.kind === 'proof')
    return {
      ...record,
      ...(record.failure && { failedBetweenMs: [record.proof?.backupMs ?? 0, outcome.backupMs] as const }),
      proof: { ...outcome, atMs },
      failure: undefined,
    };
  const message = outcome.message.slice(0, LONGEST_MESSAGE);
  if (outcome.kind === 'failure')
    return { ...record, failure: { ...outcome, message, atMs, count: (record.failure?.count ?? 0) + 1 } };
  // Request the drill once more if a user asked for it and this is its first obstacle on a host, since another host may work.
  const repeated = obstacle === undefined && outcome.hostname !== undefined ? running?.requested : undefined;
  return { ...record, requested: record.requested ?? repeated, obstacle: { ...outcome, message, atMs } };
}
