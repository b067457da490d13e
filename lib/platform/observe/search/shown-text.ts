// Matches a search's text against a line as it is shown, which can differ from how the line is stored.
import { scrubbedJson } from '../../../base/primitives/index.js';
import { formatRequest, parseAccessLine } from '../../../workloads/display/index.js';
import { quote } from './logsql.js';
import type { Search } from './request.js';

const LEVELS: Readonly<Record<string, string>> = {
  10: 'trace',
  20: 'debug',
  30: 'info',
  40: 'warn',
  50: 'error',
  60: 'fatal',
};
const MOST_WORDS = 5;

/** Returns a LogsQL filter for the stored lines that may contain the text once formatted. `showsText` makes the exact check. */
export function textFilter(kind: Search['kind'], text: string): string {
  if (text === '') return '';
  const has = (part: string): string => `_msg:*${quote(part)}*`;
  if (kind === 'output') return `(${has(text)} or plain:*${quote(text)}*)`;
  if (kind === 'system') {
    const levels = Object.keys(LEVELS).filter((level) => text.includes(LEVELS[level]!));
    return `(${[text, ...levels.map((level) => `"level":${level},`)].map(has).join(' or ')})`;
  }
  // A request is shown with its fields reordered and short words added, so filter only by the text's longer words.
  const words: string[] = text.replaceAll('%20', ' ').match(/[a-z]{3,}|\d{2,}/gi) ?? [];
  return words
    .sort((a, b) => b.length - a.length)
    .slice(0, MOST_WORDS)
    .map(has)
    .join(' ');
}

/** Whether the line, as a user sees it, contains the text. It must have passed `textFilter`, unless it is from an access log. */
export function showsText(kind: Search['kind'], line: string, text: string): boolean {
  if (kind === 'output' || text === '') return true;
  if (kind === 'system') return line.includes(text);
  const entry = parseAccessLine(line.trimEnd());
  return entry !== null && ` ${formatRequest(entry)}`.includes(text);
}

/** Formats a master's or agent's log line: names its level, and removes the secrets that a support bundle removes too. */
export function shownSystemLine(line: string): string {
  try {
    const entry = JSON.parse(line) as { level?: number };
    return `${scrubbedJson({ ...entry, level: LEVELS[Number(entry.level)] })}\n`;
  } catch {
    return '{"msg":"this line is cut off, so it cannot be shown without its secrets"}\n';
  }
}
