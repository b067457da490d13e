// Checks the attributes and properties of agents that a spec's placement rules name.
import type { KeyPath, Problem } from '../../base/documents/index.js';
import { fieldFault } from './constraints/index.js';
import type { Spec } from './parse.js';

interface FieldUse {
  readonly path: KeyPath;
  readonly field: string;
  /** Whether the rule only keeps tasks off matching agents, and so makes sense even if no agent has the field. */
  readonly avoids?: boolean;
}

function fieldUses(spec: Spec): FieldUse[] {
  const within = spec.kind === 'job' ? spec.gang?.within : undefined;
  return [
    ...spec.constraints.map(({ field, operator }, i) => ({
      path: ['constraints', i],
      field,
      avoids: operator === 'UNLIKE',
    })),
    ...spec.affinity.flatMap(({ field, operator, weight }, i) =>
      field === undefined
        ? []
        : { path: ['affinity', i], field, avoids: operator === 'UNLIKE' || weight < 0 },
    ),
    ...spec.spread.map((field, i) => ({ path: ['spread', i], field })),
    ...(within === undefined ? [] : [{ path: ['gang', 'within'], field: within }]),
  ];
}

/** Warns of placement fields that no agent can have and that the schema lets pass, such as `@rack` in `spread`. */
export function fieldWarnings(spec: Spec): Problem[] {
  return fieldUses(spec).flatMap(({ path, field }) => {
    const text = fieldFault(field);
    return text === null ? [] : { path, text };
  });
}

export interface AbsentField extends Problem {
  /** Whether the rule has no effect but does no harm. It may be meant for another cluster, or for agents that join later. */
  readonly isAdvice: boolean;
}

/** Warns of fields that no agent of the cluster has. */
export function absentFieldWarnings(
  spec: Spec,
  isPresent: (field: string) => boolean,
  findSimilar: (field: string) => string | undefined,
): AbsentField[] {
  return fieldUses(spec).flatMap(({ path, field, avoids }) => {
    if (isPresent(field) || fieldFault(field) !== null) return [];
    const meant = findSimilar(field);
    const isProperty = field.startsWith('@');
    const isRequired = avoids !== true && (path[0] === 'constraints' || path[0] === 'gang');
    // Do not warn of a harmless rule, such as a spread over `@zone` in a cluster without zones.
    if (meant === undefined && (avoids === true || (isProperty && !isRequired))) return [];
    const harm = isRequired ? 'no task can start' : 'this has no effect';
    const remedy =
      meant === undefined
        ? "correct the name, or set it in the agents' configuration"
        : `did you mean ${meant}?`;
    return {
      path,
      text: `no agent has the ${isProperty ? 'property' : 'attribute'} ${field}, so ${harm}; ${remedy}`,
      isAdvice: meant === undefined && !isRequired,
    };
  });
}
