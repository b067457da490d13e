import type { Access } from '../../protocol/auth/index.js';
import { askSilentAgents } from '../../cluster/master/index.js';
import { mapInSlices } from '../../base/offload/index.js';
import { agentFacts } from '../orchestrator/forecast/index.js';
import { agentName } from '../../consensus/state/index.js';
import type { SurveyedMaster } from './doctor/survey.js';
import { observedServices } from './services.js';
import { volumeParts, type ObservedMaster } from './source.js';
import type { ClusterCondition } from '../reboots/index.js';

/**
 * Reads the state of masters, agents, services and volumes, on which a reboot depends. Needs a leader. The agents are read
 * first, so that a host's new boot is never paired with the instances of its previous boot.
 */
export async function readClusterCondition(
  source: ObservedMaster,
  masters: readonly SurveyedMaster[],
  access: Access,
): Promise<ClusterCondition> {
  const { replica, clock } = source;
  const silent = await askSilentAgents(replica);
  const agents = await mapInSlices(replica.stateMachine.agents.list(), (agent) => {
    const facts = agentFacts(replica.stateMachine, agent.agentId);
    if (facts === null) return [];
    const { id, status, fault, shutdown } = facts;
    const isHeard = status === 'connected' && !silent.has(id);
    return {
      id,
      name: agentName(agent),
      bootId: agent.bootId,
      isHeard,
      isShuttingDown: Boolean(shutdown),
      fault,
    };
  });
  const [services, volumes] = await Promise.all([
    observedServices(volumeParts(source), access),
    source.volumes(access),
  ]);
  const synced = masters.flatMap(({ id, report }) => (report?.synced ? [id, ...report.synced] : []));
  return {
    masters: masters.map(({ id, voter, report }) => ({
      id,
      voter,
      isServing: report !== null && synced.includes(id),
      bootId: report?.bootId,
    })),
    agents: agents.flat(),
    services: services
      .filter(({ spec }) => !spec.shared)
      .map(({ spec, status }) => ({
        ...status,
        stopGraceMs: spec.stopGrace * 1000,
        stateful: spec.stateful,
        hasVolumes: spec.volumes.length + spec.sharedVolumes.length > 0,
      })),
    volumes: volumes.filter(({ released }) => !released),
    nowMs: clock.wallMs(),
  };
}
