// Gives each service in the cluster network its virtual number: the offset of its virtual address in the virtual range.
import { TepuiError, numberToIpv4, parseSubnet } from '../../../base/primitives/index.js';
import { networkSettings } from '../../network/index.js';
import { groupOf, inGroup, serviceLabels } from '../../../workloads/spec/index.js';
import type { StateMachine, RecordWrite } from '../../../consensus/state/index.js';
import { CLUSTER_NETWORK, type api } from '../../../protocol/wire/index.js';
import type { Write } from '../engine/core.js';
import type { World } from '../engine/world.js';
import type { DesiredService } from '../services/records.js';

/** The record with the virtual number that was given out last. Two calls that give out numbers conflict on it. */
const LAST = { namespace: 'network', key: 'virtual/last' } as const;
/** The size of the default virtual range, used for a service that is stored before the network is on. */
const DEFAULT_SIZE = 2 ** 16;

/**
 * Returns `writes` with a virtual number in each main record that lacks one, and the write
 * of `LAST` that must be committed with them.
 */
export function withVirtualNumbers(
  stateMachine: StateMachine,
  world: World,
  writes: readonly Write[],
): { writes: readonly Write[]; cursor: RecordWrite[] } {
  if (!writes.some((write) => clusterServiceIn(write) !== null)) return { writes, cursor: [] };
  const range = networkSettings(stateMachine)?.virtual_range;
  const highest = (range === undefined ? DEFAULT_SIZE : parseSubnet(range).size) - 2;
  const stored = stateMachine.store.get(LAST.namespace, LAST.key);
  const last = stored === null ? 0 : Number(Buffer.from(stored.value).toString());
  const numbered = assignNumbers(world, writes, last, highest);
  if (numbered.last === null) return { writes, cursor: [] };
  const value = Buffer.from(String(numbered.last));
  return { writes: numbered.writes, cursor: [{ ...LAST, expectedVersion: stored?.version ?? 0, value }] };
}

/**
 * Gives a virtual number to each service and subset in `writes` that lacks one, and returns the last number given. Numbers rotate
 * from 1 to `highest`, so that a client with a removed service's address does not reach the next service.
 */
export function assignNumbers(
  world: Pick<World, 'owners' | 'record'>,
  writes: readonly Write[],
  after: number,
  highest: number,
): { writes: Write[]; last: number | null } {
  let taken: Set<number | undefined> | undefined;
  let last: number | null = null;
  const isUsable = (number: number | undefined): boolean => number !== undefined && number <= highest;
  const takeNumber = (service: string): number => {
    taken ??= new Set(world.owners().flatMap((one) => numbersOf(world.record<DesiredService>(one)?.value)));
    const number = nextFree(taken, last ?? after, highest);
    if (number === null)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `service ${service}: network: all ${highest} virtual addresses are in use; delete a service that has one`,
      );
    taken.add((last = number));
    return number;
  };
  const numbered = writes.map((write) => {
    const desired = clusterServiceIn(write);
    if (desired === null) return write;
    const { name, subsets = [] } = desired.spec;
    const numbers = new Map(desired.subsetNumbers);
    const lacking = subsets.filter((one) => !isUsable(numbers.get(one.name)));
    if (isUsable(desired.virtualNumber) && lacking.length === 0) return write;
    const virtualNumber = isUsable(desired.virtualNumber) ? desired.virtualNumber : takeNumber(name);
    for (const one of lacking) numbers.set(one.name, takeNumber(name));
    const value = { ...desired, virtualNumber, ...(numbers.size > 0 && { subsetNumbers: [...numbers] }) };
    return { key: write.key, value };
  });
  return { writes: numbered, last };
}

/** Returns a service's names and virtual addresses, or null unless the service is in the cluster network and that is on. */
export function serviceNetwork(
  stateMachine: StateMachine,
  { spec, virtualNumber, subsetNumbers = [] }: DesiredService,
): api.ServiceNetwork | null {
  const range = networkSettings(stateMachine)?.virtual_range;
  if (spec.network !== CLUSTER_NETWORK || range === undefined || virtualNumber === undefined) return null;
  const aliases = (spec.aliases ?? []).map((alias) => inGroup(alias, groupOf(spec.name)));
  return {
    names: [...new Set([serviceLabels(spec.name), ...aliases])],
    virtual_address: numberToIpv4(parseSubnet(range).first + virtualNumber),
    subsets: subsetNumbers
      .filter(([name]) => spec.subsets?.some((one) => one.name === name))
      .map(([name, number]) => ({
        name: inGroup(name, groupOf(spec.name)),
        virtual_address: numberToIpv4(parseSubnet(range).first + number),
      })),
  };
}

function numbersOf(desired: DesiredService | undefined): (number | undefined)[] {
  return [desired?.virtualNumber, ...(desired?.subsetNumbers ?? []).map(([, number]) => number)];
}

function nextFree(taken: ReadonlySet<number | undefined>, after: number, highest: number): number | null {
  for (let step = 0; step < highest; step++) {
    const number = ((after + step) % highest) + 1;
    if (!taken.has(number)) return number;
  }
  return null;
}

function clusterServiceIn({ key, value }: Write): DesiredService | null {
  if (value === null || !key.startsWith('service/') || key.includes('#')) return null;
  const desired = value as DesiredService;
  return desired.spec.network === CLUSTER_NETWORK && desired.deleted !== true ? desired : null;
}
