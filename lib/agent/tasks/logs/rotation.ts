import type { Isolator } from '../isolation/types.js';
import type { LogSettings } from './settings.js';

/** Returns an isolator that has the task supervisor rotate stdout and stderr, so rotation continues without the agent. */
export function rotationIsolator(settings: LogSettings | undefined): Isolator {
  if (settings === undefined || settings.maxFileMb === 0) return {};
  const rotation = { maxBytes: Math.ceil(settings.maxFileMb * 2 ** 20), maxFiles: settings.maxFiles };
  return { prepare: (_, order) => ({ ...order, rotation }) };
}
