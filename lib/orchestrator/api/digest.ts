import { encodeSpec, instanceHash, type ServiceSpec, type Spec } from '../../spec/index.js';
import { launchFaults } from './faults.js';

/** Remembers the result for each spec object, so that a large apply can work them out ahead, a few in each turn. */
function remembered<S extends Spec, T>(compute: (spec: S) => T): (spec: S) => T {
  const results = new WeakMap<S, T>();
  return (spec) => results.get(spec) ?? results.set(spec, compute(spec)).get(spec)!;
}

export const jsonOf = remembered<Spec, string>(encodeSpec);
export const launchFaultsOf = remembered(launchFaults);
const specHash = remembered(instanceHash);

/** The hash of a service's instances. A restart changes it, although the spec stays. */
export function hashOf(spec: ServiceSpec, restart: number): string {
  return restart === 0 ? specHash(spec) : `${specHash(spec)}.${restart}`;
}

/** Works out what planning will ask about a spec and the one that it replaces. */
export function digest(spec: Spec, before: Spec | undefined): void {
  if (jsonOf(spec) === (before && jsonOf(before))) return;
  launchFaultsOf(spec);
  if (spec.kind === 'service') specHash(spec);
}
