// Writes notes for the operator about what a rebuild cannot fix by itself.
import { containersOf, type Spec } from '../../../workloads/spec/index.js';
import type { Desired, World } from '../../orchestrator/engine/index.js';
import { runsOf } from '../../orchestrator/jobs/index.js';
import { declarationOf, nameSome } from '../../orchestrator/volumes/index.js';
import { wholeNamePattern, withMasters } from './addresses.js';
import type { RebuildStart } from './begin.js';

/**
 * Returns notes for the operator on specs that name old hosts or pin constraints to a value, and on jobs that were running.
 * `world` must still have the old agents.
 */
export function specNotes(
  world: World,
  { masters, registries }: RebuildStart,
  masterHosts: readonly string[],
): string[] {
  const agents = world.agents();
  // Search only for addresses and dotted names. A short host name, such as `db`, is too often something else.
  const addresses = [
    ...new Set([...masterHosts, ...agents.flatMap(({ ip, hostname }) => [ip, hostname])]),
  ].filter((one) => /[.:]/.test(one) && !/^(127\.|::1$)/.test(one));
  const redirected = registries.flatMap(({ formerAddresses }) => formerAddresses);
  return world
    .owners()
    .sort()
    .flatMap((owner) => {
      const desired = world.record<Desired<Spec>>(owner)?.value;
      if (desired === undefined || desired.deleted === true) return [];
      const { spec, manager } = desired;
      const isVolume = spec.kind === 'service' && declarationOf(world, spec.name) !== null;
      const text = searchableText(withMasters(spec, masters.get(owner) ?? {}, {}), redirected);
      return [
        ...constraintNotes(spec),
        ...addressNotes(
          addresses.filter((one) => text.includes(one) && wholeNamePattern(one).test(text)),
          manager,
        ),
        ...(spec.kind === 'job' && runsOf(world, spec.name).some(({ outcome }) => outcome === null)
          ? [
              `was running at the backup, and that run is stopped. Repeat it with \`tepui jobs run ${spec.name}\`.`,
            ]
          : []),
      ].map((note) => `The ${isVolume ? 'volume' : spec.kind} ${spec.name} ${note}`);
    });
}

function constraintNotes({ constraints }: Spec): string[] {
  return constraints
    .filter(({ operator, value }) => ['IS', 'LIKE', 'CLUSTER'].includes(operator) && value !== undefined)
    .map(({ field, operator, value }) => {
      const how = /^@?(host)?name$/.test(field) ? 'such a name' : 'such an attribute';
      return `has the constraint "${field} ${operator} ${value}". Join an agent with ${how}, or change the constraint.`;
    });
}

function addressNotes(found: readonly string[], manager: string): string[] {
  if (found.length === 0) return [];
  const installation = /^package:(.+)/.exec(manager)?.[1];
  const remedy = installation === undefined ? 'Change its spec' : `Run \`tepui upgrade ${installation}\``;
  return [`names an old host (${nameSome(found)}). ${remedy}, unless a new host has that address.`];
}

/** Returns a spec's strings as one text. It omits constraints, annotations, and images from the `redirected` registries. */
function searchableText(spec: Spec, redirected: readonly string[]): string {
  const images = containersOf(spec).flatMap(({ image }) => image ?? []);
  const handled = images.filter((image) => redirected.includes(image.split('/')[0]!));
  const texts: string[] = [];
  const collect = (value: unknown): void => {
    if (typeof value === 'string' && !handled.includes(value)) texts.push(value);
    else if (typeof value === 'object' && value !== null) Object.values(value).forEach(collect);
  };
  collect({ ...spec, constraints: [], annotations: {} });
  return texts.join('\n');
}
