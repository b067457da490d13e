/** The options and the result of the Compose loader. */
import type { KeyPath } from '../../../../base/documents/index.js';
import type { ProjectFiles } from './files.js';
import type { ComposeProject } from './project.js';

export interface ProjectOptions {
  /**
   * The paths given with `-f`; later files override earlier ones. A directory stands for its default file and that
   * file's override file, or for what COMPOSE_FILE names.
   */
  readonly paths: readonly string[];
  /** The absolute directory that `paths`, `envFiles` and the file names in messages are relative to. */
  readonly workingDirectory: string;
  /** The caller's environment variables, which override those of `.env`. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly projectName?: string | undefined;
  /** The value of `--project-directory`. The default is the directory of the first file. */
  readonly projectDirectory?: string | undefined;
  /** The files of `--env-file`, which are read instead of the project directory's `.env`. */
  readonly envFiles?: readonly string[] | undefined;
  /** The profiles of `--profile`, which replace those of COMPOSE_PROFILES. */
  readonly profiles?: readonly string[] | undefined;
}

export interface SourceLine {
  /** The file's name, as messages show it. */
  readonly file: string;
  readonly line: number;
}

export interface LoadedProject {
  readonly project: ComposeProject;
  /** The absolute path of the project directory. */
  readonly directory: string;
  /** Gives the mapper access to the local files of binds, secrets and configs. */
  readonly files: ProjectFiles;
  /** The absolute path of every file that was read: Compose files, `.env`, `env_file` and `label_file`. */
  readonly filesRead: readonly string[];
  /** The services that are left out, since none of their profiles is active. */
  readonly inactiveServices: readonly string[];
  /** The loader's warnings, each in the form `compose.yaml: line 7: key: text`. */
  readonly warnings: readonly string[];
  /**
   * Returns the file and line of a key of `project`, through merges, anchors, `extends`, `include` and `env_file`. For
   * a key that no file has, it returns those of the nearest enclosing section.
   */
  locate(key: KeyPath): SourceLine;
  /** Returns a path as it was written, such as `./data`, if the key's value was made absolute. */
  writtenPath(key: KeyPath): string | undefined;
  /** Returns whether the value was written as `${PWD}/…`. */
  startsWithPwd(key: KeyPath): boolean;
  /** Returns whether the value uses a variable that `.env` or the caller has set. */
  isFilled(key: KeyPath): boolean;
  /** Returns the absolute directory that relative paths are resolved against in the file that has this key. */
  directoryAt(key: KeyPath): string;
  /** Returns a variable as the file with this key sees it. An included project has a `.env` of its own. */
  variableAt(key: KeyPath, name: string): string | undefined;
}
