// Warns of pods whose data may be outside their volume. Early agents did not mount a pod's volume if its path had a slash, so the
// data went to the executor's sandbox.
import { PROTOCOL_OF, appendAt } from '../../../base/primitives/index.js';
import type { Problem, Spec } from '../../../workloads/spec/index.js';
import type { World } from '../engine/world.js';
import { ServiceRecords } from '../services/records.js';

const INSTANCES_SHOWN = 5;

/**
 * Warns of instances whose data may be in the executor's sandbox instead of their volume. It checks the versions that they run,
 * since `spec` may be the edit that replaces them.
 */
export function sandboxDataWarnings(world: World, spec: Spec): Problem[] {
  if (spec.kind === 'job' || !spec.stateful) return [];
  const records = new ServiceRecords(world, spec.name);
  const byPath = new Map<string, string[]>();
  for (const { id, host, version, agentProtocol = 0 } of records.instances()) {
    if (agentProtocol >= PROTOCOL_OF.nestedVolumes) continue;
    const running = (records.version(version) ?? records.desired())?.spec;
    if (running === undefined || running.sidecars.length === 0) continue;
    for (const { path } of running.volumes.filter((one) => one.path.includes('/')))
      appendAt(byPath, path, `${id} on ${host}`);
  }
  return [...byPath].map(([path, instances]) => {
    const index = spec.volumes.findIndex((one) => one.path === path);
    const more = instances.length - INSTANCES_SHOWN;
    const shown = instances.slice(0, INSTANCES_SHOWN).join(', ') + (more > 0 ? ` and ${more} more` : '');
    return {
      path: index < 0 ? ['volumes'] : ['volumes', index, 'path'],
      text:
        `an earlier release launched ${shown}, so the data of ${path} may be outside the volume, and a restart or an update would start without it. ` +
        `If the executor's sandbox has shared-${encodeURIComponent(path)}, stop the writes and copy its contents to ${path} in that sandbox. ` +
        `Then run \`tepui services restart ${spec.name}\``,
    };
  });
}
