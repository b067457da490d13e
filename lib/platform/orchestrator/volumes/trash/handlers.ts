import type { Access } from '../../../../protocol/auth/index.js';
import type { Handlers } from '../../../../protocol/net/index.js';
import { currentState } from '../../../../consensus/replica/index.js';
import { agentName, type AgentView } from '../../../../consensus/state/index.js';
import type { VolumesMethods, api } from '../../../../protocol/wire/index.js';
import { askReports } from '../../copies/agent-calls.js';
import { setIndexOf } from '../../copies/set-index.js';
import { askEach, callVolumes, type VolumeParts } from '../agent-calls.js';
import { partsInMoves } from '../in-move.js';
import { tenantsIn, volumesOn } from '../inventory.js';
import { entryStatus, entryTarget, findEntry, readTrash, seesEntry } from './entries.js';
import { restoreVolumes } from './restore.js';

type TrashMethods = Pick<VolumesMethods, 'listTrash' | 'restoreVolumes' | 'purgeVolume'>;

export function trashHandlers(parts: VolumeParts): Handlers<TrashMethods> {
  return {
    listTrash: (request, { access }) => listTrash(parts, access, request),
    restoreVolumes: async (request, caller) => ({
      state: '',
      copied_bytes: 0,
      replaces: [],
      restarts: [],
      ...(await restoreVolumes(parts, caller, request)),
    }),
    async purgeVolume(request, { access }) {
      await currentState(parts.replica);
      const entry = await findEntry(parts, access, request);
      if (entry === undefined || entry.isRestored) return { found: false };
      access.check('volume.delete', entryTarget(parts, access, entry));
      await callVolumes(parts, entry.agent, { verb: 'PURGE', trash_entry: entry.id });
      return { found: true };
    },
  };
}

async function listTrash(
  parts: VolumeParts,
  access: Access,
  { agent_id: agentId }: api.ListTrashRequest,
): Promise<api.ListTrashReply> {
  const agents = (await currentState(parts.replica)).agents
    .list()
    .filter((one) => one.status.kind !== 'removed' && ['', one.agentId].includes(agentId));
  const arriving = [...arrivingRoles(parts, agents), ...(await rolesLeavingCopies(parts, agents))].filter(
    (role) =>
      (['role.read', 'volume.import', 'volume.delete'] as const).some((one) => access.allows(one, { role })),
  );
  const answers = await askEach(agents, (agent) => readTrash(parts, agent).catch(() => null));
  const keepMs = agents.length === 0 ? 0 : answers[0]?.keepMs;
  return {
    entries: answers
      .flatMap((answer) => answer?.entries.toReversed() ?? [])
      .filter((one) => seesEntry(access, one))
      .sort((a, b) => b.trashedMs - a.trashedMs)
      .map(entryStatus),
    unanswered: access.allows('agent.read')
      ? agents.filter((_, i) => answers[i] === null).map(agentName)
      : [],
    arriving: arriving.length,
    ...(agentId !== '' && keepMs !== undefined && { keep_ms: keepMs }),
  };
}

/** The role of each volume that was removed, and that its connected agent has yet to put in the trash. */
function arrivingRoles({ view }: VolumeParts, agents: readonly AgentView[]): string[] {
  const [tenants, moves] = [tenantsIn(view.world()), partsInMoves(view.world())];
  return agents
    .filter(({ status }) => status.kind === 'connected')
    .flatMap((agent) => [
      ...agent.volumes.filter(({ destroyed }) => destroyed),
      ...volumesOn(agent).filter(
        ({ reservation }) => tenants.get(reservation)?.slot === null && !moves.has(reservation),
      ),
    ])
    .map(({ role }) => role);
}

/** Returns a copy set's role once for each agent that is still copying files of the set into its trash, as after a failover. */
async function rolesLeavingCopies(parts: VolumeParts, agents: readonly AgentView[]): Promise<string[]> {
  const sets = setIndexOf(parts.view).sets();
  const reportsOn = await askReports(parts, sets);
  return sets.flatMap((set) => {
    const reports = reportsOn(set);
    return agents.filter(({ agentId }) => reports.get(agentId)?.outgoing !== undefined).map(() => set.role);
  });
}
