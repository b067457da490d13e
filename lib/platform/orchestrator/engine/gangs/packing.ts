// Assigns all members of a gang to agents, in time that grows with the agents and not with agents times members.
import { appendAt } from '../../../../base/primitives/index.js';
import {
  Tallies,
  countTest,
  countsTasks,
  fieldOf,
  type HostCapacity,
} from '../../../../client/placement/index.js';
import type { GangWant } from '../core.js';
import { MEMBERS_PER_AGENT, type MemberNeed, type Sites } from './sites.js';

type Agent = HostCapacity['agent'];

export type GangShape = Pick<GangWant, 'request' | 'count' | 'within'>;

/** Space for `slots` members on the agent with the index `at`. An agent may have several openings, which are filled in order. */
export interface Opening {
  readonly at: number;
  readonly slots: number;
  /** Whether to use this opening only when no other is left, whatever the spreads prefer. */
  readonly isLastResort?: boolean;
}

/** The number of a gang's members on each agent, by the agent's index in `Sites`. */
export type Seats = ReadonlyMap<number, number>;

export interface GangPacking<O extends Opening> {
  readonly seats: Seats;
  /** The openings that got a member. */
  readonly used: readonly O[];
}

export interface GangPackings<O extends Opening> {
  /** One packing for each domain, such as a rack, that can take the whole gang. */
  readonly whole: readonly GangPacking<O>[];
  /** The most members that one domain takes. */
  readonly fitting: number;
}

export interface PackRules<O extends Opening> {
  /** Sorts the better opening first. Omit it if only the number of members that fit matters. */
  readonly order?: (a: O, b: O) => number;
  /** The agent of each running task of the same job. Constraints and spreads count these tasks too. */
  readonly running?: readonly Agent[];
}

const GROUP = 'gang';

/** Tries to fit the gang into the openings of each domain of `within`, or of the whole cluster. */
export function packGang<O extends Opening>(
  sites: Sites,
  shape: GangShape,
  openings: readonly O[],
  { order, running = [] }: PackRules<O> = {},
): GangPackings<O> {
  const whole: GangPacking<O>[] = [];
  let fitting = 0;
  for (const domain of domainsOf(sites, shape, openings)) {
    const slots = domain.reduce((sum, one) => sum + one.slots, 0);
    if (slots < shape.count && slots <= fitting) continue;
    const sorted = order !== undefined && slots >= shape.count ? domain.toSorted(order) : domain;
    const { seated, ...packing } = fill(sites, shape, sorted, running);
    fitting = Math.max(fitting, seated);
    if (seated === shape.count) whole.push(packing);
  }
  return { whole, fitting };
}

/** Returns an opening for each agent in `suited` that has space. `amountOf` returns a resource's free amount on each agent. */
export function openingsOn(
  suited: readonly number[],
  need: MemberNeed,
  amountOf: (name: string) => ArrayLike<number>,
): Opening[] {
  const [amounts, columns] = [[...need.values()], [...need.keys()].map(amountOf)];
  const openings: Opening[] = [];
  for (const at of suited) {
    let slots = MEMBERS_PER_AGENT;
    for (let i = 0; i < amounts.length && slots > 0; i++)
      slots = Math.min(slots, Math.floor(columns[i]![at]! / amounts[i]!));
    if (slots > 0) openings.push({ at, slots });
  }
  return openings;
}

