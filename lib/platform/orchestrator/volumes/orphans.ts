// Volumes that an agent has on disk and the masters do not know, and the instances that they belong to.
import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError, type AgentId } from '../../../base/primitives/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import { quantityOf, volumeId } from '../../../base/resources/index.js';
import { agentName, type AgentView, type StateMachine } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { unlessLate } from '../copies/agent-calls.js';
import type { MovedVolume } from './core/move-records.js';
import { flatName, type ServiceRecords, type Slot } from '../services/records.js';
import { reservationLabel, volumePath } from './core/reservations.js';
import { askEach, callVolumes, type VolumeParts } from './agent-calls.js';
import { allServiceRecords } from './inventory.js';

interface Found {
  readonly agent: AgentView;
  readonly orphan: api.VolumeAnswerOrphan;
}

interface Survey {
  readonly found: readonly Found[];
  readonly unanswered: string[];
}

async function survey(parts: VolumeParts, agentId: string): Promise<Survey> {
  const all = (await currentState(parts.replica)).agents.list();
  const agents = all.filter((one) => one.status.kind !== 'removed' && ['', one.agentId].includes(agentId));
  const removed = all.filter(({ status }) => status.kind === 'removed');
  const formerIds = ({ hostname }: AgentView): string[] =>
    removed.filter((one) => one.hostname === hostname).map((one) => one.agentId);
  const unanswered: string[] = [];
  const found = await askEach(agents, (agent) =>
    callVolumes(parts, agent, { verb: 'LIST_ORPHANS', former_agent_ids: formerIds(agent) }).then(
      ({ orphans }) => orphans.map((orphan) => ({ agent, orphan })),
      () => (unanswered.push(agentName(agent)), []),
    ),
  );
  // Leave out the volumes that the masters knew before or after asking, since one may have been deleted or created meanwhile.
  const after = (await currentState(parts.replica)).agents;
  const isKnown = ({ agent, orphan }: Found): boolean =>
    [agent, after.get(agent.agentId)].some((one) =>
      one?.volumes.some(({ instance }) => instance === orphan.instance),
    );
  return { found: found.flat().filter((one) => !isKnown(one)), unanswered };
}

/** Returns the prefix of the ids of an instance's volumes: its service's name and its ordinal. */
function namePrefix(service: string, { ordinal }: Slot): string {
  return `${flatName(service)}-${ordinal}`;
}

function idPrefix(id: string): string | undefined {
  return /^(.+)\.[0-9a-f]+-\w+$/.exec(id)?.[1];
}

/** Returns the volumes of the slot's reservation on its agent. That works for a removed agent too, whose record keeps its resources. */
function formerVolumes(
  stateMachine: StateMachine,
  slot: Slot,
): (MovedVolume & { readonly orphan: string })[] {
  return (stateMachine.agents.get(slot.agentId as AgentId)?.resources ?? []).flatMap((one) => {
    const orphan = volumeId(one);
    if (orphan === null || reservationLabel(one) !== slot.reservation) return [];
    return { path: volumePath(one)!, size: quantityOf([one], 'disk') / 1000, orphan };
  });
}

export async function listOrphans(
  parts: VolumeParts,
  access: Access,
  request: api.ListOrphansRequest,
): Promise<api.ListOrphansReply> {
  const { found, unanswered } = await survey(parts, request.agent_id);
  const { stateMachine } = parts.replica;
  const owners = new Map(
    allServiceRecords(parts.view.world()).flatMap((records) =>
      records
        .slots()
        .flatMap((slot) =>
          formerVolumes(stateMachine, slot).map(
            ({ orphan, path }) => [orphan, { name: records.name, slot, path }] as const,
          ),
        ),
    ),
  );
  const namesakes = new Map(
    allServiceRecords(parts.view.world()).flatMap((records) =>
      records.slots().map((slot) => [namePrefix(records.name, slot), { name: records.name, slot, path: '' }]),
    ),
  );
  const orphans = found.flatMap(({ agent, orphan }) => {
    const owner = owners.get(orphan.id);
    const { name = '', slot, path = '' } = owner ?? namesakes.get(idPrefix(orphan.id) ?? '') ?? {};
    const isOwn = owner !== undefined && access.allows('service.read', { role: owner.slot.role, name });
    if (!isOwn && !access.allowsAll('role.read')) return [];
    const where = { agent_id: agent.agentId, agent_name: agentName(agent) };
    const { id, former_agent_id, directory } = orphan;
    return {
      id,
      former_agent_id,
      directory,
      ...where,
      service: name,
      path,
      ...(slot && { ordinal: slot.ordinal }),
    };
  });
  return { orphans, unanswered: access.allows('agent.read') ? unanswered : [] };
}

