import { describeCopy } from '../../base/index.js';
import type { CopiedVolume } from '../../orchestrator/index.js';
import type { api } from '../../wire/index.js';
import { argument } from '../words.js';
import type { Finding } from './finding.js';

/** At most one for the volumes that are copied together. */
export function copyFindings(volumes: readonly CopiedVolume[]): Finding[] {
  const firstOfEach = new Map(volumes.toReversed().map((one) => [one.set_id || one.name, one]));
  return [...firstOfEach.values()].reverse().flatMap((volume) => {
    const { name, copies, problem } = volume;
    const verdict = diagnose(volume);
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
      command: `tepui volumes show ${argument(name)}`,
    };
  });
}

function diagnose(volume: CopiedVolume): Pick<Finding, 'code' | 'severity' | 'summary' | 'remedy'> | null {
  const { name, wanted, copies, problem, automatic } = volume;
  if (automatic?.declined)
    return {
      code: 'failover-declined',
      severity: 'critical',
      summary: `The agent of the volume ${name} is silent, and there is no automatic failover: ${automatic.declined}`,
      remedy: `Start the agent again. Or make sure that its host is off, and accept the loss with \`tepui volumes failover ${argument(name)} --host-is-off\`.`,
    };
  if (automatic === undefined && volume.isPrimaryLost && volume.failover_agent_id !== '')
    return {
      code: 'failover-needed',
      severity: 'critical',
      summary: `The agent of the volume ${name} is lost, and a copy can take over`,
      remedy: `Start the agent again. Or make sure that its host is off, and run \`tepui volumes failover ${argument(name)} --host-is-off\`.`,
    };
  const sound = copies.filter(
    ({ state, fault }) => state === 'current' || (state === 'filling' && fault === ''),
  );
  if (problem === '' && (volume.set_id === '' || sound.length >= wanted - 1)) return null;
  if (copies.some(({ state }) => state === 'lagging'))
    return {
      code: 'copy-lagging',
      severity: 'warning',
      summary: `A copy of the volume ${name} lags, so a failover would lose more writes`,
      remedy:
        "Check the free disk of both agents, and that the volume's agent reaches `listen.copies` of the other.",
    };
  return {
    code: 'copy-missing',
    severity: 'warning',
    summary: `The volume ${name} does not have ${wanted} working copies`,
    remedy: 'Remove the cause, add an agent, or lower `copies`.',
  };
}

export function keptWritesFindings(entries: readonly api.TrashEntry[]): Finding[] {
  return entries.map(({ id, name, agent_name: agent }) => ({
    code: 'failover-kept-writes',
    severity: 'warning',
    subject_kind: 'volume',
    subject: name,
    identity: id,
    summary: `Agent ${agent} keeps writes to ${name} that a failover may have lost`,
    evidence: [`its trash has the volume's last files there as the entry ${id}, which does not expire`],
    remedy: `Save them with \`tepui volumes export ${id} --from-trash -f FILE\`, and then run \`tepui volumes purge ${id}\`.`,
    command: 'tepui volumes trash',
  }));
}
