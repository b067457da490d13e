// Which instances to keep when there are too many, so that those that stay are still spread.
import { fieldOf } from '../../../client/placement/index.js';
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import { placerFacts } from '../engine/placement.js';
import type { World } from '../engine/world.js';
import type { ServiceMember } from './pass.js';

/** Sorts instances by falling `worth`. Ties are ordered so that every prefix of the list is spread as evenly as possible. */
export function inKeepingOrder(
  world: World,
  spec: ServiceSpec,
  members: readonly ServiceMember[],
  worth: (member: ServiceMember) => number,
): ServiceMember[] {
  const fields = [
    ...spec.constraints.flatMap(({ field, operator }) =>
      ['UNIQUE', 'MAX_PER', 'GROUP_BY'].includes(operator) ? field : [],
    ),
    ...spec.spread,
  ];
  const valueIn = (field: string) => (member: ServiceMember) => {
    const agent = world.agent(member.instance.agentId);
    return agent === null ? undefined : fieldOf(placerFacts(agent), field);
  };
  const byAgent = spec.packing === 'binpack' ? [] : [({ instance }: ServiceMember) => instance.agentId];
  let ranked = members.map((member) => ({ member, worth: worth(member), turn: 0 }));
  ranked = ranked.toSorted((a, b) => b.worth - a.worth);
  // Sort by the most important field last, since each stable sort overrides the earlier ones.
  for (const groupOf of [...fields.map(valueIn), ...byAgent].toReversed()) {
    const sizes = new Map<string | undefined, number>();
    for (const one of ranked) {
      const group = groupOf(one.member);
      one.turn = sizes.get(group) ?? 0;
      sizes.set(group, one.turn + 1);
    }
    ranked = ranked.toSorted((a, b) => b.worth - a.worth || a.turn - b.turn);
  }
  return ranked.map(({ member }) => member);
}
