// The state of volumes' copies, as the doctor and the metrics read it.
import type { Access } from '../../../protocol/auth/index.js';
import type { AgentId } from '../../../base/primitives/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { splitOwner } from '../engine/records.js';
import { isHeard, isLost } from '../engine/world.js';
import { OrchestratorView } from '../host/view.js';
import { copiesIn } from '../launch/index.js';
import { askEach, type VolumeParts } from '../volumes/agent-calls.js';
import type { FailoverRecord } from '../volumes/core/copies/records.js';
import { liveSpec } from '../volumes/core/users.js';
import { seesVolume } from '../volumes/named-handlers.js';
import { volumesUnder } from '../compat/stored-volumes.js';
import { entryStatus, readTrash, seesEntry } from '../volumes/trash/entries.js';
import { unlessLate } from './agent-calls.js';
import { setIndexOf } from './set-index.js';
import { readCopies, volumeNamesIn } from './view.js';

export interface CopiedVolume extends api.VolumeCopies {
  readonly name: string;
  readonly isPrimaryLost: boolean;
}

/** Returns the volumes that the caller may see, that exist on an agent, and that have copies or ask for them. */
export async function copiedVolumes(parts: VolumeParts, access: Access): Promise<CopiedVolume[]> {
  const world = parts.view.world();
  const asking = await mapInSlices(world.owners(), (owner) =>
    copiesIn(liveSpec(world, owner)) > 1 ? splitOwner(owner).name : [],
  );
  const members = setIndexOf(parts.view)
    .sets()
    .flatMap((set) => set.members.map(({ name }) => name));
  const volumes = [...new Set([...asking.flat(), ...members])]
    .sort()
    .flatMap((name) => volumesUnder(world, name))
    .filter((one) => one.place !== null && seesVolume(access, one));
  const copiesOf = await readCopies(parts, volumes);
  const found = await mapInSlices(volumes, (volume) => {
    const { copies } = copiesOf(volume);
    return copies === undefined
      ? []
      : { ...copies, name: volume.name, isPrimaryLost: isLost(world.agent(volume.place!.agentId)) };
  });
  return found.flat();
}

/** Returns the trash entries that hold a failed primary's files, which may have writes that its copy lacked. */
export async function keptWrites(parts: VolumeParts, access: Access): Promise<api.TrashEntry[]> {
  const { replica, view } = parts;
  const agents = [
    ...new Set(
      setIndexOf(view)
        .sets()
        .flatMap(({ failedPrimaries = [] }) => failedPrimaries),
    ),
  ]
    .filter((id) => isHeard(view.world().agent(id)))
    .map((id) => replica.stateMachine.agents.get(id as AgentId)!);
  return (await askEach(agents, (agent) => unlessLate(parts, readTrash(parts, agent))))
    .flatMap((trash) => trash?.entries ?? [])
    .filter((entry) => entry.cause === 'failover' && !entry.isRestored && seesEntry(access, entry))
    .map(entryStatus);
}

/** Returns the last failover of each copy set that has had one, with the set's role and the names of its volumes. */
export function lastFailovers(
  view: OrchestratorView,
): (FailoverRecord & { role: string; volumes: string[] })[] {
  const [world, sets] = [view.world(), setIndexOf(view).sets()];
  return sets.flatMap((set) => {
    const { lastFailover: last, role } = set;
    if (last === undefined) return [];
    return { ...last, role, volumes: volumeNamesIn(world, set) };
  });
}
