// Decides which entries of a local directory go into its archive.
import { isUtf8 } from 'node:buffer';
import fs from 'node:fs';
import path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { TepuiError, appendAt } from '../../base/primitives/index.js';
import { IgnoreRules, OWN_IGNORE_FILE, type GitIgnored } from './ignore-rules.js';

export const MOST_ENTRIES = 100_000;
const ENTRIES_PER_TURN = 200;
const NAMES_SHOWN = 10;
const REASONS = { own: `by ${OWN_IGNORE_FILE}`, default: 'by default', git: 'by .gitignore' } as const;

export type DirectoryEntry = { readonly name: string } & (
  | { readonly type: 'File'; readonly mode: number; readonly bytes: number }
  | { readonly type: 'Directory' }
  | { readonly type: 'SymbolicLink'; readonly linkpath: string }
);

export interface DirectoryListing {
  /** In the order of the archive. */
  readonly entries: DirectoryEntry[];
  /** For display: paths by the reason for which they were left out. A directory ends with a slash. */
  readonly skipped: Map<string, string[]>;
  /** Those of the skipped paths that no archive can hold. */
  readonly unfit: string[];
  /** An ignore rule has left something out. */
  hasIgnored: boolean;
}

export interface ListingOptions {
  /** Whether ignore files and the built-in patterns apply. */
  readonly ignoring: boolean;
  /** Without it, the listing fails if Git ignores a file about which no other rule decides. */
  readonly gitIgnored?: GitIgnored | undefined;
  readonly mostEntries?: number;
}

/** Follows no link below `root`. Throws TOO_LARGE, INVALID_ARGUMENT, or the error of a system call. */
export function listDirectory(root: string, options: ListingOptions): DirectoryListing {
  const steps = walk(root, options);
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Like `listDirectory`, but lets the event loop run, so that a large directory costs the program no session. */
export async function listDirectoryInTurns(root: string, options: ListingOptions): Promise<DirectoryListing> {
  const steps = walk(root, options);
  for (let count = 1; ; count++) {
    const step = steps.next();
    if (step.done) return step.value;
    if (count % ENTRIES_PER_TURN === 0) await nextTurn();
  }
}

function* walk(
  given: string,
  { ignoring, gitIgnored, mostEntries = MOST_ENTRIES }: ListingOptions,
): Generator<void, DirectoryListing> {
  const root = fs.realpathSync.native(given);
  const listing: DirectoryListing = { entries: [], skipped: new Map(), unfit: [], hasIgnored: false };
  const { entries, skipped } = listing;
  const undecided: string[] = [];
  const skipUnfit = (reason: string, name: string): void => {
    appendAt(skipped, reason, name);
    listing.unfit.push(name);
  };
  function* visit(directory: string, rules: IgnoreRules | undefined): Generator<void, void> {
    for (const raw of fs.readdirSync(path.join(root, directory), 'buffer').sort((a, b) => a.compare(b))) {
      yield;
      const name = path.join(directory, raw.toString());
      // Tar parsers would change such a name.
      if (!isUtf8(raw) || raw.includes('\n')) {
        skipUnfit('for a name that has a line break or is not UTF-8', name);
        continue;
      }
      const file = path.join(root, name);
      const stat = fs.lstatSync(file);
      const rule = rules?.ruleAgainst(file, stat.isDirectory());
      if (rule) {
        const shown = stat.isDirectory() ? `${name}/` : name;
        listing.hasIgnored ||= name !== '.git';
        appendAt(skipped, REASONS[rule], shown);
        if (rule === 'git' && gitIgnored === undefined) undecided.push(shown);
      } else if (stat.isDirectory()) {
        entries.push({ type: 'Directory', name });
        yield* visit(name, rules?.enter(file));
      } else if (stat.isFile()) {
        // As in Git, only the executable bit counts.
        entries.push({ type: 'File', name, mode: stat.mode & 0o100 ? 0o755 : 0o644, bytes: stat.size });
      } else if (stat.isSymbolicLink()) {
        const linkpath = linkInside(root, file);
        if (linkpath === null) skipUnfit('as links that are broken or lead out of the directory', name);
        else entries.push({ type: 'SymbolicLink', name, linkpath });
      } else skipUnfit('as sockets, pipes or devices', name);
      if (entries.length > mostEntries) throw tooManyEntries(entries, mostEntries, ignoring);
    }
  }
  yield* visit('', ignoring ? IgnoreRules.at(root, gitIgnored) : undefined);
  if (undecided.length > 0) throw undecidedError(undecided);
  return listing;
}

/** The shortest relative form of a link that stays inside `root`. Agents unpack no other. */
function linkInside(root: string, link: string): string | null {
  if (!fs.existsSync(link)) return null;
  const target = fs.realpathSync.native(link);
  if (path.relative(root, target).split('/')[0] === '..' || target.includes('\n')) return null;
  return path.relative(path.dirname(link), target) || '.';
}

function undecidedError(names: readonly string[]): TepuiError {
  const shown = names.slice(0, NAMES_SHOWN).map((name) => JSON.stringify(name));
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '';
  return new TepuiError(
    'INVALID_ARGUMENT',
    `Git ignores ${shown.join(', ')}${more}, which tasks may need. In ${OWN_IGNORE_FILE}, write !NAME to send a file or NAME to leave it out. Or decide for all with --git-ignored send or skip (SDK: gitIgnored)`,
  );
}

function tooManyEntries(entries: readonly DirectoryEntry[], limit: number, ignoring: boolean): TepuiError {
  const counts = new Map<string, number>();
  for (const { name } of entries) {
    const top = name.includes('/') ? name.slice(0, name.indexOf('/') + 1) : './';
    counts.set(top, (counts.get(top) ?? 0) + 1);
  }
  const [top, most] = [...counts].reduce((a, b) => (b[1] > a[1] ? b : a));
  const remedy = ignoring
    ? `List what the command does not need in ${OWN_IGNORE_FILE}, and keep data in an image, a volume or shared storage`
    : 'Put them into one archive';
  const shown = JSON.stringify(top).slice(1, -1);
  return new TepuiError(
    'TOO_LARGE',
    `it has more than ${limit} files and directories, at least ${most} of them in ${shown}. ${remedy}`,
  );
}
