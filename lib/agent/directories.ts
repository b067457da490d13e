// The sandboxes, volumes and disks that an agent finds when it starts.
import type { Checkpoint } from './checkpoint/checkpoint.js';
import type { AccessOptions } from './isolation/access.js';
import { SANDBOX_SETTINGS } from './logs/settings.js';
import { executorSandboxOf, listSandboxes, sandboxOf, type AgentFolder } from './names.js';
import type { AgentOptions } from './options.js';
import { Sandboxes } from './processes/sandboxes.js';
import type { VolumeStore } from './volumes/store.js';

export function loadSandboxes(options: AgentOptions, folder: AgentFolder, { model }: Checkpoint): Sandboxes {
  const sandboxes = new Sandboxes(folder, { ...SANDBOX_SETTINGS, ...options.sandboxes }, options);
  sandboxes.load([
    ...[...model.tasks.values()].map(({ task }) => sandboxOf(folder, task)),
    ...[...model.executors.values()].map(({ executor }) => executorSandboxOf(folder, executor)),
  ]);
  return sandboxes;
}

export function privateDirectories(
  options: AgentOptions,
  folder: AgentFolder,
  volumes: VolumeStore,
): Pick<AccessOptions, 'settings' | 'existing'> {
  const settings = { ...SANDBOX_SETTINGS, ...options.sandboxes };
  return {
    settings,
    existing: () => [
      folder.meta,
      ...(settings.private ? listSandboxes(folder) : []),
      ...volumes.privateDirectories(disksOf(options)),
    ],
  };
}

export function disksOf({ resources }: AgentOptions): string[] {
  return resources.flatMap(({ traits }) => traits?.disk?.source?.root ?? []);
}
