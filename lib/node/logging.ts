import { openSync } from 'node:fs';
import path from 'node:path';
import { destination, pino } from 'pino';
import type { Logger } from '../base/index.js';

/** Kept of lines that could not be written, as on a full disk: they go out with the next one that can. */
const UNWRITTEN_BYTES = 1 << 20;

export interface FileLogger extends Logger {
  /** Switches every level on, or back to the configured one. */
  readonly setVerbose: (verbose: boolean) => void;
}

/**
 * Logs JSON lines to `log.jsonl` in the process's folder. Written synchronously: the lines before a crash are
 * the ones that matter, and there are few of them. No line is worth the process, least of all the one that says why
 * it ends.
 */
export function fileLogger(folder: string, level: string, fields: object): FileLogger {
  const fd = openSync(path.join(folder, 'log.jsonl'), 'a');
  const lines = destination({ dest: fd, sync: true, maxLength: UNWRITTEN_BYTES });
  lines.on('error', () => undefined);
  const root = pino({ level: 'debug', base: { pid: process.pid, ...fields } }, lines);
  const configured = root.levels.values[level] ?? 0;
  let lowest = configured;
  // The level is kept here, because pino's child loggers do not follow a change of their parent's.
  const filtered = (logger: Logger): Logger => {
    const method = (name: 'debug' | 'info' | 'warn' | 'error'): Logger['debug'] => {
      const value = root.levels.values[name] ?? 0;
      return (more, message) => (value >= lowest ? logger[name](more, message) : undefined);
    };
    const child = (more: object): Logger => filtered(logger.child(more));
    return {
      debug: method('debug'),
      info: method('info'),
      warn: method('warn'),
      error: method('error'),
      child,
    };
  };
  return { ...filtered(root), setVerbose: (verbose) => void (lowest = verbose ? 0 : configured) };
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