/** Packs the gang like `packGang`, but also requires a free port for `MASTER_PORT` on the first agent, which gets rank 0. */
export function packWithMasterPort<O extends Opening>(
  sites: Sites,
  shape: GangShape,
  openings: readonly O[],
  ports: () => ArrayLike<number>,
  rules: PackRules<O> = {},
): GangPackings<O> {
  const packed = packGang(sites, shape, openings, rules);
  if (packed.whole.length === 0) return packed;
  const [free, each] = [ports(), shape.request.ports?.length ?? 0];
  const whole = packed.whole.flatMap(({ seats, used }) => {
    const first = [...seats].find(([at, members]) => free[at]! > members * each);
    return first === undefined ? [] : { seats: new Map([first, ...seats]), used };
  });
  if (whole.length > 0) return { ...packed, whole };
  const sparing = openings
    .filter(({ at }) => free[at]! > each)
    .map((one) => ({
      ...one,
      slots: Math.min(one.slots, Math.floor((free[one.at]! - 1) / each) || one.slots),
    }));
  return packGang(sites, shape, sparing, rules);
}

function domainsOf<O extends Opening>(
  { agents }: Sites,
  { request: { constraints = [] }, within }: GangShape,
  openings: readonly O[],
): Iterable<readonly O[]> {
  const clustered = constraints.filter((one) => one.operator === 'CLUSTER' && countsTasks(one));
  const fields = [...(within === undefined ? [] : [within]), ...clustered.map(({ field }) => field)];
  if (fields.length === 0) return [openings];
  const domains = new Map<string | undefined, O[]>();
  for (const opening of openings) {
    const agent = agents[opening.at]!;
    const key =
      fields.length === 1
        ? fieldOf(agent, fields[0]!)
        : JSON.stringify(fields.map((one) => fieldOf(agent, one)));
    appendAt(domains, key, opening);
  }
  return domains.values();
}

/** Assigns members to the openings in order. With a spread it makes several passes, each allowing more tasks in one domain. */
function fill<O extends Opening>(
  { agents }: Sites,
  { request: { constraints = [], spread = [] }, count }: GangShape,
  openings: readonly O[],
  running: readonly Agent[],
): GangPacking<O> & { readonly seated: number } {
  const tallies = new Tallies([...openings.map(({ at }) => agents[at]!), ...running]);
  for (const i of running.keys()) tallies.add(GROUP, openings.length + i);
  const counting = constraints
    .filter(countsTasks)
    .map((one) => ({ one, tally: tallies.of(GROUP, one.field) }));
  const grouped = constraints.filter(({ operator }) => operator === 'GROUP_BY');
  const spreads = [...spread, ...grouped].map(({ field }) => tallies.of(GROUP, field));
  const testsNow = (): ((i: number) => boolean)[] =>
    counting.map(({ one, tally }) => {
      const allows = countTest(one, tally);
      return (i) => allows(tally.at(i));
    });
  let tests = testsNow();
  const taken = new Int32Array(openings.length);
  const seats = new Map<number, number>();
  let seated = 0;
  /** Fills the openings whose spread domains have at most `neighbours` tasks. Returns the next limit, or Infinity if done. */
  const pass = (neighbours: number, withLastResorts: boolean): number => {
    const before = seated;
    let next = Infinity;
    for (let i = 0; i < openings.length && seated < count; i++) {
      const { at, slots, isLastResort } = openings[i]!;
      if (isLastResort === true && !withLastResorts) continue;
      while (taken[i]! < slots && seated < count) {
        let found = 0;
        for (const tally of spreads) found += tally.at(i);
        if (found > neighbours) next = Math.min(next, found);
        if (found > neighbours || !tests.every((allows) => allows(i))) break;
        taken[i]!++;
        seated++;
        seats.set(at, (seats.get(at) ?? 0) + 1);
        tallies.add(GROUP, i);
        tests = testsNow();
      }
    }
    if (seated === count) return Infinity;
    // Repeat the pass, since GROUP_BY may now allow an opening that it has just refused.
    return grouped.length > 0 && seated > before ? neighbours : next;
  };
  for (const withLastResorts of openings.some((one) => one.isLastResort) ? [false, true] : [true])
    for (let neighbours = 0; neighbours < Infinity;) neighbours = pass(neighbours, withLastResorts);
  return { seats, used: openings.filter((_, i) => taken[i]! > 0), seated };
}
