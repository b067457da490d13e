/** The rules for a spec's `lookups` and `onChange`. */
import type { Problem } from '../../base/documents/index.js';
import { onChange, type OnChange } from './lookups.js';
import type { Spec } from './parse.js';
import { containerPath, containersOf } from './views.js';

const USUAL: OnChange = onChange.parse({});

export function onChangeOf(spec: Spec): OnChange {
  return (spec.kind === 'service' ? spec.onChange : undefined) ?? USUAL;
}

/** Returns whether a restarted instance gets its old address, as a stateful one does outside the cluster network. */
export function keepsAddresses(spec: Spec): boolean {
  return spec.kind === 'service' && spec.stateful && spec.network !== 'cluster';
}

/** Returns the problems of a spec's lookups that do not depend on which other services exist. */
export function lookupProblems(spec: Spec): Problem[] {
  if (spec.kind === 'job') return [];
  const reactions = onChangeOf(spec);
  const inVariables = containersOf(spec).flatMap(({ envTemplates = {} }, i) =>
    Object.entries(envTemplates)
      .filter(([, text]) => reactions.lookups === 'signal' && /\{[{%][^}]*\blookups\b/.test(text))
      .map(([name]) => ({
        path: [...containerPath(i), 'envTemplates', name],
        text: 'uses lookups, but a signal cannot change a variable. Put the value in one of `files`, or set onChange.lookups to restart',
      })),
  );
  const ofItself = Object.entries(spec.lookups ?? {}).flatMap(([name, { service, optional }]) => {
    const path = ['lookups', name];
    if (service !== spec.name) return [];
    if (!optional)
      return {
        path,
        text: `names the service itself, so its first instance could never start. Write {service: ${service}, optional: true}`,
      };
    if (reactions.lookups !== 'restart' || keepsAddresses(spec)) return [];
    return {
      path,
      text: 'names the service itself, so each restart would cause another. Set onChange.lookups to signal or ignore',
    };
  });
  return [...inVariables, ...ofItself];
}
