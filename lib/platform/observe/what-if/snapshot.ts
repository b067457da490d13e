// Copies what a forecast needs out of the state, in slices. Long lists are JSON texts, which pass to a thread quickly.
import type { Access } from '../../../protocol/auth/index.js';
import { ORCHESTRATOR_ID, type AgentId, type FrameworkId } from '../../../base/primitives/index.js';
import { quotas, roleTree, seesTask } from '../../../cluster/master/index.js';
import { parseAddress } from '../../../protocol/net/index.js';
import { eachInSlices, inSlice, mapInSlices } from '../../../base/offload/index.js';
import { agentFacts, runningWorkload, type QuotaSpace } from '../../orchestrator/forecast/index.js';
import { failoverDemand, imageHolders, setIndexOf } from '../../orchestrator/index.js';
import { quantityOf, remaining } from '../../../base/resources/index.js';
import { agentName, isTerminal, type StateMachine } from '../../../consensus/state/index.js';
import { frameworkName } from '../names.js';
import type { ObservedMaster } from '../source.js';
import type { FrameworkTasks } from './effects.js';
import type { PackedSnapshot, SnapshotAgent } from './forecast.js';
import type { HostMaster } from './hosts.js';

export async function takeSnapshot(source: ObservedMaster, access: Access): Promise<PackedSnapshot> {
  const { replica, orchestrator } = source;
  const [volumes, registries] = await Promise.all([source.volumes(access), source.registries()]);
  const agents = await mapInSlices(await inSlice(() => replica.stateMachine.agents.list()), ({ agentId }) => {
    const agent = snapshotAgent(source, agentId);
    return agent === null ? [] : JSON.stringify(agent);
  });
  const workloads = await mapInSlices(await inSlice(() => orchestrator.world().owners()), (owner) => {
    const workload = runningWorkload(orchestrator.world(), owner);
    if (workload === null) return [];
    const { kind, name, request } = workload;
    const holders =
      kind === 'service' ? imageHolders(replica.stateMachine, orchestrator.world(), name) : null;
    return JSON.stringify({
      ...workload,
      imageHolders: [...workload.imageHolders, ...(holders ?? [])],
      hidden: !access.allows(`${kind}.read`, { role: request.role, name }),
    });
  });
  return {
    masters: snapshotMasters(source),
    agents: agents.flat(),
    workloads: workloads.flat(),
    volumes: await mapInSlices(volumes, (volume) => JSON.stringify(volume)),
    failovers: await mapInSlices(setIndexOf(orchestrator).sets(), (set) =>
      JSON.stringify(failoverDemand(orchestrator.world(), set)),
    ),
    nowMs: source.clock.wallMs(),
    registries: registries.flatMap((one) =>
      [one.address, ...one.former_addresses].map((address) => ({ address, manager: one.manager })),
    ),
    quotas: await inSlice(() => quotaSpace(replica.stateMachine)),
  };
}

function snapshotAgent(
  { replica: { stateMachine }, region }: ObservedMaster,
  agentId: AgentId,
): SnapshotAgent | null {
  const facts = agentFacts(stateMachine, agentId);
  if (facts === null) return null;
  const isRemote = region !== null && facts.region !== '' && facts.region !== region;
  return {
    name: agentName(stateMachine.agents.get(agentId)!),
    facts,
    unused: remaining(facts.resources, stateMachine.agents.allocated(agentId)),
    withheld: isRemote ? 'the agent is in another region than the masters' : null,
  };
}

function snapshotMasters({ replica }: ObservedMaster): HostMaster[] {
  const { members, self } = replica.status();
  return members.map(({ id, voter, connected, hello }) => {
    const isSelf = id === replica.memberId;
    const listeners = (isSelf ? self : hello)?.listeners;
    const address = listeners?.grpc ?? listeners?.peer;
    return { id, voter, up: connected || isSelf, address: address ? parseAddress(address).host : '' };
  });
}

function quotaSpace(stateMachine: StateMachine): QuotaSpace[] {
  if (quotas(stateMachine).length === 0) return [];
  return roleTree(stateMachine).flatMap(({ role, quota, consumed }) =>
    [...(quota?.limits ?? [])].map(([name, limit]) => ({
      role,
      name,
      milli: limit - quantityOf(consumed, name),
    })),
  );
}

/** Counts, for each Mesos framework, the live tasks on these agents that the caller may see. */
export async function frameworkTasks(
  stateMachine: StateMachine,
  access: Access,
  agentIds: readonly string[],
): Promise<FrameworkTasks[]> {
  const counts = new Map<FrameworkId, number>();
  const briefs = await mapInSlices(agentIds, (id) => stateMachine.tasks.briefsOfAgent(id as AgentId));
  await eachInSlices(briefs.flat(), ({ frameworkId, taskId, state }) => {
    if (frameworkId === ORCHESTRATOR_ID || isTerminal(state)) return;
    const task = stateMachine.tasks.get(frameworkId, taskId);
    if (task !== null && seesTask(access, stateMachine, task))
      counts.set(frameworkId, (counts.get(frameworkId) ?? 0) + 1);
  });
  return [...counts].map(([id, tasks]) => ({ id, name: frameworkName(stateMachine, id), tasks }));
}
