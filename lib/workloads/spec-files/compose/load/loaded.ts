/** What the loader takes and gives. */
import type { KeyPath } from '../../../../base/documents/index.js';
import type { ProjectFiles } from './files.js';
import type { ComposeProject } from './project.js';

export interface ProjectOptions {
  /**
   * As for `-f`: later files override earlier ones. A directory stands for its default file and that file's
   * override file, or for what COMPOSE_FILE names.
   */
  readonly paths: readonly string[];
  /** Absolute. Relative `paths` and `envFiles` start here, and messages name files relative to it. */
  readonly workingDirectory: string;
  /** The caller's variables. They win over `.env`. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** `--project-name` */
  readonly projectName?: string | undefined;
  /** `--project-directory`; by default that of the first file. */
  readonly projectDirectory?: string | undefined;
  /** `--env-file`, in place of the project directory's `.env`. */
  readonly envFiles?: readonly string[] | undefined;
  /** `--profile`, in place of COMPOSE_PROFILES. */
  readonly profiles?: readonly string[] | undefined;
}

export interface SourceLine {
  /** As messages name it. */
  readonly file: string;
  readonly line: number;
}

export interface LoadedProject {
  readonly project: ComposeProject;
  /** The project directory, absolute. */
  readonly directory: string;
  /** For the mapper, which reads binds, secrets and configs. */
  readonly files: ProjectFiles;
  /** The absolute path of every file that was read: Compose files, `.env`, `env_file` and `label_file`. */
  readonly filesRead: readonly string[];
  /** The services that are left out, since none of their profiles is active. */
  readonly inactiveServices: readonly string[];
  /** Each as `compose.yaml: line 7: key: text`. */
  readonly warnings: readonly string[];
  /**
   * Where a key of `project` was written, through merges, anchors, `extends`, `include` and `env_file`. For a key
   * that no file has, the nearest section around it.
   */
  locate(key: KeyPath): SourceLine;
  /** A path as it was written, such as `./data`, for a key whose value was made absolute. */
  writtenPath(key: KeyPath): string | undefined;
  /** Whether the value was written as `${PWD}/…`. */
  startsWithPwd(key: KeyPath): boolean;
  /** Whether the value uses a variable that `.env` or the caller has set. */
  isFilled(key: KeyPath): boolean;
  /** The absolute directory from which relative paths start in the file that has this key, as in `x-tepui`. */
  directoryAt(key: KeyPath): string;
  /** A variable as the file that has this key sees it: an included project has a `.env` of its own. */
  variableAt(key: KeyPath, name: string): string | undefined;
}
