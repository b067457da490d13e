import fs from 'node:fs';
import { FAILED_CHECKS_FILE } from '../../../workloads/display/index.js';
import { removeFile, rewriteFile } from '../../common/confined/index.js';
import type { CheckFailure } from './results.js';

const OUTPUT_LINES = 20;

/** Keeps the last output of a task's failing checks in its sandbox. The file exists only while a check fails. */
export class FailedChecks {
  private readonly sandbox: string;
  private readonly texts: Map<object, string> = new Map();
  /** The file's current text. Null at first, since an earlier agent process may have left a file. */
  private written: string | null = null;

  constructor(sandbox: string) {
    this.sandbox = sandbox;
  }

  note(check: object, kind: 'health' | 'readiness', failure: CheckFailure | null): void {
    if (failure === null) this.texts.delete(check);
    else {
      const lines = failure.output.split(/[\r\n]/).filter((line) => line.trim() !== '');
      const output = lines.slice(-OUTPUT_LINES).map((line) => `  ${line}\n`);
      this.texts.set(check, `The ${kind} check failed: ${failure.reason}\n${output.join('')}`);
    }
    this.write();
  }

  clear(): void {
    this.texts.clear();
    this.write();
  }

  private write(): void {
    const { sandbox } = this;
    const text = [...this.texts.values()].join('');
    if (text === this.written) return;
    try {
      if (text === '') removeFile(sandbox, FAILED_CHECKS_FILE);
      else {
        const options = { owner: fs.statSync(sandbox), mode: 0o600, inPlace: false };
        rewriteFile(sandbox, FAILED_CHECKS_FILE, Buffer.from(text), options);
      }
      this.written = text;
    } catch {
      // The disk is full, or the task has put a directory at that path. The check's result still counts.
    }
  }
}
