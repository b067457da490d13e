// Encodes specs for the `Apply` call in a form that masters of the previous release understand too.
import { TepuiError } from '../../base/primitives/index.js';
import type { JobInput, ServiceInput } from '../../workloads/spec/index.js';
import { newKeysInUse, withoutLaterDefaults } from '../../workloads/spec/compat/index.js';
import type { api, Given } from '../../protocol/wire/index.js';

type Input = ServiceInput | JobInput;

/** The version of a service or job, as `get` or `list` returned it. Only a service has a `changeId`. */
export interface ReadVersion {
  readonly name: string;
  readonly version: number;
  readonly changeId?: string;
}

/** Encodes the specs, each with the version that `basedOn` expects for it. */
export function specsToApply(
  specs: readonly Input[],
  basedOn: readonly ReadVersion[],
): Given<api.SpecToApply>[] {
  const states = new Map(
    basedOn.map((one) => [`${one.changeId === undefined ? 'job' : 'service'} ${one.name}`, one]),
  );
  return specs.map((spec) => {
    const state =
      states.size === 0 ? undefined : states.get(`${spec.kind ?? 'service'} ${spec.name.replace(/^\//, '')}`);
    return {
      json: JSON.stringify(withoutLaterDefaults(spec)),
      expected_version: state?.version,
      expected_change_id: state?.changeId,
    };
  });
}

/**
 * Turns an older master's "unknown key" error for a newer spec key into UNSUPPORTED, with a message that asks for an
 * upgrade. The original error would look like a spelling mistake. Returns other errors unchanged.
 */
export function explainLaterKeys(error: unknown, specs: readonly Input[]): unknown {
  if (!(error instanceof TepuiError) || error.code !== 'INVALID_ARGUMENT') return error;
  for (const spec of specs) {
    for (const { key, level } of newKeysInUse(spec)) {
      const steps = key.split('.');
      const unknown = `unknown key "${steps.pop()}"`;
      if (!error.message.includes(steps.length === 0 ? unknown : `${steps.join('.')}: ${unknown}`)) continue;
      return new TepuiError(
        'UNSUPPORTED',
        `${spec.kind ?? 'service'} ${spec.name}: ${key}: needs command level ${level} on every master; upgrade the masters, or remove the key`,
        { cause: error },
      );
    }
  }
  return error;
}
