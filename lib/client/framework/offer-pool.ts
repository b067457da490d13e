import { TepuiError } from '../../base/primitives/index.js';
import type { Offer, Resource } from './mesos.js';

/**
 * Returns the resources of an offer that any task can use, which excludes volumes, additional disks and revocable
 * resources.
 */
export function ordinaryResources({ resources = [] }: Pick<Offer, 'resources'>): Resource[] {
  return resources.filter(({ disk, revocable }) => disk === undefined && revocable === undefined);
}

function isReserved({ role = '*', reservations = [] }: Resource): boolean {
  return role !== '*' || reservations.length > 0;
}

function milli(resource: Resource): number {
  return Math.round((resource.scalar?.value ?? 0) * 1000);
}

/**
 * Divides the resources of one offer among tasks. A reserved resource keeps its reservation, because a task must name
 * it exactly as the offer does.
 */
export class OfferPool {
  private readonly offer: Offer;
  private readonly pieces: { readonly resource: Resource; leftMilli: number }[];

  constructor(offer: Offer, first: 'reserved' | 'unreserved') {
    const rank = (resource: Resource): number => Number(isReserved(resource) !== (first === 'reserved'));
    this.offer = offer;
    this.pieces = ordinaryResources(offer)
      .sort((a, b) => rank(a) - rank(b))
      .map((resource) => ({ resource, leftMilli: milli(resource) }));
  }

  /**
   * Takes an amount of a scalar resource from the offer. Any shortfall is requested as unreserved, so that the master
   * refuses the launch with an error that gives the amounts.
   */
  scalar(name: string, value: number): Resource[] {
    const reserved: Resource[] = [];
    const wantedMilli = Math.round(value * 1000);
    let missingMilli = wantedMilli;
    let reservedMilli = 0;
    for (const piece of this.pieces) {
      const part = piece.resource.name === name ? Math.min(piece.leftMilli, missingMilli) : 0;
      if (!(part > 0)) continue;
      piece.leftMilli -= part;
      missingMilli -= part;
      if (!isReserved(piece.resource)) continue;
      reserved.push({ ...piece.resource, scalar: { value: part / 1000 } });
      reservedMilli += part;
    }
    if (reservedMilli === 0) return [{ name, type: 'SCALAR', scalar: { value } }];
    const rest = (wantedMilli - reservedMilli) / 1000;
    return rest === 0 ? reserved : [...reserved, { name, type: 'SCALAR', scalar: { value: rest } }];
  }

  ports(ports: readonly number[]): Resource[] {
    const unreserved: Resource = { name: 'ports', type: 'RANGES' };
    const reserved = this.pieces
      .map(({ resource }) => resource)
      .filter((one) => one.name === 'ports' && isReserved(one));
    const sourceOf = (port: number): Resource =>
      reserved.find(({ ranges }) =>
        ranges?.range?.some(({ begin, end }) => Number(begin) <= port && port <= Number(end)),
      ) ?? unreserved;
    return [...reserved, unreserved].flatMap((source) => {
      const range = ports
        .filter((port) => sourceOf(port) === source)
        .map((port) => ({ begin: String(port), end: String(port) }));
      return range.length === 0 ? [] : [{ ...source, ranges: { range } }];
    });
  }

  volume(id: string): Resource {
    const found = offeredVolume(this.offer, id);
    if (found !== null) return found;
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `offer ${this.offer.id.value} has no volume ${JSON.stringify(id)}`,
    );
  }
}

export function offeredVolume({ resources = [] }: Pick<Offer, 'resources'>, id: string): Resource | null {
  return resources.find(({ disk }) => disk?.persistence?.id === id) ?? null;
}
