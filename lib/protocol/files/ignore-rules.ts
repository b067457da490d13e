// Decides what an upload leaves out. clients/conformance/ignore-cases.json holds all three clients to the same rules.
import fs from 'node:fs';
import path from 'node:path';
import ignore, { type Ignore } from 'ignore';
import { TepuiError, orElse } from '../../base/primitives/index.js';
import { WorkTree, isTopOfWorkTree } from './work-tree.js';

export const OWN_IGNORE_FILE = '.tepuiignore';
/** Credentials, and what `tepui dev` and Python leave in a working directory. */
const BUILT_IN = matcher().add(['.env', '.env.*', '.tepui/', '__pycache__/']);
/** Caches and tools' own files. If Git ignores one, it is left out without the user's decision. */
const CACHES = matcher().add(
  `node_modules .venv venv .tox .nox .mypy_cache .pytest_cache .ruff_cache .ipynb_checkpoints *.egg-info *.pyc
  .eslintcache .gradle .direnv .idea .vscode .DS_Store *.swp *~ .gitignore .tepuiignore`.split(/\s+/),
);

/** What an upload does with the files that Git ignores. */
export type GitIgnored = 'send' | 'skip';

/** Which rule leaves a file out: `.tepuiignore`, the built-in patterns and caches, or Git's. */
export type IgnoreRule = 'own' | 'default' | 'git';

interface Layer {
  /** Its patterns are relative to this directory. */
  readonly base: string;
  readonly patterns: Ignore;
}

/** The layers are in the order of their precedence, so a deeper file comes first. */
interface Scope {
  readonly own: readonly Layer[];
  readonly git: readonly Layer[];
  readonly tree: WorkTree | null;
  readonly ignoresCase: boolean;
  /** Git ignores the whole directory, except for the files that it tracks. */
  readonly isIgnored: boolean;
  /** The directory is a cache or lies in one. Many caches have a `.gitignore` of their own. */
  readonly isCache: boolean;
}

const OUTSIDE: Scope = { own: [], git: [], tree: null, ignoresCase: false, isIgnored: false, isCache: false };

/** What is left out in one directory. */
export class IgnoreRules {
  private readonly scope: Scope;
  private readonly choice: GitIgnored | undefined;

  private constructor(scope: Scope, choice: GitIgnored | undefined) {
    this.scope = scope;
    this.choice = choice;
  }

  /** With the ignore files above `root`, up to the top of its Git work tree. They cannot exclude `root` itself. */
  static at(root: string, choice: GitIgnored | undefined): IgnoreRules {
    const chain = [root];
    while (!isTopOfWorkTree(chain[0]!) && chain[0] !== path.dirname(chain[0]!))
      chain.unshift(path.dirname(chain[0]!));
    const directories = isTopOfWorkTree(chain[0]!) ? chain : [root];
    return new IgnoreRules(
      directories.reduce((scope, one) => scopeIn(one, scope, root), OUTSIDE),
      choice,
    );
  }

  /** The rules inside a directory that is uploaded. */
  enter(directory: string): IgnoreRules {
    const { scope } = this;
    const isUndecided = verdict(scope.own, directory, '/') === null;
    const isIgnored = isUndecided && (scope.isIgnored || verdict(scope.git, directory, '/') === true);
    const isCache = isUndecided && (scope.isCache || CACHES.ignores(path.basename(directory)));
    return new IgnoreRules(scopeIn(directory, { ...scope, isIgnored, isCache }, directory), this.choice);
  }

  /** Returns the rule that leaves the file out, or null. Throws INVALID_ARGUMENT if it would have to guess. */
  ruleAgainst(file: string, isDirectory: boolean): IgnoreRule | null {
    const { own, git, tree, isIgnored, isCache } = this.scope;
    const [name, slash] = [path.basename(file), isDirectory ? '/' : ''];
    if (name === '.git') return 'default';
    const decided = verdict(own, file, slash);
    if (decided !== null) return decided ? 'own' : null;
    if (BUILT_IN.ignores(name + slash)) return 'default';
    if (!(isIgnored || verdict(git, file, slash)) || tree?.tracks(file)) return null;
    if (isCache || CACHES.ignores(name)) return 'default';
    if (this.choice === 'send') return null;
    if (isDirectory && orElse(false, () => fs.readdirSync(file).length === 0)) return 'default';
    if (this.choice === 'skip' && tree?.failure)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `Git's patterns match ${JSON.stringify(file)}, and git cannot say which files it tracks (${tree.failure}). Make git work there, or decide in ${OWN_IGNORE_FILE}`,
      );
    return 'git';
  }
}

/** Adds the directory's ignore files. The patterns of one work tree do not reach into another. */
function scopeIn(directory: string, outer: Scope, uploaded: string): Scope {
  let { git, tree, ignoresCase, isIgnored } = outer;
  if (isTopOfWorkTree(directory)) {
    tree = new WorkTree(directory, uploaded);
    [ignoresCase, isIgnored] = [tree.ignoresCase(), false];
    git = tree.excludeFiles().flatMap((file) => readLayer(directory, file, ignoresCase));
  }
  const inherit = (layers: readonly Layer[]): Layer[] => layers.map((layer) => including(layer, directory));
  const gitignore = path.join(directory, '.gitignore');
  // Git follows no link to a .gitignore.
  const isLink = fs.lstatSync(gitignore, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return {
    own: [...readLayer(directory, path.join(directory, OWN_IGNORE_FILE), false), ...inherit(outer.own)],
    git: [...(isLink ? [] : readLayer(directory, gitignore, ignoresCase)), ...inherit(git)],
    tree,
    ignoresCase,
    isIgnored,
    isCache: outer.isCache,
  };
}

/** Returns whether the first layer with a matching pattern ignores the file, or null if no pattern matches. */
function verdict(layers: readonly Layer[], file: string, slash: string): boolean | null {
  for (const { base, patterns } of layers) {
    const { ignored, unignored } = patterns.test(bytesOf(path.relative(base, file)) + slash);
    if (ignored || unignored) return ignored;
  }
  return null;
}

function matcher(ignoreCase = false): Ignore {
  return ignore({ ignoreCase, allowRelativePaths: true });
}

/** Git's wildcards match bytes, so names and patterns get one character for each byte. */
function bytesOf(text: string): string {
  return Buffer.from(text).toString('latin1');
}

function readLayer(base: string, file: string, ignoresCase: boolean): Layer[] {
  if (!fs.existsSync(file) || !fs.statSync(file).isFile()) return [];
  const bytes = fs.readFileSync(file);
  const utf16 = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)];
  const text =
    utf16 !== undefined && path.basename(file) === OWN_IGNORE_FILE
      ? bytesOf(new TextDecoder(utf16).decode(bytes))
      : bytes.toString('latin1').replace(/^\u00ef\u00bb\u00bf/, '');
  // To Git, `**\/` is one or more directories, which the library understands only in this form.
  const plain = text.replaceAll(/(?<=^!?|\/)\*{2,}\\\/(?=.)/gm, '*/**/');
  return [{ base, patterns: matcher(ignoresCase).add(`${plain}\n`) }];
}

/** A layer that was overruled about a directory must not go on to exclude everything in it. */
function including(layer: Layer, directory: string): Layer {
  const relative = bytesOf(path.relative(layer.base, directory));
  if (!layer.patterns.ignores(`${relative}/`)) return layer;
  const literal = relative.replaceAll(/[\\*?[]/g, String.raw`\$&`);
  return { ...layer, patterns: matcher().add(layer.patterns).add(`!/${literal}/`) };
}
