// Chooses which of the due backups and maintenance runs begin now.
import { isMaintenance, type BackupItem } from '../orchestrator/volumes/index.js';

/**
 * The length of a turn: how long volume backups may delay the backup of the state, or of a role that has none running.
 */
export const TURN_MS = 20_000;

/**
 * The limits on concurrent volume backups. For a role with none running, `usual` ignores runs older than a turn. The
 * other two count every run.
 */
const MOST_AT_ONCE = {
  usual: { inCluster: 8, onAgent: 2 },
  ofTeam: { inCluster: 12, onAgent: 3 },
  all: { inCluster: 32, onAgent: 8 },
} as const;

/** The subjects of one run: a single one, or volumes of one agent and role that are saved at the same point in time. */
export type BackupBatch = readonly [BackupItem, ...BackupItem[]];

export interface BackupTurns {
  /** The keys of the subjects that have run for longer than a turn. */
  readonly slow: ReadonlySet<string>;
  /** Whether the backup of the cluster's state has been due for longer than a turn. */
  readonly isStateLate: boolean;
  /** All subjects, whose records say when each team last had a turn. */
  readonly subjects: readonly BackupItem[];
}

/**
 * Returns the runs to begin now. `due` has the most urgent first. `companions` names a volume and all that are mounted
 * with it.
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
  // A role whose maintenance is next begins no further backups, which could otherwise keep it waiting forever.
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
 * Orders the waiting subjects round-robin by team. A team's running backups count as its first rounds, and the team
 * that was served last goes last.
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
  // A requested backup of the state waits for requested volume backups, so that the saved state knows of them.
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
