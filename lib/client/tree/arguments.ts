// Checks the arguments of a `Tree`'s methods, which plain JavaScript can get wrong. The masters check the rest.
import { TepuiError } from '../../base/primitives/index.js';

/** What a value must be, as a phrase for the error and as a test. */
export interface ArgumentRule {
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
}

export type OptionRules = Readonly<Record<string, ArgumentRule>>;

/** A longer path might not fit into a request. */
const MAX_PATH_LENGTH = 1 << 20;

export function wholeNumber(least: number): ArgumentRule {
  return {
    expected: `a whole number from ${least} on`,
    accepts: (value) => Number.isSafeInteger(value) && (value as number) >= least,
  };
}

/** For an option that is checked where it is used. */
export const ANY: ArgumentRule = { expected: 'anything', accepts: () => true };
export const FLAG: ArgumentRule = {
  expected: 'true or false',
  accepts: (value) => typeof value === 'boolean',
};
export const FUNCTION: ArgumentRule = {
  expected: 'a function',
  accepts: (value) => typeof value === 'function',
};
export const SIGNAL: ArgumentRule = {
  expected: 'an AbortSignal',
  accepts: (value) => value instanceof AbortSignal,
};
export const GIT_IGNORED: ArgumentRule = {
  expected: "'send' or 'skip'",
  accepts: (value) => value === 'send' || value === 'skip',
};
export const DURATION: ArgumentRule = {
  expected: 'a number of 0 or more',
  accepts: (value) => typeof value === 'number' && value >= 0,
};
export const VERSION: ArgumentRule = {
  expected: "a whole number, such as a znode's stat.version",
  accepts: (value) => typeof value === 'number' && (value | 0) === value,
};
export const ACL: ArgumentRule = {
  expected: "a list of at least one entry like { scheme: 'world', id: 'anyone', permissions: 'r' }",
  accepts: (value) => Array.isArray(value) && value.length > 0 && Array.from(value).every(isAclEntry),
};

export const READ_OPTIONS: OptionRules = {
  consistency: {
    expected: 'LINEARIZABLE or LOCAL',
    accepts: (value) => value === 'LINEARIZABLE' || value === 'LOCAL',
  },
};

export function checkArgument(subject: string, value: unknown, rule: ArgumentRule): void {
  if (!rule.accepts(value)) throw wrongArgument(subject, rule.expected, value);
}

export function checkPath(path: unknown, subject: string = 'the path'): void {
  if (typeof path !== 'string') throw wrongArgument(subject, 'a string', path);
  if (path.length > MAX_PATH_LENGTH) {
    throw new TepuiError(
      'TOO_LARGE',
      `${subject} has ${path.length} characters; the limit is ${MAX_PATH_LENGTH}`,
    );
  }
}

/** Checks the options of the method or operation `owner`. An option that is undefined counts as absent. */
export function checkOptions(owner: string, options: unknown, rules: OptionRules): void {
  if (!isRecord(options) || options instanceof AbortSignal) {
    const message = `the options of ${owner} must be an object, but are ${describeValue(options)}`;
    throw new TepuiError('INVALID_ARGUMENT', message);
  }
  for (const name of Object.keys(options)) {
    if (!Object.hasOwn(rules, name)) {
      const message = `${owner} has no option "${name}"; it has ${Object.keys(rules).join(', ')}`;
      throw new TepuiError('INVALID_ARGUMENT', message);
    }
    if (options[name] !== undefined)
      checkArgument(`the option ${name} of ${owner}`, options[name], rules[name]!);
  }
}

/** A version or an option that was ignored would change what the call does. */
export function checkNoFurtherArguments(method: string, further: readonly unknown[]): void {
  if (further.every((one) => one === undefined)) return;
  const message = `${method} takes no version and no options, but also got ${describeValue(further[0])}`;
  throw new TepuiError('INVALID_ARGUMENT', message);
}

/** For options that may be shared with other classes: refuses only a name that lacks its unit or has the wrong case. */
export function checkSpelling(owner: string, options: object, names: readonly string[]): void {
  const stem = (name: string): string => name.toLowerCase().replaceAll(/_|ms$/g, '');
  for (const key of Object.keys(options)) {
    const meant = names.find((name) => name !== key && stem(name) === stem(key));
    if (meant !== undefined)
      throw new TepuiError('INVALID_ARGUMENT', `${owner} has no option "${key}"; write ${meant}`);
  }
}

export function wrongArgument(subject: string, expected: string, value: unknown): TepuiError {
  return new TepuiError('INVALID_ARGUMENT', `${subject} must be ${expected}, but is ${describeValue(value)}`);
}

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !ArrayBuffer.isView(value);
}

/** Describes a value without showing the content of an object, which may be secret. */
export function describeValue(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value === 'string') return `the string ${JSON.stringify(value.slice(0, 40))}`;
  if (typeof value === 'number' || typeof value === 'boolean') return `the ${typeof value} ${value}`;
  if (typeof value !== 'object') return `a ${typeof value}`;
  if (Array.isArray(value)) return `a list of ${value.length}`;
  const className = (value.constructor as { name?: string } | undefined)?.name ?? 'Object';
  if (className !== 'Object') return `an instance of ${className}`;
  const keys = Object.keys(value).slice(0, 5);
  if (keys.length === 0) return 'an empty object';
  return `an object with the ${keys.length === 1 ? 'key' : 'keys'} ${keys.join(', ')}`;
}

function isAclEntry(entry: unknown): boolean {
  return isRecord(entry) && ['scheme', 'id', 'permissions'].every((key) => typeof entry[key] === 'string');
}
