/** The state of one run of the loader: the files that it has read, its warnings and faults, and its size limits. */
import path from 'node:path';
import { TepuiError } from '../../../../base/primitives/index.js';
import { MAX_FILE_BYTES, keyed } from '../../../../base/documents/index.js';
import { badSpecError } from '../../read/refusal.js';
import type { ProjectFiles } from './files.js';
import type { YamlOrigin, YamlTree } from './tree.js';

/**
 * The size limits of a project. Every use of a value counts, because aliases, `extends` and `include` multiply what a
 * small file holds.
 */
const MAX_VALUES = 200_000;
const MAX_CHARACTERS = 32 << 20;

/** What a warning or fault points at: a value in a file, or a label such as the flag that named a file. */
export type Culprit = Pick<YamlTree, 'origin'> | string;

export function describePlace({ scope, line }: YamlOrigin): string {
  return `${scope.file}: line ${line}`;
}

function remark(culprit: Culprit, text: string): string {
  if (typeof culprit === 'string') return culprit === '' ? text : `${culprit}: ${text}`;
  return `${describePlace(culprit.origin)}: ${keyed({ path: culprit.origin.path, text })}`;
}

export class Loading {
  readonly files: ProjectFiles;
  readonly warnings: Set<string> = new Set();
  /** The content of each file that has been read, by absolute path. */
  readonly contents: Map<string, Buffer> = new Map();
  /** The caller's working directory, or undefined if the project is text that a client sent. */
  readonly workingDirectory: string | undefined;
  private readonly faults = new Set<string>();
  private values = 0;
  private characters = 0;

  constructor(files: ProjectFiles, workingDirectory?: string) {
    this.files = files;
    this.workingDirectory = workingDirectory;
  }

  warn(culprit: Culprit, text: string): void {
    this.warnings.add(remark(culprit, text));
  }

  /** Records a fault without throwing, so that loading goes on and finds further faults. */
  refuse(culprit: Culprit, text: string): undefined {
    this.faults.add(remark(culprit, text));
    return undefined;
  }

  /** Stops loading, by throwing this fault together with the earlier ones. */
  abort(culprit: Culprit, text: string): never {
    this.refuse(culprit, text);
    throw badSpecError([...this.faults]);
  }

  throwFaults(): void {
    if (this.faults.size > 0) throw badSpecError([...this.faults]);
  }

  count(culprit: Culprit, values: number, characters = 0): void {
    this.values += values;
    this.characters += characters;
    if (this.values <= MAX_VALUES && this.characters <= MAX_CHARACTERS) return;
    const excess = this.values > MAX_VALUES ? `${MAX_VALUES} values` : `${MAX_CHARACTERS} characters`;
    this.abort(
      culprit,
      `the project has more than ${excess}, counting each use of an anchor, of \`extends\`, of the top-level \`x-tepui\` and of a file. Split it into several projects`,
    );
  }

  /** Returns a file's name for messages, which is relative to the working directory if the file is below it. */
  displayName(file: string): string {
    const relative = path.relative(this.workingDirectory ?? '/', file);
    return relative.startsWith('..') || this.workingDirectory === '/' ? file : relative || '.';
  }

  kindOf(file: string, culprit: Culprit): string | undefined {
    return this.attempt(culprit, () => this.files.stat(file)?.kind);
  }

  read(file: string, culprit: Culprit): Buffer {
    const bytes = this.contents.get(file) ?? this.readOnce(file, culprit);
    this.contents.set(file, bytes);
    this.count(culprit, 1, bytes.length);
    return bytes;
  }

  /** Runs a file operation or a parser. If that throws a TepuiError, aborts with the culprit's place before the message. */
  attempt<T>(culprit: Culprit, action: () => T): T {
    try {
      return action();
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      return this.abort(culprit, error.message);
    }
  }

  private readOnce(file: string, culprit: Culprit): Buffer {
    const kind = this.kindOf(file, culprit);
    if (kind === undefined)
      this.abort(culprit, `${this.displayName(file)} does not exist. Create it, or correct the path`);
    if (kind === 'directory') this.abort(culprit, `${this.displayName(file)} is a directory. Name a file`);
    return this.attempt(culprit, () => this.files.read(file, MAX_FILE_BYTES));
  }
}
