// Finds the agent's sandboxes, volumes and disks, and says which accounts of the host may enter their directories.
import path from 'node:path';
import { isPathWithin } from '../../base/primitives/index.js';
import { COPIES } from '../data/copies/store/layout.js';
import { withoutGate } from '../data/volumes/gates.js';
import { VOLUME_SETTINGS } from '../data/volumes/settings.js';
import type { ParentDirectoryOptions } from '../tasks/isolation/parent-directories.js';
import type { Container } from '../tasks/isolation/types.js';
import type { AgentCheckpoint } from '../tasks/checkpoint/checkpoint.js';
import type { AccessOptions } from '../tasks/isolation/access.js';
import {
  describeExecutor,
  describeProcess,
  describeTask,
  type SandboxDescription,
} from '../tasks/logs/describe.js';
import type { SandboxRecords } from '../tasks/logs/records.js';
import { SANDBOX_SETTINGS } from '../tasks/logs/settings.js';
import { executorSandboxOf, listSandboxes, sandboxOf, type AgentDirectory } from '../common/names.js';
import type { AgentOptions } from '../options.js';
import { Sandboxes } from '../tasks/processes/sandboxes.js';
import type { VolumeStore } from '../data/volumes/store.js';

export function loadSandboxes(
  options: AgentOptions,
  directory: AgentDirectory,
  { model }: AgentCheckpoint,
  records: SandboxRecords,
): Sandboxes {
  const inUse = new Map<string, () => SandboxDescription>();
  for (const { task } of model.tasks.values())
    inUse.set(sandboxOf(directory, task), () => describeTask(task));
  for (const { executor } of model.executors.values())
    inUse.set(executorSandboxOf(directory, executor), () => describeExecutor(executor));
  records.load(inUse);
  const owners = { records, describe: describeProcess.bind(null, model) };
  const sandboxes = new Sandboxes(
    directory,
    { ...SANDBOX_SETTINGS, ...options.sandboxes },
    { ...options, owners },
  );
  sandboxes.load(inUse.keys());
  return sandboxes;
}

export function privateDirectories(
  options: AgentOptions,
  directory: AgentDirectory,
  volumes: VolumeStore,
): Pick<AccessOptions, 'settings' | 'existing'> {
  const settings = { ...SANDBOX_SETTINGS, ...options.sandboxes };
  return {
    settings,
    existing: () => [
      directory.meta,
      ...(settings.private ? listSandboxes(directory) : []),
      ...volumes.privateDirectories(disksOf(options)),
    ],
  };
}

export function parentDirectories(
  options: AgentOptions,
  { root, tasks }: AgentDirectory,
  volumes: VolumeStore,
  sharedWith: (container: Container) => readonly string[],
): Pick<ParentDirectoryOptions, 'ofSandboxes' | 'ofVolumes' | 'usedBy' | 'accountsFor'> {
  const sandboxes = { ...SANDBOX_SETTINGS, ...options.sandboxes };
  const { private: hasPrivateVolumes } = { ...VOLUME_SETTINGS, ...options.volumes };
  const switchUsers = options.isolation?.switchUsers ?? [];
  const copies = path.join(root, COPIES);
  const parentOf = (used: string): string =>
    [tasks, copies].find((one) => isPathWithin(one, used)) ?? path.dirname(withoutGate(used));
  return {
    ofSandboxes: tasks,
    ofVolumes: () => [copies, ...volumes.allParents(disksOf(options))],
    usedBy: (container) => [tasks, ...sharedWith(container).map(parentOf)],
    accountsFor: (parent) => {
      if (parent !== tasks) return hasPrivateVolumes ? switchUsers : ['*'];
      return sandboxes.private ? [...switchUsers, ...sandboxes.readers] : ['*'];
    },
  };
}

export function disksOf({ resources }: AgentOptions): string[] {
  return resources.flatMap(({ traits }) => traits?.disk?.source?.root ?? []);
}
