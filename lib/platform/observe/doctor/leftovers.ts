import type { Access } from '../../../protocol/auth/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import {
  ServiceRecords,
  holderNames,
  holdingOf,
  manualOption,
  option,
  returnedOrphans,
  type VolumeParts,
} from '../../orchestrator/index.js';
import { volumeId } from '../../../base/resources/index.js';
import { agentName } from '../names.js';
import { remedyFields, type Finding } from './finding.js';

/** Reports the old volumes that a move or a restore has left on connected agents, from which they can be exported. */
export async function leftoverFindings({ view, replica }: VolumeParts, access: Access): Promise<Finding[]> {
  const world = view.world();
  const found = await mapInSlices(holderNames(world), (name) =>
    new ServiceRecords(world, name).releases().flatMap((release) => {
      const { hold, role, agentId } = release;
      if (hold !== 'kept' || world.agent(agentId)?.status !== 'connected') return [];
      if (!access.allows('service.read', { role, name })) return [];
      const agent = { id: agentId, name: agentName(replica.stateMachine, agentId) };
      return holdingOf(world, release).volumes.map((volume): Finding => {
        const id = volumeId(volume)!;
        return {
          code: 'volume-left-over',
          severity: 'warning',
          subject_kind: 'volume',
          subject: name,
          identity: id,
          summary: `Agent ${agent.name} keeps files of ${name} that may be newer than those in use`,
          evidence: [
            `a restore or a move has left them in the volume ${id}, which keeps its disk space until you remove it`,
          ],
          ...remedyFields([
            option({ kind: 'export-leftover', id, agent }, { kind: 'remove-leftover', id, agent }),
          ]),
          command: 'tepui volumes',
        };
      });
    }),
  );
  return found.flat();
}

/** Reports orphaned volumes, except those that an instance waits for, which its service's finding names. */
export async function orphanFindings(parts: VolumeParts, access: Access): Promise<Finding[]> {
  return (await returnedOrphans(parts, access))
    .filter(({ path }) => path === '')
    .map(({ id, agent_name: agent, directory }) => ({
      code: 'volume-left-over',
      severity: 'warning',
      subject_kind: 'volume',
      subject: id,
      summary: `Agent ${agent} has the orphaned volume ${id}, which takes up disk space`,
      evidence: [`its files are in ${directory}`],
      ...remedyFields([
        manualOption(
          'Save the files that you need, and delete the orphan. See docs/operations/volumes.md#adopt-orphaned-volumes.',
        ),
      ]),
      command: 'tepui volumes orphans',
    }));
}
