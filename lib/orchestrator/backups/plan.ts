// Chooses which of the due backups and maintenance runs begin now.
import { isMaintenance, type Subject } from './subjects.js';

const MOST_AT_ONCE = { volumes: 8, onAgent: 2 } as const;

/** One subject, or volumes of one agent and role that are saved as of one moment. */
export type Batch = readonly [Subject, ...Subject[]];

/** `due` has the most urgent first. `companions` names the volumes that are mounted together with one, and that one. */
export function chooseBatches(
  due: readonly Subject[],
  running: readonly Batch[],
  companions: (subject: Subject) => ReadonlySet<string>,
): Batch[] {
  const all = [...running];
  const taken = new Set(running.flat().map(({ key }) => key));
  const waiting = due.filter(({ key }) => !taken.has(key));
  // Otherwise frequent backups could keep a repository's maintenance waiting for ever.
  const closedRoles = new Set<string>();
  for (const subject of waiting) {
    if (taken.has(subject.key) || closedRoles.has(subject.role)) continue;
    const others = all.map(([first]) => first);
    if (isMaintenance(subject) && !others.some(isMaintenance)) closedRoles.add(subject.role);
    if (!mayBegin(subject, others, due)) continue;
    const names = subject.kind === 'volume' ? companions(subject) : new Set();
    const rest = waiting.filter((one) => one !== subject && names.has(one.name) && isSameRun(one, subject));
    all.push([subject, ...rest]);
    for (const { key } of rest) taken.add(key);
  }
  return all.slice(running.length);
}

function mayBegin(subject: Subject, running: readonly Subject[], due: readonly Subject[]): boolean {
  const inRepository = running.filter(({ role }) => role === subject.role);
  // restic needs the repository to itself for these.
  if (isMaintenance(subject)) return inRepository.length === 0 && !running.some(isMaintenance);
  if (inRepository.some(isMaintenance)) return false;
  // A state that is saved after the volumes knows of their backups.
  if (subject.kind === 'cluster')
    return !isRequested(subject) || !due.some((one) => one.kind === 'volume' && isRequested(one));
  const volumes = running.filter(({ kind }) => kind === 'volume');
  const onAgent = volumes.filter((one) => agentOf(one) === agentOf(subject));
  return (
    volumes.length < MOST_AT_ONCE.volumes &&
    onAgent.length < MOST_AT_ONCE.onAgent &&
    onAgent.every(({ role }) => role !== subject.role)
  );
}

/** A run that a former leader began goes on with the volumes that it had. */
function isSameRun(a: Subject, b: Subject): boolean {
  return a.role === b.role && agentOf(a) === agentOf(b) && a.history?.running?.id === b.history?.running?.id;
}

function isRequested({ history }: Subject): boolean {
  return (history?.requested ?? history?.running?.requested) === true;
}

function agentOf({ volume }: Subject): string | undefined {
  return volume?.place?.agentId;
}
