// The fields of a line in the log stores. A store returns every value as text, and leaves out empty values.
import { createHash } from 'node:crypto';

/** The fields that all lines of one log share. */
export interface SourceFields {
  readonly source: 'task' | 'access' | 'master' | 'agent' | 'event';
  /** What owns a task's log: `service`, `job`, or `task` for a framework's task. For an event, it is the event's kind. */
  readonly kind?: string;
  /** The name of the service or job. */
  readonly name?: string;
  /** The access-control targets of the log, as a JSON list. A reader needs `sandbox.read` for all of them. */
  readonly targets?: string;
  readonly frameworkId?: string;
  readonly agentId?: string;
  /** The agent's name, or the master's id. */
  readonly host?: string;
  /** The id of the task, or of a custom executor. */
  readonly task?: string;
  readonly taskName?: string;
  readonly stream?: 'stdout' | 'stderr';
}

export interface StoredLine extends SourceFields {
  readonly _time: string;
  /** The line's text, with its line feed if it has one. */
  readonly _msg: string;
  /** The text without its colour codes, for searches. Only a line with such codes has it. */
  readonly plain?: string;
  /** The exact bytes, if they are not UTF-8. */
  readonly base64?: string;
  /**
   * The number that identifies the line's log (`logOrigin`). A line that is sent twice has the same origin, file and
   * offset. Readers keep the longest copy, because an unfinished line is sent again once it is whole.
   */
  readonly origin: string;
  /** `file` and `offset` locate the line's first byte. The file numbers of one log rise with time. */
  readonly file: string;
  readonly offset: string;
  /** If set, the line is a marker for this many lines that the store missed. The fields below describe the gap. */
  readonly dropped?: string;
  readonly droppedBytes?: string;
  readonly estimated?: 'true';
  readonly reason?: 'throttled' | 'rotated' | 'deleted';
  readonly sinceMs?: string;
  readonly untilMs?: string;
}

/** The fields that the store indexes. Task ids are left out, so that each run of a job does not create a new stream. */
export const STREAM_FIELDS = ['source', 'kind', 'name', 'targets', 'frameworkId', 'agentId', 'host'] as const;

/** Hashes the names that identify a log to a number, because the stores sort and compare only numbers consistently. */
export function logOrigin(...names: readonly string[]): number {
  return createHash('sha256').update(names.join('\0')).digest().readUIntBE(0, 6);
}

/**
 * Returns a number for a log file that survives rotation and rises from file to file. `firstMs` is the time of the
 * file's first byte, or 0 if that is unknown.
 */
export function fileNumber(firstMs: number, ino: number): number {
  return firstMs === 0 ? ino % 1e15 : (firstMs % 9e12) * 1000 + (ino % 1000);
}

/** Returns whether a `fileNumber` was made from a time. */
export function hasFirstTime(file: number): boolean {
  return file >= 1e15;
}

/** Returns a log's owner, such as `service shop/web`. An owner's logs share one rate limit and one disk budget. */
export function ownerKey({ source, kind, name, frameworkId }: SourceFields): string {
  if (source === 'task') return name ? `${kind} ${name}` : `framework ${frameworkId}`;
  return source === 'access' ? `routes ${name}` : source;
}
