/** The flags that `tepui run` and `tepui schedulers submit` share. */
import { TepuiError, UNITS } from '../../../base/primitives/index.js';
import { positive, wholeNumber } from '../context.js';

export interface ResourceFlags {
  readonly gpus?: string;
  readonly resource?: readonly string[];
}

const OWN_FLAGS = new Set(['cpus', 'mem', 'ports']);

export function pairsOf(flag: string, texts: readonly string[] = []): [name: string, value: string][] {
  return texts.map((text) => {
    const equals = text.indexOf('=');
    if (equals < 1) throw new TepuiError('USAGE', `${flag} "${text}" must have the form name=value`);
    return [text.slice(0, equals), text.slice(equals + 1)];
  });
}

export function scalarsOf({ resource, gpus }: ResourceFlags): Record<string, number> {
  const scalars = pairsOf('--resource', resource).map(([name, value]) => {
    if (OWN_FLAGS.has(name)) throw new TepuiError('USAGE', `--resource cannot set ${name}: use --${name}`);
    return [
      name,
      positive(`--resource ${name}`, value, name === 'disk' ? UNITS.megabytes : undefined),
    ] as const;
  });
  if (gpus === undefined) return Object.fromEntries(scalars);
  if (scalars.some(([name]) => name === 'gpus'))
    throw new TepuiError('USAGE', '--gpus and --resource gpus=… say the same: remove one');
  const count = wholeNumber('--gpus', gpus, 0);
  return { ...Object.fromEntries(scalars), ...(count > 0 && { gpus: count }) };
}
