// Says whether a task could run on any agent if that agent were empty.
import { quantityOf, volumeId } from '../../../base/resources/index.js';
import { agentFacts } from '../../../client/index.js';
import { describeConstraint, fieldOf, valueTest } from '../../../client/placement/index.js';
import type { HostedAgent } from '../../../cluster/master/hosted/index.js';
import type { TaskRecord } from '../records.js';
import { placementRequestOf } from '../spec.js';

/** Returns a function that says why the task would not fit on an agent even if it were empty, or null. */
function misfitTest(record: TaskRecord): (agent: HostedAgent) => string | null {
  const { spec } = record;
  const tests = placementRequestOf(spec).constraints!.map((constraint) => ({
    constraint,
    holds: valueTest(constraint),
  }));
  return (agent) => {
    const { resources } = agent;
    const facts = tests.length === 0 ? null : agentFacts(agent.describe());
    const broken = tests.find(({ constraint, holds }) => !holds(fieldOf(facts!, constraint.field)));
    if (broken !== undefined) return `meets the constraint ${describeConstraint(broken.constraint)}`;
    const volume = spec.volumes.find((id) => !resources.some((one) => volumeId(one) === id));
    if (volume !== undefined) return `has the volume ${volume}`;
    const ranges = resources.flatMap(({ name, amount }) =>
      name === 'ports' && amount.type === 'RANGES' ? amount.ranges : [],
    );
    const port = spec.ports.find(
      (one) => !ranges.some(({ begin, end }) => one === 0 || (begin <= one && one <= end)),
    );
    if (port !== undefined) return port === 0 ? 'has ports' : `has port ${port}`;
    const needs = scalarNeeds(record);
    if (needs.every(([name, wanted]) => quantityOf(resources, name) >= Math.round(wanted * 1000)))
      return null;
    return `has ${needs.map(([name, wanted]) => `${wanted} ${name}`).join(' and ')}`;
  };
}

function scalarNeeds({ spec: { cpus, mem_mb: mem, scalars } }: TaskRecord): [string, number][] {
  return Object.entries({ cpus, mem, ...scalars }).filter(([, wanted]) => wanted > 0);
}

/** Returns whether an agent on which the task has not failed could take it. */
export function hasUntriedAgent(agents: Iterable<HostedAgent>, record: TaskRecord): boolean {
  const misfit = misfitTest(record);
  for (const agent of agents)
    if (!record.failed_on.includes(agent.agentId) && misfit(agent) === null) return true;
  return false;
}

/** Returns why no agent could take the task even if it were empty, or null if one could. */
export function describeMisfit(agents: Iterable<HostedAgent>, record: TaskRecord): string | null {
  const misfit = misfitTest(record);
  const needs = scalarNeeds(record).map(([name, wanted]) => ({ name, wanted, largest: 0 }));
  const reasons = new Set<string>();
  for (const agent of agents) {
    const reason = misfit(agent);
    if (reason === null) return null;
    reasons.add(reason);
    for (const need of needs)
      need.largest = Math.max(need.largest, quantityOf(agent.resources, need.name) / 1000);
  }
  if (reasons.size === 0) return 'the cluster has no active agent for this scheduler';
  const short = needs.find(({ wanted, largest }) => largest < wanted);
  if (short === undefined) return `it fits on no agent: none ${[...reasons].join(' and ')}`;
  return `it fits on no agent: it needs ${short.wanted} ${short.name}, and the largest agent has ${short.largest} that no other role has reserved`;
}
