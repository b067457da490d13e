// Lists the ways to make a volume's data available to its services again. It suggests no command that the masters would
// refuse.
import {
  manualOption,
  option,
  optionGiven,
  type VolumeAgentState,
  type Precondition,
  type Remedy,
  type RemedyOption,
  type VolumeFacts,
} from '../../orchestrator/index.js';

/** A copy or a backup from which a volume can be recovered. */
interface Source {
  readonly ageMs: number;
  readonly options: Remedy;
}

const REPLICA_READY: Precondition = {
  kind: 'cause-removed',
  advice: 'Check that another instance is ready, from which this one can copy the database without a loss.',
};

export function isAway(agent: VolumeAgentState | null): boolean {
  return agent === null || ['silent', 'lost', 'removed'].includes(agent.state);
}

/** Returns the steps that let the agent take tasks again. Empty if the agent is working or unknown. */
export function agentRepairOptions(agent: VolumeAgentState | null): Remedy {
  if (agent === null || agent.state === 'working') return [];
  if (isAway(agent)) return [option({ kind: 'start-agent', agent })];
  if (agent.state === 'stopping')
    return [option({ kind: 'wait', until: `the host of agent ${agent.name} is back from its shutdown` })];
  return [option({ kind: agent.state === 'faulty' ? 'repair-agent' : 'reactivate-agent', agent })];
}

/** Returns the ways to recover a volume, best first. The list is empty if the volume is ready on a working agent. */
export function recoveryOptions(facts: VolumeFacts): Remedy {
  const { name: volume, agent, operation, orphanedOn, set } = facts;
  if (operation === 'restore') return [...cancelBlockingRestore(facts), waitFor('the restore')];
  if (!isAway(agent) && !facts.isMissing) return optionsInPlace(facts);
  if (orphanedOn !== null && operation === null)
    return [option({ kind: 'adopt-volume', volume, agent: orphanedOn })];
  const revival = agentRepairOptions(agent);
  const copies = copySources(facts);
  if (isAway(agent) && set?.failsOverByItself && set.failoverTo !== null) {
    if (set.isRenewedByCopies !== true) return [...revival, waitFor('the automatic failover')];
    const advice = `Restore its connection to the masters. Its host still reaches the copies, so no automatic failover begins.`;
    return [...revival, manualOption(advice), ...newestFirst(copies)];
  }
  // Suggest no restore while another operation runs, or while the agent may only be restarting. The masters would refuse
  // it.
  if (operation !== null)
    return [...revival, ...newestFirst(copies), waitFor(`the ${operation}`), ...removal(agent)];
  if (agent?.state === 'silent') return [...revival, ...newestFirst(copies)];
  const isSealed = set?.copies.some(({ ageMs }) => ageMs === 0) === true;
  const hasData =
    facts.backup !== null || isSealed || copies.some(({ ageMs }) => ageMs > 0) || Boolean(set?.failoverTo);
  const empty: RemedyOption = {
    given: [{ kind: 'data-given-up', volume }, ...hostOff(agent)],
    steps: [{ kind: 'replace-volume', volume }],
  };
  const sources = newestFirst([...copies, ...backupSources(facts)]);
  if (facts.hasReplica === true)
    return [...revival, { ...empty, given: [REPLICA_READY, ...hostOff(agent)] }, ...sources];
  return [...revival, ...sources, ...(hasData ? [] : [empty])];
}

/**
 * Advises cancelling a restore if the volume's agent is down and a copy is newer than the backup, since the restore blocks
 * a failover to that copy. Empty otherwise.
 */
export function cancelBlockingRestore({ name: volume, agent, set, backup }: VolumeFacts): Remedy {
  const isNewer = (set?.blockedCopyAgeMs ?? Infinity) < (backup?.ageMs ?? Infinity);
  return isAway(agent) && isNewer ? [option({ kind: 'cancel-restore', volume })] : [];
}

/** Returns the recovery options of a volume whose agent answers and has the data. */
function optionsInPlace(facts: VolumeFacts): Remedy {
  const { agent, set } = facts;
  if (set === null || set.isConfirmed) return agentRepairOptions(agent);
  const awaited = set.copies.find((one) => one.agent.state === 'silent' || one.agent.state === 'lost')?.agent;
  return awaited === undefined
    ? newestFirst(copySources(facts))
    : [...agentRepairOptions(awaited), ...removal(awaited)];
}

function waitFor(what: string): RemedyOption {
  return option({ kind: 'wait', until: `${what} has ended` });
}

function removal(agent: VolumeAgentState | null): Remedy {
  return agent?.state === 'lost'
    ? [optionGiven({ kind: 'host-gone', agent }, { kind: 'remove-agent', agent })]
    : [];
}

/** Returns the precondition that an absent agent's host is off, since its tasks may still run. Empty for a present agent. */
function hostOff(agent: VolumeAgentState | null): Precondition[] {
  return agent !== null && isAway(agent) ? [{ kind: 'host-off', agent }] : [];
}

function newestFirst(sources: readonly Source[]): Remedy {
  return sources.toSorted((a, b) => a.ageMs - b.ageMs).flatMap(({ options }) => options);
}

/**
 * Lists the copies from which a volume can be recovered. A copy that cannot take over yet is listed with the step that
 * enables it, unless a copy that can take over is at least as new.
 */
function copySources({ name: volume, agent: primary, set, operation }: VolumeFacts): Source[] {
  if (set === null) return [];
  const chosen = set.copies.find(({ agent }) => agent.id === set.failoverTo);
  return set.copies.flatMap(({ agent, ageMs }): Source | [] => {
    if (agent === chosen?.agent)
      return {
        ageMs: ageMs!,
        options: [{ given: hostOff(primary), steps: [{ kind: 'fail-over', volume }] }],
      };
    if (agent.state === 'removed') return [];
    if (isAway(agent)) return chosen === undefined ? { ageMs: 0, options: agentRepairOptions(agent) } : [];
    if (ageMs === null || ageMs >= (chosen?.ageMs ?? Infinity)) return [];
    if (agent.state !== 'working') return { ageMs, options: agentRepairOptions(agent) };
    if (operation === 'failover' || chosen !== undefined) return [];
    const advice = `Remove what keeps the users off agent ${agent.name}, which has a copy; \`tepui volumes show\` names it.`;
    return { ageMs, options: [manualOption(advice)] };
  });
}

/** Lists the backup as a source. If its restore would leave some volumes empty, the backup ranks after every copy. */
function backupSources({ agent, backup, set }: VolumeFacts): Source[] {
  if (backup === null) return [];
  const { volume, ageMs, isPartial } = backup;
  const steps = [{ kind: 'restore-backup', volume, allowEmpty: isPartial, ageMs }] as const;
  const newer = set?.copies.find((one) => (one.ageMs ?? Infinity) < ageMs);
  const loss: Precondition[] = newer ? [{ kind: 'newer-copy-given-up', on: newer.agent }] : [];
  return [{ ageMs: isPartial ? Infinity : ageMs, options: [{ given: [...loss, ...hostOff(agent)], steps }] }];
}
