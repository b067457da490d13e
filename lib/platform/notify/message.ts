import { formatDuration, utf8Length } from '../../base/primitives/index.js';
import type { ProblemChange } from './changes.js';
import { plainLine } from './text.js';

/** A notification. A plain webhook gets this object as its body. */
export interface NotificationMessage {
  readonly status: 'critical' | 'warning' | 'resolved' | 'test';
  readonly label: string;
  readonly title: string;
  readonly text: string;
  readonly findings: readonly (Omit<ProblemChange, 'subject_kind'> & { readonly subjectKind: string })[];
}

/** The codes of findings that explain other findings, and therefore come first. */
const CAUSES = ['failover', 'agent-unreachable', 'master-down'];
/**
 * The limit of a message's text. ntfy turns more than 4,096 bytes into an attachment, and Slack splits 4,000
 * characters.
 */
const TEXT_BYTES = 3000;
const LONGEST_LINE = 500;
const LONGEST_TITLE = 150;
const EVIDENCE_SHOWN = 5;

export function testMessage(label: string): NotificationMessage {
  const text = 'This is a test. Problems of the cluster will be reported here.';
  return { status: 'test', label, title: `[${label}] Test`, text, findings: [] };
}

/** Builds the message for `changes`, which must not be empty. */
export function changesMessage(label: string, changes: readonly ProblemChange[]): NotificationMessage {
  const sorted = changes
    .map(plainChange)
    .sort((a, b) => rank(a) - rank(b) || a.summary.localeCompare(b.summary));
  const statuses = sorted.map(statusOf);
  const status = statuses.includes('critical') ? 'critical' : statuses[0]!;
  const more = sorted.length > 1 ? ` (and ${sorted.length - 1} more)` : '';
  return {
    status,
    label,
    title: `[${label}] ${status.toUpperCase()}: ${plainLine(sorted[0]!.summary, LONGEST_TITLE)}${more}`,
    text: boundedText(sorted),
    findings: sorted.map(({ subject_kind: subjectKind, ...rest }) => ({ ...rest, subjectKind })),
  };
}

function statusOf({ endedMs, severity }: ProblemChange): NotificationMessage['status'] {
  if (endedMs !== null) return 'resolved';
  return severity === 'critical' ? 'critical' : 'warning';
}

function rank({ endedMs, code, severity }: ProblemChange): number {
  return (endedMs === null ? 0 : 4) + (CAUSES.includes(code) ? 0 : 2) + (severity === 'critical' ? 0 : 1);
}

function plainChange(change: ProblemChange): ProblemChange {
  const plain = (text: string): string => plainLine(text, LONGEST_LINE);
  return {
    ...change,
    summary: plain(change.summary),
    evidence: change.evidence.slice(0, EVIDENCE_SHOWN).map(plain),
    remedy: plain(change.remedy),
    // Never show a shortened or altered command, which could do something else than the original.
    command: plain(change.command) === change.command ? change.command : 'tepui doctor',
  };
}

/** Renders the changes within `TEXT_BYTES`. The summaries get the space first, and the details get what is left. */
function boundedText(changes: readonly ProblemChange[]): string {
  const blocks: string[] = [];
  let freeBytes = TEXT_BYTES;
  for (const line of changes.map(summaryLine)) {
    freeBytes -= utf8Length(line);
    if (freeBytes < 0)
      return `${blocks.join('')}${changes.length - blocks.length} more are not shown. Run: tepui doctor`;
    blocks.push(line);
  }
  for (const [i, details] of changes.map(detailLines).entries()) {
    if (utf8Length(details) > freeBytes) continue;
    freeBytes -= utf8Length(details);
    blocks[i] += details;
  }
  return blocks.join('').trimEnd();
}

function summaryLine(change: ProblemChange): string {
  const { summary, code, sinceMs, endedMs } = change;
  const lasted = endedMs === null ? '' : ` after ${formatDuration(Math.max(0, endedMs - sinceMs))}`;
  return `${statusOf(change).toUpperCase()}${lasted}: ${summary} [${code}]\n`;
}

function detailLines({ evidence, remedy, command }: ProblemChange): string {
  return [...evidence.map((line) => `- ${line}`), remedy, command && `$ ${command}`]
    .filter((line) => line !== '')
    .map((line) => `  ${line}\n`)
    .join('');
}
