// Finds the volumes of image registries that need an early backup. A rebuild needs the images that the saved specs name, so
// it would be too late to wait for the daily backup.
import { containersOf, type Spec } from '../../workloads/spec/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { Desired, World } from '../orchestrator/engine/index.js';
import { isWanted, volumeOwner, type BackupItem } from '../orchestrator/volumes/index.js';

type Registry = Pick<api.RegistryInfo, 'address' | 'manager'>;

/** Returns the installed image registry that keeps its images in this volume, if any. */
export function registryOf(
  world: World,
  { volume }: BackupItem,
  registries: readonly Registry[],
): Registry | undefined {
  const desired = volume && world.record<Desired<Spec>>(volumeOwner(volume.holder.name))?.value;
  return registries.find(({ manager }) => manager !== '' && manager === desired?.manager);
}

/**
 * Returns whether the subject is a registry's volume that may lack a deployed image in its last backup. That is so if,
 * since that backup, the state was saved and a spec that uses the registry was changed.
 */
export function lacksDeployedImages(
  world: World,
  subject: BackupItem,
  registries: readonly Registry[],
  { stateSavedMs, nowMs }: { readonly stateSavedMs: number; readonly nowMs: number },
): boolean {
  const { volume, history } = subject;
  if (
    volume === undefined ||
    !isWanted(subject) ||
    history?.last === undefined ||
    history.failure !== undefined
  )
    return false;
  const { startedMs } = history.last;
  // Ignore times in the future, which would cause one backup after another.
  const isLater = (timeMs: number): boolean => timeMs > startedMs && timeMs <= nowMs;
  const desiredOf = (owner: string): Desired<Spec> | undefined => world.record<Desired<Spec>>(owner)?.value;
  const registry = registryOf(world, subject, registries);
  if (registry === undefined || !isLater(stateSavedMs)) return false;
  return world
    .owners()
    .flatMap((owner) => desiredOf(owner) ?? [])
    .some(
      ({ updatedMs, spec }) =>
        isLater(updatedMs) &&
        containersOf(spec).some(({ image }) => image?.startsWith(`${registry.address}/`)),
    );
}
