// Hides every command of a spec as a whole. Compose fills variables, which may be secret, into commands, and a stored
// spec does not say where.
import type { KeyPath } from '../../base/documents/index.js';
import { HIDDEN_VALUE } from '../../base/primitives/index.js';
import type { Spec } from './parse.js';

const COMMANDS: ReadonlySet<string> = new Set(['command', 'args', 'rankZeroCommand', 'dump', 'verify']);
/** The sections that have commands, directly or further down. */
const SECTIONS: ReadonlySet<string> = new Set([
  'sidecars',
  'health',
  'extraHealth',
  'ready',
  'imageCheck',
  'gang',
  'volumes',
  'backup',
]);

function mapCommands(
  value: unknown,
  at: KeyPath,
  change: (command: unknown, at: KeyPath) => unknown,
): unknown {
  if (Array.isArray(value)) return value.map((item, i) => mapCommands(item, [...at, i], change));
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([key, one]: [string, unknown]) => {
    if (COMMANDS.has(key) && one !== undefined) return [key, change(one, [...at, key])];
    return [key, SECTIONS.has(key) ? mapCommands(one, [...at, key], change) : one];
  });
  return Object.fromEntries(entries);
}

export function withHiddenCommands(spec: Spec): Spec {
  return mapCommands(spec, [], (command) => (Array.isArray(command) ? [HIDDEN_VALUE] : HIDDEN_VALUE)) as Spec;
}

export function hiddenCommandPaths(spec: Spec): KeyPath[] {
  const paths: KeyPath[] = [];
  mapCommands(spec, [], (command, at) => String(command) === HIDDEN_VALUE && paths.push(at));
  return paths;
}
