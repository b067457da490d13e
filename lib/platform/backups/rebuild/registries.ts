// Gives an installed registry a certificate for its new host, and makes the agents trust it there.
import { isIPv6 } from 'node:net';
import type { RegistryStore, SecretStore } from '../../../cluster/master/secrets/index.js';
import { newRegistryCredentials } from '../../../cluster/pki/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { ApiParts } from '../../orchestrator/api/index.js';
import { ServiceRecords, instancesInTraffic, type Slot } from '../../orchestrator/services/index.js';
import { lastMoveOf, liveSpec } from '../../orchestrator/volumes/index.js';
import type { PackagedRegistry } from './records.js';

const PRINCIPAL = 'tepui init --from-backup';

export interface RegistryParts extends ApiParts {
  readonly secrets: SecretStore;
  readonly registries: RegistryStore;
}

/**
 * Gives a registry a certificate for its new host before it starts, and updates its login once its port is known, since
 * a stopped service gives up its ports. Resolves with whether the specs that pull from it may start.
 */
export async function relocateRegistry(parts: RegistryParts, registry: PackagedRegistry): Promise<boolean> {
  const { registries, view } = parts;
  const { manager, service } = registry;
  const trusted = (await registries.list()).filter((one) => one.manager === manager);
  const world = view.world();
  const records = new ServiceRecords(world, service);
  // Nothing is left to do if the operator has uninstalled or upgraded the registry.
  if (liveSpec(world, records.key) === null || trusted.some(({ updated_by }) => updated_by !== PRINCIPAL))
    return true;
  const slot = [...records.slots(), lastMoveOf(world, { name: service, ordinal: 0 })?.target].find(
    (one) => one !== undefined && world.agent(one.agentId) !== null,
  );
  if (slot === undefined) return false;
  const isServing = instancesInTraffic(world, records).length > 0;
  const outcome = await trustRegistryAt(parts, registry, slot, trusted, PRINCIPAL);
  return isServing && outcome === 'same-certificate';
}

/** Makes agents trust a registry at the slot's address instead of its `trusted` ones. A new host gets a new certificate. */
export async function trustRegistryAt(
  { secrets, registries, clock }: RegistryParts,
  registry: Omit<PackagedRegistry, 'service' | 'formerAddresses'>,
  slot: Pick<Slot, 'ip' | 'ports'>,
  trusted: readonly api.RegistryInfo[],
  principal: string,
): Promise<'same-certificate' | 'new-certificate'> {
  const { manager, portName } = registry;
  const host = isIPv6(slot.ip) ? `[${slot.ip}]` : slot.ip.toLowerCase();
  const address = `${host}:${slot.ports[portName] ?? 0}`;
  const onHost = trusted.find((one) => one.address.startsWith(`${host}:`));
  if (onHost === undefined) {
    const { server, login } = await newRegistryCredentials(slot.ip, clock.wallMs());
    for (const file of ['cert', 'key', 'users'] as const)
      await secrets.set(registry.secrets[file], Buffer.from(server[file]), principal);
    await registries.trust({ address, manager, ...login }, principal);
  } else if (onHost.address !== address)
    await registries.trust({ ...(await registries.login(onHost.address)), address }, principal);
  for (const old of trusted.filter((one) => one.address !== address)) await registries.retire(old);
  return onHost === undefined ? 'new-certificate' : 'same-certificate';
}
