/** Turns the texts of `--set` into typed values. */
import { TepuiError, UNITS, parseQuantity } from '../../base/primitives/index.js';
import { isHiddenValue } from '../../workloads/display/index.js';
import { Expressions, withErrorLocation } from './expressions.js';
import type { Package } from './package.js';
import type { ParameterSpec } from './schema.js';

export type ParameterValue = string | number | boolean | readonly string[];
export type Values = Readonly<Record<string, ParameterValue>>;
export type PackageSettings = Readonly<Record<string, string>>;

/**
 * The default pattern for parameters' values. It allows only characters that are not special to a shell, to Liquid, or
 * inside quotes in a configuration file.
 */
const PLAIN = '[\\w.,:/@+=-]*';
/** The number of hosts that parameters' defaults assume if the cluster's hosts cannot be counted. */
const ASSUMED_HOSTS = 3;

const common = (description: string, more: Partial<ParameterSpec> = {}): ParameterSpec => ({
  type: 'string',
  description,
  default: '',
  change: 'any',
  ...more,
});

const COMMON: Readonly<Record<string, ParameterSpec>> = {
  role: common('The role of its services and jobs.', { default: 'services', change: 'never' }),
  user: common("An account of the hosts. Default: the installation's own Unix user.", { change: 'never' }),
  constraints: common('Rules for agents, such as `hostname UNIQUE`.', { type: 'list', pattern: '[^{}]*' }),
  javaHome: common("The JDK's directory on the agents. Default: the `java` on their PATH."),
};

export function parametersOf({ parameters }: Package): Readonly<Record<string, ParameterSpec>> {
  const rest = Object.entries(COMMON).filter(([key]) => !Object.hasOwn(parameters, key));
  return { ...parameters, ...Object.fromEntries(rest) };
}

function invalid(key: string, text: string): never {
  throw new TepuiError('USAGE', `the parameter ${key} ${text}`);
}

function shown(key: string, value: ParameterValue, otherwise: string = 'the given value'): string {
  return /pass|secret|token|key/i.test(key) || isHiddenValue(key, value) ? otherwise : JSON.stringify(value);
}

function numberOf(
  key: string,
  { type, min = -Infinity, max = Infinity }: ParameterSpec,
  text: string,
): number {
  const plain = /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : undefined;
  const value = type === 'size' ? (plain ?? parseQuantity(text, UNITS.megabytes)) : plain;
  const kind = { size: 'a size such as 512M or 4G', integer: 'a whole number' }[type as string] ?? 'a number';
  if (value === undefined || (type !== 'number' && !Number.isSafeInteger(value)))
    invalid(key, `must be ${kind}, not ${JSON.stringify(text)}`);
  const unit = type === 'size' ? 'M' : '';
  if (value < min) invalid(key, `must be at least ${min}${unit}, not ${text}`);
  if (value > max) invalid(key, `must be at most ${max}${unit}, not ${text}`);
  return value;
}

function valueOf(key: string, parameter: ParameterSpec, text: string): ParameterValue {
  const { type, values, expected, pattern = PLAIN } = parameter;
  const checked = (one: string): string => {
    if (values !== undefined && !values.includes(one))
      invalid(key, `must be one of ${values.join(', ')}, not ${JSON.stringify(one)}`);
    if (!new RegExp(`^(?:${pattern})$`).test(one))
      invalid(
        key,
        expected === undefined
          ? `must match ${pattern}, which ${shown(key, one)} does not`
          : `must be ${expected}, not ${shown(key, one)}`,
      );
    return one;
  };
  if (type === 'string') return checked(text);
  if (type === 'list')
    return text === ''
      ? []
      : text
          .trim()
          .split(/,\s*|\n/)
          .map((one) => checked(one.trim()));
  if (type !== 'boolean') return numberOf(key, parameter, checked(text.replace(' ', '')));
  if (!/^(true|yes|on|false|no|off)$/i.test(text))
    invalid(key, `must be true or false, not ${JSON.stringify(text)}`);
  return /^(true|yes|on)$/i.test(text);
}

/** Parses a flag's `KEY=VALUE` arguments, whose keys must be among `known`. Throws USAGE. */
export function parseKeyValues(
  flag: string,
  pairs: readonly string[],
  known: readonly string[],
): PackageSettings {
  return Object.fromEntries(
    pairs.map((pair, i) => {
      const [, key, value] = /^([^=]+)=(.*)$/s.exec(pair) ?? [];
      if (key === undefined)
        throw new TepuiError('USAGE', `${flag} takes KEY=VALUE, not ${JSON.stringify(pair)}`);
      if (!known.includes(key))
        throw new TepuiError(
          'USAGE',
          `${flag}: the package has no ${JSON.stringify(key)}; it has ${known.join(', ')}`,
        );
      if (pairs.slice(0, i).some((one) => one.startsWith(`${key}=`)))
        throw new TepuiError(
          'USAGE',
          `${flag}: ${key} is given twice; the items of a list go in one value, with commas`,
        );
      return [key, value!];
    }),
  );
}

export function dependsOnHosts({ default: text = '' }: ParameterSpec): boolean {
  return /\$\{[{%][^}]*\bhosts\b/.test(text);
}

/**
 * Computes all parameters from settings and defaults. A default may use the parameters above it, and the number of
 * `hosts`. `before` has the values of the running installation.
 */
export function parameterValues(
  found: Package,
  settings: PackageSettings,
  before?: Values,
  hosts: number = ASSUMED_HOSTS,
): Values {
  const params: Record<string, ParameterValue> = {};
  const expressions = new Expressions({ params, hosts });
  for (const [key, parameter] of Object.entries(parametersOf(found))) {
    const { change, upgradeDefault } = parameter;
    const fallback = (before && upgradeDefault) ?? parameter.default;
    const [given, old] = [settings[key], before?.[key]];
    if (given !== undefined) params[key] = valueOf(key, parameter, given);
    else if (old !== undefined && (change !== 'any' || upgradeDefault !== undefined)) params[key] = old;
    else if (fallback === undefined) invalid(key, `is required (CLI: --set ${key}=VALUE)`);
    else
      params[key] = withErrorLocation(found, ['parameters', key], () =>
        valueOf(key, parameter, expressions.text(fallback)),
      );
    if (old === undefined) continue;
    if (change === 'never' && String(old) !== String(params[key]))
      invalid(key, `is ${shown(key, old, 'set')}, and cannot change after the installation`);
    if (change === 'grow' && Number(params[key]) < Number(old))
      invalid(key, `is ${String(old)}, and can only grow`);
  }
  return params;
}

/** Throws USAGE if a parameter with `change: stopped` changes, and `running` names any of the installation's services. */
export function checkStopped(
  found: Package,
  before: Values,
  params: Values,
  running: readonly string[],
): void {
  if (running.length === 0) return;
  for (const [key, { change, upgradeDefault }] of Object.entries(found.parameters)) {
    const old = before[key] ?? upgradeDefault;
    if (change !== 'stopped' || old === undefined || String(old) === String(params[key])) continue;
    const names = running.join(' ');
    invalid(
      key,
      `cannot change in a rolling update. Run \`tepui services stop ${names}\`, repeat this command, and run \`tepui services start ${names}\``,
    );
  }
}
