import { describeCopy } from '../../../workloads/display/index.js';
import {
  manualOption,
  option,
  type CopiedVolume,
  type Remedy,
  type VolumeFacts,
} from '../../orchestrator/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { lastShellArgument } from '../words.js';
import { remedyFields, type Finding } from './finding.js';
import { recoveryOptions, agentRepairOptions, cancelBlockingRestore } from './recovery.js';

/** Finds replicated volumes that lack working copies or need a failover. Volumes that are copied together share one finding. */
export function copyFindings(volumes: readonly CopiedVolume[], facts: readonly VolumeFacts[]): Finding[] {
  const factsByName = new Map(facts.flatMap((one) => one.volumes.map((name) => [name, one])));
  const firstOfEach = new Map(volumes.toReversed().map((one) => [one.set_id || one.name, one]));
  return [...firstOfEach.values()].reverse().flatMap((volume) => {
    const { name, copies, problem } = volume;
    const own = factsByName.get(name);
    const verdict = own === undefined || isVolumeHealthy(volume) ? null : diagnose(volume, own);
    if (verdict === null) return [];
    const states = copies.map(
      (one) =>
        `copy on ${describeCopy(one.agent_name, one.state, one.age_ms)}${one.fault && `: ${one.fault}`}`,
    );
    return {
      ...verdict,
      subject_kind: 'volume',
      subject: name,
      evidence: [problem, ...states].filter(Boolean),
      command: `tepui volumes show ${lastShellArgument(name)}`,
    };
  });
}

export function isVolumeHealthy(volume: CopiedVolume): boolean {
  return !volume.isPrimaryLost && !volume.automatic?.declined && hasItsCopies(volume);
}

function hasItsCopies({ wanted, copies, problem, set_id: setId }: CopiedVolume): boolean {
  const working = copies.filter(
    ({ state, fault }) => state === 'current' || (state === 'filling' && fault === ''),
  );
  return problem === '' && (setId === '' || working.length >= wanted - 1);
}

type Diagnosis = Pick<Finding, 'code' | 'severity' | 'summary' | 'remedy' | 'options'>;

function diagnose(volume: CopiedVolume, facts: VolumeFacts): Diagnosis | null {
  const { name, wanted, copies, automatic, isPrimaryLost } = volume;
  const { set, operation, isMissing } = facts;
  const recovery = recoveryOptions(facts);
  const critical = (code: Finding['code'], summary: string): Diagnosis => ({
    code,
    severity: 'critical',
    summary,
    ...remedyFields(recovery),
  });
  if (cancelBlockingRestore(facts).length > 0)
    return critical(
      'failover-needed',
      `The restore of ${name} has found no agent, and keeps a newer copy from taking over`,
    );
  if (automatic?.declined && recovery.length > 0)
    return critical(
      'failover-declined',
      `The agent of the volume ${name} is silent, and there is no automatic failover: ${operation === 'restore' ? 'a restore is under way' : automatic.declined}`,
    );
  if ((isPrimaryLost || isMissing) && recovery.length > 0) {
    const cause = `The agent of the volume ${name} ${isPrimaryLost ? 'is lost' : 'lacks its data'}`;
    if (set?.failoverTo && !(set.failsOverByItself && isPrimaryLost))
      return critical('failover-needed', `${cause}, and a copy can take over`);
    if (volume.failover_agent_id === '' && operation !== 'restore')
      return critical('volume-unavailable', `${cause}, and no copy can take over`);
  }
  if (hasItsCopies(volume)) return null;
  const isLagging = copies.some(({ state }) => state === 'lagging');
  return {
    code: isLagging ? 'copy-lagging' : 'copy-missing',
    severity: 'warning',
    summary: isLagging
      ? `A copy of the volume ${name} lags, so a failover would lose more writes`
      : `The volume ${name} does not have ${wanted} working copies`,
    ...remedyFields(recovery.length > 0 ? recovery : copyOptions(facts, volume, isLagging)),
  };
}

function copyOptions({ set }: VolumeFacts, { wanted, problem }: CopiedVolume, isLagging: boolean): Remedy {
  const agents = (set?.copies ?? []).flatMap(({ agent }) => (agent.state === 'removed' ? [] : agent));
  const isShort = set !== null && agents.filter(({ state }) => state === 'working').length < wanted - 1;
  return [
    ...agents.flatMap(agentRepairOptions),
    ...(problem.includes('quota')
      ? [
          manualOption(
            'If `tepui quota` shows that the role lacks disk, raise its limit with `tepui quota set`.',
          ),
        ]
      : []),
    ...(isShort ? [option({ kind: 'add-agent' })] : []),
    manualOption(
      isLagging
        ? "Check the free disk of both agents, and that the volume's agent reaches `listen.copies` of the other."
        : 'Remove the cause, or lower `copies`.',
    ),
  ];
}

export function keptWritesFindings(entries: readonly api.TrashEntry[]): Finding[] {
  return entries.map(({ id, name, agent_id: agentId, agent_name: agent }) => ({
    code: 'failover-kept-writes',
    severity: 'warning',
    subject_kind: 'volume',
    subject: name,
    identity: id,
    summary: `Agent ${agent} keeps writes to ${name} that a failover may have lost`,
    evidence: [`its trash has the volume's last files there as the entry ${id}, which does not expire`],
    ...remedyFields([
      option(
        ...(['export-trash', 'purge-trash'] as const).map((kind) => ({
          kind,
          entryId: id,
          agent: { id: agentId, name: agent },
        })),
      ),
    ]),
    command: 'tepui volumes trash',
  }));
}
