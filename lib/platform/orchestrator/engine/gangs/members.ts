// Draws the resources and ports of a gang's members from the agents that the queue chose.
import { PortSet } from '../../../../client/placement/index.js';
import { add, subtract, type Resources } from '../../../../base/resources/index.js';
import type { PlacementMatch, PlacementSeat } from '../matches.js';
import { portResources, scalarsOf, resourceTaker } from '../amounts.js';
import type { Pool } from '../capacities.js';
import type { GangDecision } from './queue.js';
import { usableAmount, needOf } from './sites.js';

/** Takes the gang's resources from the chosen agents. Returns null, and takes nothing, if this round's tasks have left too few. */
export function matchGang(
  { owner, role, scope, want, places }: GangDecision,
  poolOf: (agentId: string) => Pool,
  seed: number,
): PlacementMatch | null {
  const { ports: wanted = [] } = want.request;
  const need = needOf(want.request);
  const hosts = [...places!].map(([id, members]) => ({ pool: poolOf(id), members }));
  const isFree = hosts.every(
    ({ pool, members }, i) =>
      [...need].every(([name, each]) => usableAmount(pool.left, scope, name) >= each * members) &&
      (i > 0 || usableAmount(pool.left, scope, 'ports') > wanted.length * members),
  );
  if (!isFree) return null;
  const each = scalarsOf(want.request);
  const seats: PlacementSeat[] = [];
  let masterPort = 0;
  const parts = hosts.map(({ pool, members }) => {
    const free = pool.free(scope);
    const [draw, portSet] = [resourceTaker(free), portsIn(free)];
    let resources: Resources = [];
    for (let i = 0; i < members; i++) {
      const rank = seats.length;
      const taken = portSet.take(rank === 0 ? [...wanted, 0] : wanted, `${owner} ${rank} ${seed}`);
      if (rank === 0) masterPort = taken.at(-1)!;
      const drawn = draw(add(each, portResources(taken)));
      resources = add(resources, drawn);
      seats.push({
        agent: pool.facts,
        role,
        ports: taken.slice(0, wanted.length),
        take: resourceTaker(drawn),
      });
    }
    pool.left = subtract(pool.left, resources);
    return { agentId: pool.facts.id, resources };
  });
  return {
    owner,
    role,
    parts,
    gang: want,
    make(complete) {
      const { writes, operations } = want.grant({ members: seats.map(complete), masterPort });
      let rank = 0;
      return {
        writes,
        operations: hosts.map(({ members }) => operations.slice(rank, (rank += members)).flat()),
      };
    },
  };
}

function portsIn(resources: Resources): PortSet {
  const ports = new PortSet();
  for (const { name, amount } of resources)
    if (name === 'ports' && amount.type === 'RANGES')
      for (const { begin, end } of amount.ranges) ports.addRange(begin, end);
  return ports;
}
