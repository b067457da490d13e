/**
 * Converts values as people write them into the types that the schema wants. Everything follows from the schema, so a
 * new key needs no code here. A value that cannot be converted is passed on, for the schema to refuse.
 */
import { Unquoted } from './file.js';
import { expandPath, type Environment } from './paths.js';
import { alternativeOf, alternatives, childOf, definedKeys, isRecord, wordsIn } from './shape.js';
import type { KeyPath, Shape } from './shape.js';
import { parseQuantity } from './units.js';

export interface Remark {
  readonly path: KeyPath;
  readonly text: string;
}

export interface Coerced {
  readonly value: unknown;
  readonly problems: readonly Remark[];
  readonly warnings: readonly Remark[];
}

const TRUE = /^(?:true|yes|y|on|1)$/i;
const FALSE = /^(?:false|no|n|off|0)$/i;
const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ['warning', 'warn'],
  ['false', 'off'],
  ['no', 'off'],
  ['none', 'off'],
  ['disabled', 'off'],
]);

export function coerce(content: unknown, root: Shape, env: Environment): Coerced {
  const problems: Remark[] = [];
  const warnings: Remark[] = [];

  /** `key` is the name that the schema gives the value; it is empty where the user chose the name. */
  function walk(value: unknown, shape: Shape | undefined, path: KeyPath, key: string): unknown {
    // The schema refuses it anyway. Not descending also ends a YAML alias that contains itself.
    if (shape === undefined) return value;
    if (Array.isArray(value)) return value.map((item, i) => walk(item, childOf(shape, i), [...path, i], key));
    if (isRecord(value)) return section(value, shape, path);
    const text = value instanceof Unquoted ? value.text : String(value);
    if (alternatives(shape).every(({ type }) => type === 'array')) {
      return walk(
        text.split(',').map((item) => item.trim()),
        shape,
        path,
        key,
      );
    }
    const converted = scalar(value instanceof Unquoted ? value.value : value, text, shape, key);
    if (typeof converted !== 'string' || alternativeOf(shape, 'string')?.format !== 'path') return converted;
    const expansion = expandPath(converted, env);
    if (expansion.problem !== undefined) problems.push({ path, text: expansion.problem });
    if (expansion.warning !== undefined) warnings.push({ path, text: expansion.warning });
    return expansion.path;
  }

  function section(value: Record<string, unknown>, shape: Shape, path: KeyPath): unknown {
    const defined = definedKeys(shape);
    const entries = Object.entries(value)
      .filter(([key, child]) => !defined.includes(key) || !isAbsent(child, childOf(shape, key)))
      .map(([key, child]) => [
        key,
        walk(child, childOf(shape, key), [...path, key], defined.includes(key) ? key : ''),
      ]);
    return Object.fromEntries(entries);
  }

  return { value: walk(content, root, [], ''), problems, warnings };
}

/** Reads `http: false` at the top as `listen: {http: off}`, and so for each listener that can be off. */
export function withListenersOff(content: unknown, root: Shape): unknown {
  if (!isRecord(content)) return content;
  const listen = isBlank(content['listen']) ? {} : (content['listen'] ?? {});
  if (!isRecord(listen)) return content;
  const listeners = childOf(root, 'listen');
  const off = definedKeys(listeners).filter((key) => {
    const value = content[key] instanceof Unquoted ? content[key].text : content[key];
    const canBeOff = wordsIn(childOf(listeners, key)).includes('off');
    return canBeOff && listen[key] === undefined && typeof value === 'string' && FALSE.test(value);
  });
  if (off.length === 0) return content;
  const rest = Object.entries(content).filter(([key]) => !off.includes(key));
  return {
    ...Object.fromEntries(rest),
    listen: { ...listen, ...Object.fromEntries(off.map((key) => [key, 'off'])) },
  };
}

/** YAML reads a key with nothing under it but comments as null. */
export function isBlank(value: unknown): boolean {
  return value instanceof Unquoted && value.value === null;
}

function isAbsent(value: unknown, shape: Shape | undefined): boolean {
  if (!isRecord(value)) return isBlank(value);
  return Object.keys(value).length === 0 && alternativeOf(shape, 'object')?.required !== undefined;
}

function scalar(value: unknown, text: string, shape: Shape, key: string): unknown {
  if (value === null) return value;
  const takesNumber = alternativeOf(shape, 'number', 'integer') !== undefined;
  const takesBoolean = alternativeOf(shape, 'boolean') !== undefined;
  const takesText = alternativeOf(shape, 'string') !== undefined;
  // Where both are allowed, `007` and `1.10` keep their spelling.
  if (typeof value === 'number' && takesText && String(value) !== text) return text;
  if (typeof value === 'number' ? takesNumber : typeof value === 'boolean' && takesBoolean) return value;
  const lower = text.trim().toLowerCase();
  const word = wordsIn(shape).find((one) => [lower, SYNONYMS.get(lower)].includes(one.toLowerCase()));
  if (word !== undefined) return word;
  if (takesText) return text;
  if (takesBoolean && (TRUE.test(lower) || FALSE.test(lower))) return TRUE.test(lower);
  return (takesNumber ? parseQuantity(text, key) : undefined) ?? value;
}
