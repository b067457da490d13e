import fs from 'node:fs';
import path from 'node:path';
import ignore, { type Ignore } from 'ignore';

export const OWN_IGNORE_FILE = '.tepuiignore';
/** Credentials, and what `tepui dev` and Python leave in a working directory. */
const BUILT_IN = ['.env', '.env.*', '.tepui/', '__pycache__/'];

interface Layer {
  readonly reason: string;
  /** Its patterns are relative to this directory. */
  readonly base: string;
  readonly patterns: Ignore;
}

/**
 * What is left out in one directory. The first layer with a matching pattern decides: `.tepuiignore` files, the built-in
 * patterns, then `.gitignore` files. Of two files with one name the deeper comes first, as in Git.
 */
export class IgnoreRules {
  private readonly own: readonly Layer[];
  private readonly git: readonly Layer[];

  private constructor(own: readonly Layer[], git: readonly Layer[]) {
    this.own = own;
    this.git = git;
  }

  /** With the ignore files above `root`, up to the top of its Git work tree. */
  static at(root: string): IgnoreRules {
    const chain = [root];
    const isTop = (directory: string): boolean => fs.existsSync(path.join(directory, '.git'));
    while (!isTop(chain[0]!) && chain[0] !== path.dirname(chain[0]!)) chain.unshift(path.dirname(chain[0]!));
    const directories = isTop(chain[0]!) ? chain : [root];
    const builtIn = { reason: 'by default', base: root, patterns: matcher().add(BUILT_IN) };
    const excluded = readLayer(directories[0]!, '.git/info/exclude');
    const { own, git } = directories.reduce((rules, one) => rules.enter(one), new IgnoreRules([], excluded));
    return new IgnoreRules([...own, builtIn], git);
  }

  /** The rules inside a directory that is uploaded. */
  enter(directory: string): IgnoreRules {
    const inherit = (layers: readonly Layer[]): Layer[] => layers.map((layer) => including(layer, directory));
    return new IgnoreRules(
      [...readLayer(directory, OWN_IGNORE_FILE), ...inherit(this.own)],
      [...readLayer(directory, '.gitignore'), ...inherit(this.git)],
    );
  }

  /** Why the file is left out, or null. */
  reasonToSkip(file: string, isDirectory: boolean): string | null {
    for (const { reason, base, patterns } of [...this.own, ...this.git]) {
      const { ignored, unignored } = patterns.test(path.relative(base, file) + (isDirectory ? '/' : ''));
      if (ignored || unignored) return ignored ? reason : null;
    }
    return null;
  }
}

function matcher(): Ignore {
  return ignore({ ignoreCase: false, allowRelativePaths: true });
}

function readLayer(base: string, name: string): Layer[] {
  const file = path.join(base, name);
  if (!fs.existsSync(file) || !fs.statSync(file).isFile()) return [];
  return [{ reason: `by ${name}`, base, patterns: matcher().add(fs.readFileSync(file, 'utf8')) }];
}

/** A layer that was overruled about a directory must not go on to exclude everything in it. */
function including(layer: Layer, directory: string): Layer {
  const relative = path.relative(layer.base, directory);
  if (!layer.patterns.ignores(`${relative}/`)) return layer;
  const literal = relative.replaceAll(/[\\*?[]/g, String.raw`\$&`);
  return { ...layer, patterns: matcher().add(layer.patterns).add(`!/${literal}/`) };
}
