/** Reads numbers, sizes, durations and file modes as Compose does. */
import { Unquoted, isBlank } from '../../../../base/documents/index.js';
import { scalar, text, type Reader } from './readers.js';
import { derivedValue, type YamlTree } from './tree.js';

const DECIMAL = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?$/i;
const SECONDS: Readonly<Record<string, number>> = {
  ns: 1e-9,
  us: 1e-6,
  µs: 1e-6,
  μs: 1e-6,
  ms: 1e-3,
  s: 1,
  m: 60,
  h: 3600,
  d: 86_400,
  w: 604_800,
};
const DURATION_PART = /(\d+(?:\.\d*)?|\.\d+)([nuµμm]?s|[mhdw])/y;

/** Parses an unquoted integer as Compose does. YAML 1.1's forms such as 0440 and 1_000 are accepted, but 22:22 is not. */
function unquotedInteger({ value }: YamlTree): bigint | undefined {
  if (!(value instanceof Unquoted) || value.text.length > 80) return undefined;
  const [, sign, digits] =
    /^([-+]?)(0x[\da-f]+|0o[0-7]+|0b[01]+|0[0-7]*|[1-9]\d*)$/i.exec(value.text.replaceAll('_', '')) ?? [];
  if (digits === undefined) return undefined;
  const magnitude = BigInt(digits.replace(/^0(?=\d)/, '0o'));
  return magnitude >= 2n ** 64n ? undefined : sign === '-' ? -magnitude : magnitude;
}

function readNumber(written: string, tree: YamlTree): number | undefined {
  const digits = tree.value instanceof Unquoted ? written.replaceAll('_', '') : written;
  const value = Number(unquotedInteger(tree) ?? (DECIMAL.test(digits) ? digits : Number.NaN));
  return Number.isFinite(value) ? value : undefined;
}

export const number: Reader = scalar('a number', readNumber);

export function integer(least: number = -Infinity, most: number = Infinity): Reader {
  const range =
    most < Infinity ? ` from ${least} to ${most}` : least > -Infinity ? ` of at least ${least}` : '';
  return scalar(`a whole number${range}`, (written, tree) => {
    const value = readNumber(written, tree);
    return value !== undefined && Number.isInteger(value) && value >= least && value <= most
      ? value
      : undefined;
  });
}

export const boolean: Reader = scalar('true or false', (written) =>
  /^(?:true|yes|y|on)$/i.test(written) ? true : /^(?:false|no|n|off)$/i.test(written) ? false : undefined,
);

/** Reads a size in bytes. Every unit is a power of 1024. */
export const bytes: Reader = scalar('a size such as 512m or 2g', (written, tree) => {
  const [, amount, unit] = /^(\d+(?:\.\d*)?|\.\d+) ?(?:([kmgtp])(?:i?b)?|b)$/i.exec(written) ?? [];
  const factor = unit === undefined ? 1 : 1024 ** ('kmgtp'.indexOf(unit.toLowerCase()) + 1);
  const size = amount === undefined ? readNumber(written, tree) : Number(amount) * factor;
  return size === undefined || size < -1 || !Number.isFinite(size) ? undefined : Math.trunc(size);
});

export const duration: Reader = scalar('a duration with its unit, such as 30s or 1m30s', (written) => {
  if (written === '0') return 0;
  const part = new RegExp(DURATION_PART);
  let seconds = 0;
  do {
    const [, amount, unit = ''] = part.exec(written) ?? [];
    if (amount === undefined) return undefined;
    seconds += Number(amount) * SECONDS[unit]!;
  } while (part.lastIndex < written.length);
  return Number.isFinite(seconds) ? Number(seconds.toFixed(9)) : undefined;
});

/** Reads a file mode. A quoted mode is octal, but an unquoted number is octal only if it begins with 0 or 0o. */
export const fileMode: Reader = scalar('a file mode such as 0440', (written, tree, loading) => {
  const bare = unquotedInteger(tree);
  if (bare === undefined)
    return /^(?:0o)?[0-7]{1,5}$/.test(written) ? Number.parseInt(written.replace('o', ''), 8) : undefined;
  if (/^[1-7][0-7]{2,3}$/.test(written))
    loading.warn(
      tree,
      `${written} is a decimal number, and so the mode 0${bare.toString(8)}. Write 0${written} if it is meant as chmod takes it`,
    );
  return bare < 0n || bare > 0o77777n ? undefined : Number(bare);
});

/** Formats a float as Go prints it. */
function formatFloat(value: number): string {
  const [digits, exponent = ''] = value.toExponential().split('e');
  const power = Number(exponent);
  return power >= -4 && power < 6
    ? String(value)
    : `${digits}e${power < 0 ? '-' : '+'}${String(Math.abs(power)).padStart(2, '0')}`;
}

function printedByCompose(written: string, tree: YamlTree): string {
  const [, day, time = '00:00:00'] =
    /^(\d{4}-\d\d-\d\d)(?:T(\d\d:\d\d:\d\d)Z)?$/.exec(written.replace(/ (.*)/, 'T$1Z')) ?? [];
  if (day !== undefined && !Number.isNaN(Date.parse(`${day}T${time}Z`))) return `${day} ${time} +0000 UTC`;
  const float = readNumber(written, tree);
  return unquotedInteger(tree)?.toString() ?? (float === undefined ? written : formatFloat(float));
}

/** Reads the value of a variable or a label. An unquoted number is respelled as Compose does it: `3.10` becomes `3.1`. */
export const freeValue: Reader = (tree, loading) => {
  const { value } = tree;
  if (isBlank(value)) return derivedValue(tree, null);
  if (!(value instanceof Unquoted)) return text(tree, loading);
  if (typeof value.value === 'boolean') return derivedValue(tree, String(value.value));
  const printed = printedByCompose(value.text, tree);
  if (printed !== value.text)
    loading.warn(
      tree,
      'is read as a number or a date, and passed on in another spelling, as Compose does. Put it in quotes to keep it',
    );
  return derivedValue(tree, printed);
};
