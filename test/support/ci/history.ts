// Reads the recent commits from git. The result depends only on HEAD: neither on the present time nor on the work tree.
import { execFileSync } from 'node:child_process';

export const DAY_SECONDS = 86_400;
/** So many commits are recent even if they are older than a day, since CI may see several days' work at once. */
export const RECENT_COMMITS = 100;

export interface Commit {
  /** The seconds between this commit and HEAD. */
  readonly ageSeconds: number;
  readonly files: readonly string[];
}

export interface History {
  /** The day on which HEAD was committed, counted from 1970 in UTC. */
  readonly day: number;
  readonly commits: readonly Commit[];
  /** True if a shallow clone lacks recent commits. The oldest commit that it has then lists every file as changed. */
  readonly isPartial: boolean;
}

/** Returns the commits of the 24 hours before HEAD, and at least the last `RECENT_COMMITS`. */
export function readHistory(directory: string): History {
  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'core.quotePath=false', '-c', 'log.showSignature=false', ...args], {
      cwd: directory,
      encoding: 'utf8',
      maxBuffer: Infinity,
    }).trim();
  const headSeconds = Number(git('log', '-1', '--format=%ct'));
  const inLastDay = Number(git('rev-list', '--count', `--max-age=${headSeconds - DAY_SECONDS}`, 'HEAD'));
  const count = Math.max(inLastDay, RECENT_COMMITS);
  const entries = git('log', `-${count}`, '--root', '--no-renames', '--name-only', '--format=%x00%ct %P')
    .split('\0')
    .slice(1)
    .map((entry) => {
      const [header, ...files] = entry.split('\n').filter((line) => line !== '');
      const [seconds, ...parents] = header!.trim().split(' ');
      return { ageSeconds: Math.max(0, headSeconds - Number(seconds)), files, parents };
    });
  const isShallow = git('rev-parse', '--is-shallow-repository') === 'true';
  return {
    day: Math.floor(headSeconds / DAY_SECONDS),
    commits: entries.map(({ ageSeconds, files }) => ({ ageSeconds, files })),
    isPartial: isShallow && entries.some(({ parents }) => parents.length === 0),
  };
}
