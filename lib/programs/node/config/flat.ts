import { redact } from './redact.js';
import { masterSchema } from './master-schema.js';
import type { MasterConfig } from './master-config.js';
import { isRecord, shapeOf } from '../../../base/documents/index.js';

/** A master's configuration without its secrets, as texts by dotted key. */
export function flatConfig(config: MasterConfig): Record<string, string> {
  return Object.fromEntries(entriesOf(redact(config, shapeOf(masterSchema)), []));
}

function entriesOf(value: unknown, path: readonly string[]): [string, string][] {
  if (value === undefined || value === null) return [];
  if (Array.isArray(value) || !isRecord(value))
    return [[path.join('.'), typeof value === 'string' ? value : JSON.stringify(value)]];
  return Object.entries(value).flatMap(([key, child]) => entriesOf(child, [...path, key]));
}
