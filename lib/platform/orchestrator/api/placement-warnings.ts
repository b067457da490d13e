// Warns of placement rules that name something which the cluster lacks.
import type { Access } from '../../../protocol/auth/index.js';
import { editDistance } from '../../../base/primitives/index.js';
import {
  absentFieldWarnings,
  type AbsentField,
  type Problem,
  type Spec,
} from '../../../workloads/spec/index.js';
import { ownerOf } from '../engine/records.js';
import type { EngineAgent } from '../engine/world.js';
import { liveRecord, type Proposal } from './references.js';

/** Bounds the search for a similar name to suggest for an unknown agent field. One request may name 136,000 fields. */
const HINT_LIMITS = { perRequest: 100, candidates: 100, characters: 64 } as const;

/**
 * Returns a function that finds the fields in a spec's placement rules that no agent has. It finds none in a cluster without
 * agents. Use it for one request only, since it caches the agents' fields.
 */
export function fieldWarningFinder(
  agents: readonly EngineAgent[],
  access: Access,
): (spec: Spec) => AbsentField[] {
  if (agents.length === 0) return () => [];
  let fields: Set<string> | undefined;
  const present = (): Set<string> => (fields ??= fieldsOf(agents));
  const hints = new Map<string, string | undefined>();
  const findSimilar = (field: string): string | undefined => {
    if (!hints.has(field) && hints.size < HINT_LIMITS.perRequest) {
      const visible = access.allows('agent.read') ? [...present()] : ['hostname'];
      hints.set(
        field,
        visible.slice(0, HINT_LIMITS.candidates).find((one) => isSimilar(field, one)),
      );
    }
    return hints.get(field);
  };
  return (spec) => absentFieldWarnings(spec, (field) => present().has(field), findSimilar);
}

function fieldsOf(agents: readonly EngineAgent[]): Set<string> {
  const fields = new Set(['hostname', '@hostname']);
  for (const { attributes, region, zone } of agents) {
    if (region !== '') fields.add('@region');
    if (zone !== '') fields.add('@zone');
    for (const name of Object.keys(attributes)) fields.add(name);
  }
  return fields;
}

function isSimilar(a: string, b: string): boolean {
  if (a.length > HINT_LIMITS.characters || Math.abs(a.length - b.length) > 2) return false;
  return editDistance(a.toLowerCase(), b.toLowerCase()) <= (a.length > 4 ? 2 : 1);
}

/**
 * Returns advice on affinities to unknown services. A service that the caller may not read
 * counts as unknown, so its existence stays hidden.
 */
export function affinityAdvice({ world, access, given }: Proposal, spec: Spec): Problem[] {
  return spec.affinity.flatMap(({ service: name }, i) => {
    if (name === undefined || given.has(ownerOf('service', name))) return [];
    const role = liveRecord(world, ownerOf('service', name))?.spec.role;
    if (role !== undefined && access.allows('service.read', { role, name })) return [];
    const text = `there is no service ${name} that you may read; write its full name, and apply it first or together with this one`;
    return { path: ['affinity', i, 'service'], text };
  });
}
