import { pino } from 'pino';
import type { Logger } from '../../base/primitives/index.js';
import { logFileSchema, type LogFileConfig } from './config/monitoring.js';
import { LogFile } from './log-file.js';

export interface FileLogger extends Logger {
  /** Switches every level on, or back to the configured one. */
  readonly setVerbose: (verbose: boolean) => void;
  /** Null is the configured level, which also returns after `durationMs` unless that is 0. */
  readonly setLevel: (level: string | null, durationMs: number) => void;
  readonly levels: () => { readonly level: string; readonly configured: string };
  /** Stops waiting for the disk until the process exits. A process that is killed may then lose its last lines. */
  readonly writeInBackground: () => void;
}

/**
 * Logs JSON lines to `log.jsonl` in the process's directory. Writes are synchronous by default, because the lines before a crash
 * matter most, and there are few lines. A failed write never ends the process, least of all that of the line that says
 * why it exits.
 */
export function fileLogger(
  directory: string,
  configured: string,
  fields: object,
  rotation: LogFileConfig = logFileSchema.parse({}),
): FileLogger {
  const file = new LogFile(directory, rotation);
  const root = pino({ level: 'debug', base: { pid: process.pid, ...fields } }, file);
  let level = configured;
  let lowest = root.levels.values[level] ?? 0;
  let timer: NodeJS.Timeout | undefined;
  const setLevel = (wanted: string | null, durationMs: number): void => {
    clearTimeout(timer);
    if (durationMs > 0) timer = setTimeout(() => setLevel(null, 0), durationMs).unref();
    if ((wanted ?? configured) === level) return;
    root.info({ from: level, to: wanted ?? configured }, 'the log level is changed');
    level = wanted ?? configured;
    lowest = root.levels.values[level] ?? 0;
  };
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
  return {
    ...filtered(root),
    setLevel,
    setVerbose: (verbose) => setLevel(verbose ? 'debug' : null, 0),
    levels: () => ({ level, configured }),
    writeInBackground: () => {
      file.writeInBackground();
      process.once('exit', () => file.writeInForeground());
    },
  };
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
