// Describes what a host's loss would do to the masters, volumes, registries and frameworks.
import { formatAge, formatSize, shellLine } from '../../../base/primitives/index.js';
import { describeCopy, formatNames } from '../../../workloads/display/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { lastShellArgument, counted } from '../words.js';
import type { WhatIfHost, HostMaster } from './hosts.js';

export interface Effect extends api.HostLossEffect {
  readonly code:
    | 'quorum'
    | 'single-instance'
    | 'all-instances'
    | 'not-replaced'
    | 'no-fit'
    | 'image'
    | 'registry'
    | 'volume'
    | 'job'
    | 'framework'
    | 'unreachable';
  readonly severity: 'critical' | 'warning';
}

export interface FrameworkTasks {
  readonly id: string;
  readonly name: string;
  readonly tasks: number;
}

const MOST_OF_A_CODE = 50;

/** Adds effects to a host's loss, with the critical ones first, and keeps at most `MOST_OF_A_CODE` of each code. */
export function withEffects(loss: api.HostLoss, more: readonly Effect[]): api.HostLoss {
  const all = [...loss.effects, ...more].sort(
    (a, b) => Number(b.severity === 'critical') - Number(a.severity === 'critical'),
  );
  const counts = new Map<string, number>();
  const effects: api.HostLossEffect[] = [];
  for (const effect of all) {
    const before = counts.get(effect.code) ?? 0;
    counts.set(effect.code, before + 1);
    if (before < MOST_OF_A_CODE) effects.push(effect);
  }
  return { ...loss, effects, omitted: loss.omitted + all.length - effects.length };
}

export function quorumEffects(masters: readonly HostMaster[], host: WhatIfHost): Effect[] {
  const voters = masters.filter(({ voter }) => voter);
  const elsewhere = voters.filter((one) => !host.masters.includes(one));
  const left = elsewhere.filter(({ up }) => up).length;
  const majority = Math.floor(voters.length / 2) + 1;
  if (left >= majority || elsewhere.length === voters.length) return [];
  const down = elsewhere.filter(({ up }) => !up).map(({ id }) => id);
  const cause =
    elsewhere.length === 0
      ? "No voting master would be left, and the cluster's state would depend on a backup"
      : `The masters would lose their quorum, with ${left} of ${voters.length} voters left`;
  return [
    {
      code: 'quorum',
      severity: 'critical',
      subject_kind: 'cluster',
      subject: '',
      summary: `${cause}. Tasks on other hosts would run on, but nothing would be replaced or changed until the quorum is back.`,
      remedy:
        elsewhere.length >= majority
          ? `Start the masters that are down (${formatNames(down)}), or replace them with \`tepui members replace\`.`
          : 'Run three or five masters, each on a host of its own. `tepui join-tokens create host`, or without `tepui init`, `tepui members add` prints the command for a new one.',
    },
  ];
}

export function survivingCopies(
  { copies }: api.VolumeStatus,
  lostAgentIds: ReadonlySet<string>,
): api.VolumeCopy[] {
  return (copies?.copies ?? []).filter(
    ({ agent_id: id, state }) => !lostAgentIds.has(id) && (state === 'current' || state === 'lagging'),
  );
}

export function failsOverByItself({ copies }: api.VolumeStatus, lostAgentIds: ReadonlySet<string>): boolean {
  return copies?.automatic?.ready_agent_ids.some((id) => !lostAgentIds.has(id)) === true;
}

/** Returns why a volume with a complete copy could not fail over, or null if it could. */
export function failoverObstacle({ copies }: api.VolumeStatus, hasQuorum: boolean): string | null {
  if (!hasQuorum) return 'the masters would have no quorum';
  if (copies?.failover_agent_id !== '') return null;
  return copies.copies.find(({ fault }) => fault !== '')?.fault ?? 'no copy is usable';
}

