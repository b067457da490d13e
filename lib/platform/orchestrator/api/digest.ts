// Caches a spec's JSON, hash, faults and warnings. They are costly, so an apply computes them ahead, off the event loop.
import { remembered } from '../../../base/primitives/index.js';
import type { OffloadTask } from '../../../base/offload/index.js';
import {
  canonicalJson,
  encodeSpec,
  instanceHash,
  labelRoutes,
  parseSpec,
  specRefusals,
  specWarnings,
  type LabelRoute,
  type Problem,
  type ServiceSpec,
  type Spec,
} from '../../../workloads/spec/index.js';
import { launchFaults } from './faults.js';

const jsons = new WeakMap<Spec, string>();
const faults = new WeakMap<Spec, string[]>();
const warnings = new WeakMap<Spec, Problem[]>();
const refusals = new WeakMap<Spec, Problem[]>();
const hashes = new WeakMap<ServiceSpec, string>();

export const jsonOf = remembered<Spec, string>(encodeSpec, jsons);
export const launchFaultsOf = remembered(launchFaults, faults);
export const ownWarnings = remembered(specWarnings, warnings);
const ownRefusals = remembered(specRefusals, refusals);
const specHash = remembered(instanceHash, hashes);
export const labelRoutesOf = remembered((spec: ServiceSpec): readonly LabelRoute[] =>
  labelRoutes(spec).flatMap((one) => one?.routes ?? []),
);

/** Returns the hash that tells whether instances are up to date with the spec. It includes `restart`, so that a restart changes it. */
export function hashOf(spec: ServiceSpec, restart: number): string {
  return restart === 0 ? specHash(spec) : `${specHash(spec)}.${restart}`;
}

/** Returns the reasons to refuse the spec, less those that a stored version has too, so that an old spec can still be changed. */
export function newRefusals(spec: Spec, storedVersions: () => readonly Spec[]): Problem[] {
  const found = ownRefusals(spec);
  if (found.length === 0) return [];
  const known = new Set(storedVersions().flatMap((one) => ownRefusals(one).map(({ text }) => text)));
  return found.filter(({ text }) => !known.has(text));
}

export interface DigestedSpec {
  readonly spec: Spec;
  readonly json: string;
  readonly launchFaults: string[];
  readonly refused: Problem[];
  readonly doubts: Problem[];
  /** The spec's `instanceHash`, which changes whenever the service's instances must be replaced. Empty for a job. */
  readonly hash: string;
}

/** The task for the parser thread that validates a spec's JSON and computes its cached values. It throws INVALID_ARGUMENT. */
export const DIGEST_SPEC: OffloadTask<string, DigestedSpec> = {
  name: 'digest-spec',
  run(text) {
    const spec = parseSpec(text);
    const hash = spec.kind === 'service' ? instanceHash(spec) : '';
    return {
      spec,
      json: encodeSpec(spec),
      launchFaults: launchFaults(spec),
      refused: specRefusals(spec),
      doubts: specWarnings(spec),
      hash,
    };
  },
};

/** Fills this file's caches from a digest, so that its functions answer at once for the spec. Returns that spec. */
export function cacheDigest({ spec, json, launchFaults, refused, doubts, hash }: DigestedSpec): Spec {
  jsons.set(spec, json);
  faults.set(spec, launchFaults);
  refusals.set(spec, refused);
  warnings.set(spec, doubts);
  if (spec.kind === 'service') hashes.set(spec, hash);
  return spec;
}

/** Returns the spec without `unreachable.replaceWhenGone: auto`, as an earlier release would have stored it. */
export const withoutAutoReplacement = remembered((spec: Spec): Spec => {
  if (spec.kind !== 'service' || spec.unreachable.replaceWhenGone !== 'auto') return spec;
  const { replaceWhenGone: _, ...unreachable } = spec.unreachable;
  return cacheDigest({
    spec: { ...spec, unreachable },
    json: jsonOf(spec).replace(canonicalJson(spec.unreachable), canonicalJson(unreachable)),
    launchFaults: launchFaultsOf(spec),
    refused: ownRefusals(spec),
    doubts: ownWarnings(spec),
    hash: specHash(spec),
  });
});
