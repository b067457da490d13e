import type { World } from '../orchestrator/engine/index.js';
import { liveSpec, volumeOwner } from '../orchestrator/volumes/index.js';

/**
 * Returns whether a name that a user gave refers to this volume. It may be the name of the volume, or of the volume's
 * instance, service or group.
 */
export function coversVolume(given: string, volumeName: string): boolean {
  const name = plainName(given);
  return volumeName === name || volumeName.startsWith(`${name}/`) || volumeName.startsWith(`${name}:`);
}

export function plainName(text: string): string {
  return text.replaceAll(/^\/|\/$/g, '');
}

/**
 * Returns a test for the volumes that a user's name refers to. A service's name also covers the shared volumes that it
 * writes.
 */
export function nameMatcher(world: World, given: string): (volumeName: string) => boolean {
  const spec = given.includes('#') ? null : liveSpec(world, volumeOwner(plainName(given)));
  const written = spec?.sharedVolumes.filter(({ readOnly }) => !readOnly) ?? [];
  return (name) => coversVolume(given, name) || written.some(({ from }) => from === name);
}