/** Describes the loss of a volume that has a complete copy on another host. Returns null if it has no such copy. */
export function copiedVolumeEffect(
  volume: api.VolumeStatus,
  lostAgentIds: ReadonlySet<string>,
  hasQuorum: boolean,
): Effect | null {
  const { name = volume.id } = volume;
  const copies = survivingCopies(volume, lostAgentIds);
  if (copies.length === 0) return null;
  const obstacle = failoverObstacle(volume, hasQuorum);
  const sealed = copies.find((one) => one.age_ms === 0 && one.agent_id === volume.copies?.failover_agent_id);
  return {
    code: 'volume',
    severity: obstacle === null && copies.some(({ state }) => state === 'current') ? 'warning' : 'critical',
    subject_kind: 'volume',
    subject: name,
    summary: sealed
      ? `Volume ${name} would lose no write, since its host has shut down and sealed the copy on ${sealed.agent_name}.`
      : `Volume ${name} would lose the writes since its copy on ${copies.map((one) => describeCopy(one.agent_name, one.state, one.age_ms)).join(' or ')}.`,
    remedy:
      obstacle !== null
        ? `It could not fail over, because ${obstacle}. Correct that now.`
        : failsOverByItself(volume, lostAgentIds)
          ? 'It fails over automatically.'
          : `After a loss, \`tepui volumes failover ${lastShellArgument(name)} --host-is-off\` switches to the copy.`,
  };
}

export function volumeEffect(
  { id, name, role, size_mb: sizeMb, agent_name: agent, backup }: api.VolumeStatus,
  nowMs: number,
): Effect {
  const title = name ?? `${id} of role ${role}`;
  const effect = {
    code: 'volume',
    severity: 'critical',
    subject_kind: 'volume',
    subject: name ?? id,
  } as const;
  const summary = `Volume ${title} (${formatSize(sizeMb * 2 ** 20)}) is only on this host, and would be lost with its disk.`;
  if (backup !== undefined && backup.last_consistent_at_ms > 0)
    return {
      ...effect,
      summary: `${summary} Its last backup is ${formatAge(nowMs - backup.last_consistent_at_ms)} old.`,
      remedy: `After a loss, \`tepui backups restore ${lastShellArgument(title)}\` puts that backup on another host.`,
    };
  if (backup?.state === 'off')
    return {
      ...effect,
      severity: 'warning',
      summary,
      remedy:
        'It has `backup: false`. Remove that, unless the application has replicas of the data or can do without it.',
    };
  const command =
    name === undefined
      ? `volumes export ${shellLine([agent, id])} -f FILE`
      : `backups ${backup === undefined ? 'configure' : `run ${lastShellArgument(name)}`}`;
  return {
    ...effect,
    summary,
    remedy: `It has no backup. Unless the application has replicas of the data, make one: \`tepui ${command}\`.`,
  };
}

export function unreachableEffect(agentId: string, name: string): Effect {
  return {
    code: 'unreachable',
    severity: 'warning',
    subject_kind: 'agent',
    subject: agentId,
    summary: `Agent ${name} is unreachable already, so its services and jobs are not listed here.`,
    remedy: 'Run `tepui doctor` to see what is down now.',
  };
}

export function registryEffect(address: string, users: readonly string[]): Effect {
  return {
    code: 'registry',
    severity: 'warning',
    subject_kind: 'registry',
    subject: address,
    summary: `The registry ${address} would be down, so ${formatNames(users)} could start only on agents that have the image already.`,
    remedy: 'Keep the images in a registry that does not depend on this host.',
  };
}

export function frameworkEffect({ id, name, tasks }: FrameworkTasks): Effect {
  return {
    code: 'framework',
    severity: 'warning',
    subject_kind: 'framework',
    subject: id,
    summary: `Framework ${name} would lose ${counted(tasks, 'task')}.`,
    remedy:
      'Check that the framework launches lost tasks again, and that other agents have the resources for them.',
  };
}
