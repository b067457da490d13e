// What only Git knows about a work tree: its settings, and the files that it tracks.
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { orElse } from '../../base/primitives/index.js';

const GIT_TIMEOUT_MS = 60_000;
/** Git sets these for its hooks, and they may name another repository. */
const OF_A_REPOSITORY = /^GIT_(?:DIR|COMMON_DIR|WORK_TREE|INDEX_FILE)$/;

export function isTopOfWorkTree(directory: string): boolean {
  return fs.existsSync(path.join(directory, '.git'));
}

export class WorkTree {
  /** Why `tracks` cannot know its answer, or null. */
  failure: string | null = null;
  private readonly top: string;
  private readonly start: string;
  private readonly gitDirectory: string;
  private tracked: Set<string> | undefined;

  /** `tracks` knows only the files below `start`. */
  constructor(top: string, start: string) {
    this.top = top;
    this.start = start;
    // In a linked work tree or a submodule, `.git` is a file that names the directory.
    const named = readLine(path.join(top, '.git')).replace(/^gitdir: /, '');
    this.gitDirectory = path.resolve(top, named || '.git');
  }

  ignoresCase(): boolean {
    return this.git('config', '-z', '--bool', 'core.ignoreCase').output === 'true\0';
  }

  /** Returns `info/exclude`, and then the user's global file. */
  excludeFiles(): string[] {
    const common = path.resolve(this.gitDirectory, readLine(path.join(this.gitDirectory, 'commondir')));
    const { XDG_CONFIG_HOME, HOME = '' } = process.env;
    const global =
      this.git('config', '-z', '--path', 'core.excludesFile').output?.slice(0, -1) ??
      `${XDG_CONFIG_HOME || `${HOME}/.config`}/git/ignore`;
    return [path.join(common, 'info/exclude'), path.resolve(this.top, global)];
  }

  /** Whether Git tracks this file, or a file in this directory. */
  tracks(file: string): boolean {
    this.tracked ??= this.listTracked();
    return this.tracked.has(path.relative(this.start, file));
  }

  private listTracked(): Set<string> {
    const tracked = new Set<string>();
    if (!fs.existsSync(path.join(this.gitDirectory, 'index'))) return tracked;
    // A repository's file system monitor is a program, which an upload must not run.
    const { output = '', failure } = this.git('-c', 'core.fsmonitor=', 'ls-files', '-z');
    this.failure = failure ?? null;
    for (const file of output.split('\0'))
      for (let name = file; !tracked.has(name); name = path.dirname(name)) tracked.add(name);
    return tracked;
  }

  private git(...args: string[]): { output?: string; failure?: string } {
    const { error, status, stdout, stderr } = spawnSync('git', args, {
      cwd: this.start,
      env: Object.fromEntries(Object.entries(process.env).filter(([name]) => !OF_A_REPOSITORY.test(name))),
      encoding: 'utf8',
      maxBuffer: Infinity,
      timeout: GIT_TIMEOUT_MS,
    });
    return status === 0 ? { output: stdout } : { failure: error?.message ?? stderr.split('\n')[0]! };
  }
}

function readLine(file: string): string {
  return orElse('', () => fs.readFileSync(file, 'utf8').trimEnd());
}
