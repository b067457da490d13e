import { existsSync, readFileSync } from 'node:fs';
import type { LedgerLine } from '../history/evidence.js';

/** The complete lines of a file that tasks append to, as words. */
export function wordsIn(file: string): string[][] {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  return lines.map((line) => line.split(' '));
}

/** Lines of `start TASK` and `stop TASK`. */
export function ledgerIn(file: string): LedgerLine[] {
  return wordsIn(file).map(([event, task = '']) => ({ task, event: event === 'start' ? 'start' : 'stop' }));
}
