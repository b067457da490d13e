// The streams of tasks as one log. They are asked in turn: a waiting call for each would take all of the browser's connections.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ApiError } from './http.js';
import { OutputReader, type OutputSource, type LineWithTime } from './output-reader.js';
import { pause, visible } from './store.js';

/** How many lines a log loads at first, and after each request for earlier lines. */
const DEPTHS = [1000, 10_000, 100_000];
/** A log that is followed keeps this many lines beyond its depth. */
const FOLLOWED_LINES = 4000;
const ROUND_MS = 1000;
/** A source that leaves the list may come back, and must then not be read from its start again. */
const KEPT_READERS = 200;

interface ReadOutput {
  readonly lines: readonly string[];
  /** The lines that the tasks are still writing. They follow `lines`. */
  readonly pending: readonly string[];
  /** How many lines were read before the first of `lines`. */
  readonly dropped: number;
  /** Whether the tasks wrote earlier lines, which are not in `lines`. */
  readonly hasEarlier: boolean;
  readonly state: 'loading' | 'following' | 'ended';
  readonly error: ApiError | null;
}

export interface TaskOutputState extends ReadOutput {
  /** Reads the log again from further back. Null if the page can hold no more. */
  readonly loadEarlier: (() => void) | null;
}

const NO_OUTPUT: ReadOutput = {
  lines: [],
  pending: [],
  dropped: 0,
  hasEarlier: false,
  state: 'loading',
  error: null,
};

const keyOf = ({ task, stderr }: OutputSource): string => `${stderr} ${task.task_id}`;

/** Merges the sources by time until the signal aborts. A source that leaves the list is read once more, for its last words. */
async function follow(
  sources: () => readonly OutputSource[],
  depth: number,
  show: (output: ReadOutput) => void,
  signal: AbortSignal,
): Promise<void> {
  const readers = new Map<string, OutputReader>();
  let { lines, dropped, hasEarlier } = NO_OUTPUT;
  let current: OutputReader[] = [];
  while (!signal.aborted) {
    const before = current;
    // Most tasks write mainly to one stream, so each stream gets its task's whole share.
    const tailLines = Math.ceil(depth / new Set(sources().map(({ task }) => task.task_id)).size);
    current = sources().map((source) => {
      const reader = readers.get(keyOf(source)) ?? new OutputReader(source, tailLines);
      readers.delete(keyOf(source));
      readers.set(keyOf(source), reader);
      return reader;
    });
    for (const key of [...readers.keys()].slice(0, -KEPT_READERS)) readers.delete(key);
    const found: LineWithTime[][] = [];
    for (const reader of new Set([...before, ...current])) {
      found.push(await reader.read(signal));
      if (signal.aborted) return;
      hasEarlier ||= reader.hasEarlier;
    }
    const added = found.flat().sort((a, b) => a.timeMs - b.timeMs);
    if (added.length > 0) {
      const over = Math.max(0, lines.length + added.length - depth - FOLLOWED_LINES);
      lines = lines.concat(added.map(({ text }) => text)).slice(over);
      dropped += over;
    }
    show({
      lines,
      pending: current.flatMap((reader) => reader.pendingLines()),
      dropped,
      hasEarlier: hasEarlier || dropped > 0,
      state: current.every(({ ended }) => ended) ? 'ended' : 'following',
      error: current.find(({ error }) => error !== null)?.error ?? null,
    });
    await pause(ROUND_MS);
    await visible.until((shown) => shown, signal);
  }
}

/** Follows the sources, which may change. They are null while unknown. A new key starts a new log. */
export function useOutput(key: string, sources: readonly OutputSource[] | null): TaskOutputState {
  const [output, setOutput] = useState(NO_OUTPUT);
  const [step, setStep] = useState(0);
  const latest = useRef(sources);
  latest.current = sources ?? latest.current;
  const isKnown = latest.current !== null;
  useEffect(() => {
    const end = new AbortController();
    setOutput(NO_OUTPUT);
    if (isKnown) void follow(() => latest.current!, DEPTHS[step]!, setOutput, end.signal);
    return () => end.abort();
  }, [key, step, isKnown]);
  return { ...output, loadEarlier: step + 1 < DEPTHS.length ? () => setStep(step + 1) : null };
}
