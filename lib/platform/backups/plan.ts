// Chooses which of the due backups and maintenance runs begin now.
import { isMaintenance, type BackupItem } from '../orchestrator/volumes/index.js';

/**
 * The length of a turn: the longest time for which running volume backups may delay the backup of the cluster's state, or
 * that of a role with none running.
 */
export const TURN_MS = 20_000;

/**
 * The limits on concurrent volume backups. `ofTeam` counts one top-level role's runs, and `all` counts every run. So does
 * `usual`, except that for a role with no running backup it ignores runs older than `TURN_MS`.
 */
const MOST_AT_ONCE = {
  usual: { inCluster: 8, onAgent: 2 },
  ofTeam: { inCluster: 12, onAgent: 3 },
  all: { inCluster: 32, onAgent: 8 },
} as const;

/** What one run works on: the state, a repository, or volumes of one agent and role that are saved at the same moment. */
export type BackupBatch = readonly [BackupItem, ...BackupItem[]];

export interface BackupTurns {
  /** The `BackupItem.key` of the first item of each batch that has run for longer than `TURN_MS`. */
  readonly slow: ReadonlySet<string>;
  /** Whether the backup of the cluster's state has been due for longer than `TURN_MS`. */
  readonly isStateLate: boolean;
  /** Everything that is backed up or maintained. The items' records say when each top-level role last had a run. */
  readonly subjects: readonly BackupItem[];
}

/**
 * Returns the runs to begin now. `due` has the most urgent first. `companions` returns the names of a volume and of all
 * volumes that are mounted together with it.
 */
export function chooseBatches(
  due: readonly BackupItem[],
  running: readonly BackupBatch[],
  companions: (subject: BackupItem) => ReadonlySet<string>,
  turns: BackupTurns,
): BackupBatch[] {
  const all = [...running];
  const taken = new Set(running.flat().map(({ key }) => key));
  const waiting = due.filter(({ key }) => !taken.has(key));
  // A role whose repository is next for maintenance begins no further backups, which could otherwise delay the maintenance
  // forever.
  const closedRoles = new Set<string>();
  for (const subject of inTurns(waiting, running, turns)) {
    if (taken.has(subject.key) || closedRoles.has(subject.role)) continue;
    const others = all.map(([first]) => first);
    if (isMaintenance(subject) && !others.some(isMaintenance)) closedRoles.add(subject.role);
    if (!mayBegin(subject, others, due, turns)) continue;
    const names = subject.kind === 'volume' ? companions(subject) : new Set();
    const rest = waiting.filter((one) => one !== subject && names.has(one.name) && isSameRun(one, subject));
    all.push([subject, ...rest]);
    for (const { key } of rest) taken.add(key);
  }
  return all.slice(running.length);
}

/**
 * Orders the waiting backups round-robin by team (top-level role). A team's running backups count as its first rounds.
 * Within a round, the team that was served most recently goes last.
 */
function inTurns(
  waiting: readonly BackupItem[],
  running: readonly BackupBatch[],
  { subjects }: BackupTurns,
): BackupItem[] {
  const servedMs = new Map<string, number>();
  for (const subject of subjects) {
    const { last, failure } = subject.history ?? {};
    const team = teamOf(subject);
    servedMs.set(team, Math.max(servedMs.get(team) ?? 0, last?.startedMs ?? 0, failure?.atMs ?? 0));
  }
  const rounds = new Map<string, number>();
  return [...running.map(([first]) => first), ...waiting]
    .map((subject) => {
      const team = teamOf(subject);
      const round = (rounds.get(team) ?? 0) + 1;
      rounds.set(team, round);
      return { subject, round: isResumed(subject) ? 0 : round, atMs: servedMs.get(team) ?? 0 };
    })
    .slice(running.length)
    .sort((a, b) => a.round - b.round || a.atMs - b.atMs)
    .map(({ subject }) => subject);
}

function mayBegin(
  subject: BackupItem,
  running: readonly BackupItem[],
  due: readonly BackupItem[],
  turns: BackupTurns,
): boolean {
  const inRepository = running.filter(({ role }) => role === subject.role);
  // Maintenance runs alone in its repository, since restic needs an exclusive lock for it.
  if (isMaintenance(subject)) return inRepository.length === 0 && !running.some(isMaintenance);
  if (inRepository.some(isMaintenance)) return false;
  // A requested backup of the state waits for requested volume backups, so that the saved state records them.
  if (subject.kind === 'cluster')
    return (
      turns.isStateLate ||
      !isRequested(subject) ||
      !due.some((one) => one.kind === 'volume' && isRequested(one))
    );
  const isBeside = (one: BackupItem): boolean => agentOf(one) === agentOf(subject);
  if (inRepository.some(isBeside)) return false;
  if (isResumed(subject)) return true;
  const isBelow = (limit: keyof typeof MOST_AT_ONCE, counts: (one: BackupItem) => boolean): boolean => {
    const counted = running.filter((one) => one.kind === 'volume' && counts(one));
    const { inCluster, onAgent } = MOST_AT_ONCE[limit];
    return counted.length < inCluster && counted.filter(isBeside).length < onAgent;
  };
  return (
    isBelow('usual', ({ key }) => inRepository.length > 0 || !turns.slow.has(key)) &&
    isBelow('ofTeam', (one) => teamOf(one) === teamOf(subject)) &&
    isBelow('all', () => true)
  );
}

/** Returns the subject's team: its top-level role, since a team can create any number of roles below its own. */
function teamOf({ role }: BackupItem): string {
  return role.split('/', 1)[0]!;
}

/** Returns whether a former leader began this volume's backup, so that its agent is already working on it. */
function isResumed({ kind, history }: BackupItem): boolean {
  return kind === 'volume' && history?.running !== undefined;
}

/**
 * Returns whether two volumes can share a run. A run that a former leader began continues with the volumes that it had.
 */
function isSameRun(a: BackupItem, b: BackupItem): boolean {
  return a.role === b.role && agentOf(a) === agentOf(b) && a.history?.running?.id === b.history?.running?.id;
}

function isRequested({ history }: BackupItem): boolean {
  return (history?.requested ?? history?.running?.requested) === true;
}

function agentOf({ volume }: BackupItem): string | undefined {
  return volume?.place?.agentId;
}
