// Stands in for the agent's helpers for files. Simulated files have no owners, sizes or first content, and need no sync.
import { copy, get } from './files.js';

export { COPIED, newStagingPath } from '../../../../lib/agent/data/volumes/first-content.js';
export { mkdir as makeRoot, put as replaceFile, rm as removeTree } from './files.js';
export {
  nothing as endFreshness,
  nothing as finishFill,
  nothing as isFresh,
  nothing as markFresh,
  nothing as openToAll,
  nothing as syncDirectorySync,
  nothing as syncFileSystem,
  nothing as undoSwap,
};

function nothing(): void {}

export function hasEntries(directory: string): boolean {
  return Object.keys(get(directory)).length > 0;
}

export function measureTrees(): Map<string, number> {
  return new Map();
}

export function diskReserve(): { bytes: number } {
  return { bytes: 0 };
}

export function untilAborted(entries: string): string {
  return entries;
}

export class TreeReader {
  readonly entries: () => string;

  constructor(directory: string) {
    this.entries = () => directory;
  }
}

export class TreeWriter {
  readonly write: (entries: string) => void;

  constructor(directory: string) {
    this.write = (entries) => copy(entries, directory);
  }
}
