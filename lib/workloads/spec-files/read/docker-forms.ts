/** Accepts the forms in which Compose and Kubernetes write variables and commands, and converts them to Tepui's. */
import { isBlank, isRecord, type KeyPath } from '../../../base/documents/index.js';
import type { Remarks } from './empty-keys.js';

/** Returns the name and value of one item of an `env` list, or a message that says why it is not a variable. */
function readVariable(item: unknown): readonly [name: string, value: unknown] | string {
  if (typeof item === 'string' && item.includes('='))
    return [item.slice(0, item.indexOf('=')), item.slice(item.indexOf('=') + 1)];
  if (!isRecord(item))
    return 'must be NAME=value, in quotes if it has a comma. No value is taken from your own environment';
  if ('valueFrom' in item) return 'valueFrom is not supported. For a secret write `secrets: {NAME: SECRET}`';
  const { name, value = '', ...rest } = item;
  if (typeof name === 'string' && Object.keys(rest).length === 0) return [name, value];
  const [only, ...more] = Object.entries(item);
  return only !== undefined && more.length === 0 && only[0] !== 'value' && !only[0].includes('=')
    ? only
    : 'must have a `name` and a `value`, or be NAME=value in quotes';
}

/** Converts an `env` list to a section. An item may be `NAME=value`, `NAME: value`, or have `name` and `value`. */
export function asVariables(env: unknown, at: KeyPath, { problems, warnings }: Remarks): unknown {
  if (!Array.isArray(env)) return env;
  const variables = new Map<string, unknown>();
  for (const [i, item] of env.entries()) {
    const variable = readVariable(item);
    const path = [...at, i];
    if (typeof variable === 'string') problems.push({ path, text: variable });
    else {
      if (variables.has(variable[0]))
        warnings.push({
          path,
          text: `${JSON.stringify(variable[0])} is set twice, and the last value counts`,
        });
      variables.set(...variable);
    }
  }
  return Object.fromEntries(variables);
}

/** Converts Docker's `[CMD, program, …]` to a program with its arguments, and `[CMD-SHELL, line]` to a command line. */
export function asCommand(command: unknown): unknown {
  if (!Array.isArray(command)) return command;
  const [first, ...rest] = command as unknown[];
  if (first === 'CMD') return rest;
  // Accept only one item after CMD-SHELL. Docker would pass more to the shell as $0, $1 and so on, which is rarely
  // meant.
  return first === 'CMD-SHELL' && rest.length === 1 && !isBlank(rest[0]) ? rest[0] : command;
}

/** Converts a check's command from Docker's form. Returns undefined for `command: [NONE]`, which turns the check off. */
export function asCheck(check: unknown): unknown {
  if (!isRecord(check) || !Array.isArray(check['command'])) return check;
  const command: unknown[] = check['command'];
  return command.length === 1 && command[0] === 'NONE'
    ? undefined
    : { ...check, command: asCommand(command) };
}
