import { openSync } from 'node:fs';
import path from 'node:path';
import { destination, pino } from 'pino';
import type { Logger } from '../base/index.js';

/** Kept of lines that could not be written, as on a full disk: they go out with the next one that can. */
const UNWRITTEN_BYTES = 1 << 20;

/**
 * Logs JSON lines to `log.jsonl` in the process's folder. Written synchronously: the lines before a crash are
 * the ones that matter, and there are few of them. No line is worth the process, least of all the one that says why
 * it ends.
 */
export function fileLogger(folder: string, level: string, fields: object): Logger {
  const fd = openSync(path.join(folder, 'log.jsonl'), 'a');
  const lines = destination({ dest: fd, sync: true, maxLength: UNWRITTEN_BYTES });
  lines.on('error', () => undefined);
  return pino({ level, base: { pid: process.pid, ...fields } }, lines);
}

/** Also writes warnings to standard error, for the person who started the process or reads its journal. */
export function echoWarnings(logger: Logger): Logger {
  return {
    debug: (fields, message) => logger.debug(fields, message),
    info: (fields, message) => logger.info(fields, message),
    warn: (fields, message) => {
      logger.warn(fields, message);
      const details = Object.keys(fields).length === 0 ? '' : ` ${JSON.stringify(fields)}`;
      process.stderr.write(`tepui: warning: ${message}${details}\n`);
    },
    error: (fields, message) => logger.error(fields, message),
    child: (fields) => echoWarnings(logger.child(fields)),
  };
}