/** Returns the orphaned volumes on hosts whose earlier agent was removed. It asks only the agents on those hosts. */
export async function returnedOrphans(
  parts: VolumeParts,
  access: Access,
): Promise<api.ListOrphansReply['orphans']> {
  const agents = parts.replica.stateMachine.agents.list();
  const removed = agents.filter(
    (one) => one.status.kind === 'removed' && one.resources.some((held) => volumeId(held) !== null),
  );
  const hosts = new Set(removed.map(({ hostname }) => hostname));
  const returned = agents.filter(
    ({ status, hostname }) => status.kind === 'connected' && hosts.has(hostname),
  );
  const replies = await askEach(returned, ({ agentId }) =>
    unlessLate(parts, listOrphans(parts, access, { agent_id: agentId })),
  );
  return replies.flatMap((reply) => reply?.orphans ?? []);
}

/** Finds the agent that has the slot's volumes as orphans. Throws UNKNOWN_VOLUME unless one agent has all that the instance had. */
export async function findOrphans(
  parts: VolumeParts,
  access: Access,
  { records, slot }: { readonly records: ServiceRecords; readonly slot: Slot },
  agentId: string,
): Promise<{ readonly to: string; readonly volumes: readonly MovedVolume[]; readonly areOwn: boolean }> {
  const { found, unanswered } = await survey(parts, agentId);
  const { stateMachine } = parts.replica;
  const former = formerVolumes(stateMachine, slot);
  const isRemoved = parts.view.world().agent(slot.agentId) === null;
  const own = found.filter(({ orphan }) => isRemoved && former.some((one) => one.orphan === orphan.id));
  const candidates =
    own.length > 0
      ? own
      : found.filter(({ orphan }) => idPrefix(orphan.id) === namePrefix(records.name, slot));
  const [agent, ...others] = new Set(candidates.map((one) => one.agent));
  if (agent === undefined) {
    const silent = unanswered.length === 0 ? '' : ` (not asked: ${unanswered.slice(0, 10).join(', ')})`;
    const where = isRemoved ? `the agent on ${slot.host}` : 'the agent that had them';
    throw new TepuiError(
      'UNKNOWN_VOLUME',
      `no agent has orphaned volumes of instance ${slot.ordinal}${silent}; start ${where} with its data directory`,
    );
  }
  if (own.length === 0 && !access.allowsAll('volume.export'))
    throw new TepuiError(
      'PERMISSION_DENIED',
      'the orphans may be those of an earlier service in another role, so adopting them needs volume.export for all roles',
    );
  if (others.length > 0)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `the agents ${[agent, ...others].map(agentName).join(', ')} each have a copy; name one with --on`,
    );
  const volumes =
    own.length > 0
      ? former.map((one): MovedVolume => {
          const directory = own.find(({ orphan }) => orphan.id === one.orphan)?.orphan.directory;
          return directory === undefined ? { ...one, orphan: undefined } : { ...one, directory };
        })
      : matchPaths(stateMachine, former, candidates);
  const lost = slot.volumes?.find(
    (path) => volumes.find((one) => one.path === path)?.directory === undefined,
  );
  if (lost !== undefined)
    throw new TepuiError(
      'UNKNOWN_VOLUME',
      `agent ${agentName(agent)} lacks the volume ${lost} of instance ${slot.ordinal}`,
    );
  return { to: agent.agentId, volumes, areOwn: own.length > 0 };
}

/** Matches each orphan to a volume's path. A directory's name lacks the path, which only the record of a removed agent may have. */
function matchPaths(
  stateMachine: StateMachine,
  volumes: readonly MovedVolume[],
  found: readonly Found[],
): MovedVolume[] {
  const directories = new Map<string, string>();
  for (const { agent, orphan } of found) {
    const recorded = stateMachine.agents
      .get(orphan.former_agent_id as AgentId)
      ?.resources.find((one) => volumeId(one) === orphan.id);
    const path = recorded ? volumePath(recorded) : volumes.length === 1 ? volumes[0]!.path : undefined;
    if (path === undefined || !volumes.some((one) => one.path === path))
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `cannot tell which of the instance's volumes ${orphan.directory} on agent ${agentName(agent)} is; run \`tar -cf\` on it and use \`tepui volumes import --path\``,
      );
    if (directories.has(path))
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `${directories.get(path)} and ${orphan.directory} on agent ${agentName(agent)} may each be the volume ${path}; move the wrong one out of the data directory`,
      );
    directories.set(path, orphan.directory);
  }
  return volumes.map(({ path, size }) => ({ path, size, directory: directories.get(path) }));
}
