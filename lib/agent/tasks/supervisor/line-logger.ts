import fs from 'node:fs';
import type { Logger } from '../../../base/primitives/index.js';

const STDOUT = 1;

/**
 * Writes one JSON line per event to stdout, which is a file. It uses no logging library, to keep the supervisor small.
 */
export function lineLogger(bound: object = {}): Logger {
  const write = (level: string, fields: object, message: string): void => {
    const line = { time: new Date().toISOString(), level, ...bound, ...fields, message };
    try {
      // Avoid `process.stdout`, which reports a full disk by an event that would end the process.
      fs.writeSync(STDOUT, `${JSON.stringify(line)}\n`);
    } catch {
      // On a full disk, lose the line and keep the tasks running.
    }
  };
  return {
    debug: () => {},
    info: (fields, message) => write('info', fields, message),
    warn: (fields, message) => write('warn', fields, message),
    error: (fields, message) => write('error', fields, message),
    child: (fields) => lineLogger({ ...bound, ...fields }),
  };
}
