// Keeps the current access rules of routes in a rollback, so that it does not expose what has been protected since.
import { expandRoutes, type ServiceSpec } from '../../../workloads/spec/index.js';

type Port = ServiceSpec['ports'][number];

function guardsIn({ ports }: ServiceSpec): string[] {
  return ports
    .flatMap(({ lb }) => expandRoutes(lb))
    .filter(({ allow, basicAuth, rateLimit }) => allow ?? basicAuth ?? rateLimit)
    .map((one) => JSON.stringify([one.port, one.hosts, one.path, one.allow, one.basicAuth, one.rateLimit]));
}

/** Returns the earlier spec, with the current routes if those have an `allow`, `basicAuth` or `rateLimit` that its own routes lack. */
export function withGuardedRoutes(earlier: ServiceSpec, current: ServiceSpec): ServiceSpec {
  const had = new Set(guardsIn(earlier));
  if (guardsIn(current).every((one) => had.has(one))) return earlier;
  const successors = pairPorts(earlier.ports, current.ports);
  const ports = earlier.ports.map((port): Port => {
    const { lb: own, ...bare } = port;
    const lb = successors.get(port)?.lb;
    if (lb === undefined) return bare;
    // Take `http2` and `clientAddress` from the earlier spec, since they depend on what its instances speak.
    const { http2: _, clientAddress: __, ...route } = lb;
    const { http2, clientAddress } = own?.mode === lb.mode ? own : { http2: lb.http2, clientAddress: false };
    return { ...bare, lb: { ...route, ...(http2 && { http2 }), ...(clientAddress && { clientAddress }) } };
  });
  return { ...earlier, ports };
}

/** Maps each earlier port to the current routed port that took its place. */
function pairPorts(earlier: readonly Port[], current: readonly Port[]): Map<Port, Port> {
  const left = new Set(current.filter(({ lb }) => lb !== undefined));
  const hasOneEach = left.size === 1 && earlier.filter(({ lb }) => lb !== undefined).length === 1;
  const likenesses: ((old: Port, next: Port) => boolean)[] = [
    (old, next) => old.name === next.name,
    (old, next) => old.containerPort !== undefined && old.containerPort === next.containerPort,
    (old) => hasOneEach && old.lb !== undefined,
  ];
  const pairs = new Map<Port, Port>();
  for (const isAlike of likenesses)
    for (const next of left) {
      const old = earlier.find((one) => one.protocol === 'tcp' && !pairs.has(one) && isAlike(one, next));
      if (old === undefined) continue;
      pairs.set(old, next);
      left.delete(next);
    }
  return pairs;
}
