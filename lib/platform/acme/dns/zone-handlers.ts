// The methods of the gRPC service Acme that add, remove and list DNS zones.
import { isDeepStrictEqual } from 'node:util';
import { ACTION_NAMES, type Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  findZone,
  readTxtRecords,
  readZone,
  readZones,
  secretDeletion,
  txtWrite,
  zoneWrite,
  type Zone,
} from '../../orchestrator/acme/index.js';
import type { Caller } from '../../../protocol/net/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import { currentState, updateRecords } from '../../../consensus/replica/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { orderFault } from '../schedule.js';
import { readRoutedHosts, type AcmeParts } from '../status.js';
import { readProvider, zoneSecret } from './command.js';
import { mergeProvider, mergeZone, parseZoneName } from './zone-settings.js';

const MOST_ZONES = 200;

export async function addDnsZone(
  parts: AcmeParts,
  request: api.AddDnsZoneRequest,
  { access, peer }: Caller,
): Promise<api.DnsZoneChange> {
  const { replica, secrets, clock } = parts;
  checkAdmin(access);
  const name = parseZoneName(request.name);
  const zones = readZones(await currentState(replica));
  const before = zones.find((one) => one.name === name);
  const zone = mergeZone(before, request, clock.wallMs());
  const provider = mergeProvider(before && (await readProvider(secrets, name)), request);
  if (provider.command !== '') checkCommandSource(parts.enforcesAccess, peer);
  if (before === undefined && zones.length >= MOST_ZONES)
    throw new TepuiError('INVALID_ARGUMENT', `a cluster may have ${MOST_ZONES} DNS zones; remove one first`);
  const warnings = await renewalWarnings(parts, zones, [...zones.filter((one) => one !== before), zone]);
  const value = Buffer.from(JSON.stringify(provider));
  const { index } = await secrets.set(zoneSecret(name), value, access.principal.name, (stateMachine) => {
    if (!isDeepStrictEqual(readZone(stateMachine, name), before))
      throw new TepuiError('ACME_FAILED', `another call changed the DNS zone ${name} meanwhile; try again`);
    return [zoneWrite(stateMachine, name, zone)];
  });
  return { index, name, roles: [...zone.roles], warnings };
}

export async function removeDnsZone(
  parts: AcmeParts,
  written: string,
  access: Access,
): Promise<api.DnsZoneChange> {
  checkAdmin(access);
  const name = parseZoneName(written);
  let warnings: string[] = [];
  const index = await updateRecords(parts.replica, async (stateMachine) => {
    const zones = readZones(stateMachine);
    const others = zones.filter((one) => one.name !== name);
    if (others.length === zones.length)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `there is no DNS zone ${name}; \`tepui dns-zones\` lists them`,
      );
    warnings = await renewalWarnings(parts, zones, others);
    const left = readTxtRecords(stateMachine).filter(({ zone }) => zone === name);
    warnings.push(
      ...left.map(
        (one) => `the TXT record ${one.name} may still have the value ${one.value}; remove it by hand`,
      ),
    );
    return [
      zoneWrite(stateMachine, name, null),
      secretDeletion(zoneSecret(name)),
      ...left.map((one) => txtWrite(stateMachine, one, null)),
    ];
  });
  return { index, name, roles: [], warnings };
}

export async function listDnsZones(
  { replica, secrets }: AcmeParts,
  access: Access,
): Promise<api.DnsZoneList> {
  const stateMachine = await currentState(replica);
  const [records, showsProvider] = [readTxtRecords(stateMachine), isAdmin(access)];
  const zones = readZones(stateMachine).map(async (zone): Promise<api.DnsZone> => {
    const provider = showsProvider ? await readProvider(secrets, zone.name) : undefined;
    return {
      name: zone.name,
      roles: [...zone.roles],
      command: provider?.command ?? '',
      rfc2136: provider?.rfc2136 ?? '',
      resolvers: [...zone.resolvers],
      name_servers: [...zone.nameServers],
      command_timeout_ms: zone.commandTimeoutMs,
      propagation_timeout_ms: zone.propagationTimeoutMs,
      txt_records: records.filter((one) => one.zone === zone.name).map(({ name }) => name),
    };
  });
  return { zones: await Promise.all(zones) };
}

/**
 * Throws if a request that sets a zone's shell command comes from another host while access control is off, since any
 * caller then counts as an admin.
 */
export function checkCommandSource(enforcesAccess: boolean, peer: string): void {
  if (!enforcesAccess && !/^\[?(?:(?:::ffff:)?127\.|::1(?:\]|:\d+$|$))/.test(peer))
    throw new TepuiError(
      'PERMISSION_DENIED',
      "this cluster does not enforce access control, so a master accepts a zone with a command only over loopback; run this on a master's host, or use --rfc2136",
    );
}

/**
 * Returns whether the caller is allowed every action. Changing a zone needs that, since the zone's command runs on a master
 * and can read the cluster's keys. A new action would not do, since stored patterns such as `acme.*` would grant it.
 */
function isAdmin(access: Access): boolean {
  return ACTION_NAMES.every((action) => access.allows(action, {}));
}

function checkAdmin(access: Access): void {
  if (!isAdmin(access))
    throw new TepuiError(
      'PERMISSION_DENIED',
      "only an admin, who has every action, may change DNS zones, since a zone's command runs on the masters",
    );
}

async function renewalWarnings(
  parts: AcmeParts,
  before: readonly Zone[],
  after: readonly Zone[],
): Promise<string[]> {
  const warnings = await mapInSlices([...(await readRoutedHosts(parts)).values()], (routed): string[] => {
    if (orderFault(before, routed) !== null) return [];
    const fault = orderFault(after, routed);
    if (fault !== null) return [`a certificate of ${routed.services[0]!.name} will not be renewed: ${fault}`];
    const losesZone =
      findZone(before, routed.host) !== undefined && findZone(after, routed.host) === undefined;
    return losesZone ? [`${routed.host} is now validated over HTTP, so the CA must reach its port 80`] : [];
  });
  return warnings.flat();
}
