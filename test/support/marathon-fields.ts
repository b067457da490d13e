import { isRecord } from '../../lib/base/documents/index.js';

type Json = Record<string, unknown>;

const WORDS = new Set('type kind mode protocol scheme ipProtocol killSelection taskLostBehavior'.split(' '));

function isEmpty(value: unknown): boolean {
  return (
    value === null || value === undefined || (typeof value === 'object' && Object.keys(value).length === 0)
  );
}

/**
 * Returns the paths of the fields of `sent` that are missing or different in `read`. The case of enum values is
 * ignored.
 */
export function lostFields(sent: unknown, read: unknown, path: readonly string[] = []): string[] {
  if (sent === read || sent === null || sent === undefined || (isEmpty(sent) && isEmpty(read))) return [];
  const key = path.at(-1) ?? '';
  if (typeof sent === 'object' && typeof read === 'object' && read !== null) {
    if (Array.isArray(sent) && sent.length !== (read as unknown[]).length) return [path.join('.')];
    return Object.entries(sent).flatMap(([step, one]) =>
      lostFields(one, (read as Json)[step], [...path, step]),
    );
  }
  const isSameWord =
    WORDS.has(key) && typeof sent === 'string' && sent.toLowerCase() === String(read).toLowerCase();
  const isAssigned =
    sent === 0 && (key === 'servicePort' || (key === 'port' && path[0] === 'portDefinitions'));
  return isSameWord || (isAssigned && typeof read === 'number') ? [] : [path.join('.')];
}

/**
 * Moves an app's fields to the places where Marathon returns them. It follows AppNormalization.scala, and shares no
 * code with Tepui's translation.
 */
export function inMarathonsPlaces(app: Json): Json {
  const { uris, ports, ipAddress, ...rest } = app as Json & {
    uris?: string[];
    ports?: number[];
    ipAddress?: Json;
  };
  const container = isRecord(app['container']) ? app['container'] : undefined;
  const { network, portMappings: older, ...docker } = (container?.['docker'] ?? {}) as Json;
  const modes: Json = { HOST: 'host', BRIDGE: 'container/bridge', USER: 'container' };
  const mode = typeof network === 'string' ? modes[network.toUpperCase()] : ipAddress ? 'container' : 'host';
  const networks = (
    isEmpty(app['networks']) ? [{ mode, name: ipAddress?.['networkName'] }] : app['networks']
  ) as Json[];
  const isHost = networks[0]!['mode'] === 'host';
  const discovered = (ipAddress?.['discovery'] as { ports?: Json[] } | undefined)?.ports?.map(
    ({ number, ...port }) => ({ ...port, containerPort: number }),
  );
  const mappings = [container?.['portMappings'], older, discovered].find((one) => !isEmpty(one));
  return {
    ...rest,
    fetch: uris?.length ? uris.map((uri) => ({ uri })) : app['fetch'],
    networks,
    container: container && { ...container, docker, portMappings: isHost ? undefined : mappings },
    portDefinitions: isHost ? (app['portDefinitions'] ?? ports?.map((port) => ({ port }))) : undefined,
    requirePorts: isHost && app['requirePorts'] === true,
  };
}
