/** Finds a project's files, directory and variables from the command line's arguments. */
import path from 'node:path';
import type { VariableLookup } from '../../../../base/documents/index.js';
import { descriptorAt } from '../../../../base/documents/input/index.js';
import { variablesWithEnvFiles } from './env-files.js';
import type { ProjectOptions } from './loaded.js';
import type { Loading } from './loading.js';
import { DEFAULT_NAMES, defaultFiles } from './recognize.js';
import type { ComposeVariables } from './variables.js';

export interface Discovered {
  /** The absolute paths of the Compose files, in the order in which they are merged. */
  readonly files: readonly string[];
  readonly directory: string;
  readonly variables: ComposeVariables;
}

export function splitList(text: string | undefined, separator = ','): string[] {
  return (text ?? '')
    .split(separator)
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

export function discoverProject(options: ProjectOptions, loading: Loading): Discovered {
  const { workingDirectory, environment } = options;
  const resolve = (name: string): string =>
    path.resolve(workingDirectory, name === '-' ? '/dev/stdin' : name);
  const isDirectory = (name: string): boolean => loading.kindOf(name, '') === 'directory';
  const paths = (options.paths.length > 0 ? options.paths : ['.']).map(resolve);
  const chosen = options.projectDirectory === undefined ? undefined : resolve(options.projectDirectory);
  if (chosen !== undefined && !isDirectory(chosen))
    loading.abort('--project-directory', `${loading.displayName(chosen)} is not a directory`);
  const directoryOf = (name: string): string =>
    chosen ??
    (isDirectory(name) ? name : descriptorAt(name) === undefined ? path.dirname(name) : workingDirectory);

  const caller: VariableLookup = (name) => (Object.hasOwn(environment, name) ? environment[name] : undefined);
  const hasFlag = (options.envFiles?.length ?? 0) > 0;
  const named = (hasFlag ? options.envFiles! : splitList(caller('COMPOSE_ENV_FILES'))).map((name) => ({
    file: resolve(name),
    culprit: hasFlag ? '--env-file' : 'COMPOSE_ENV_FILES',
  }));
  const readsDotEnv = named.length === 0 && !/^(?:1|t|true)$/i.test(caller('COMPOSE_DISABLE_ENV_FILE') ?? '');
  const start = directoryOf(paths[0]!);
  const variables = variablesWithEnvFiles(caller, readsDotEnv ? start : named, '', loading);

  const files = paths.flatMap((name) =>
    isDirectory(name) ? filesOfDirectory(name, variables, loading) : [name],
  );
  // COMPOSE_FILE can point to another directory, whose `.env` is then read too.
  const directory = directoryOf(files[0]!);
  return {
    files,
    directory,
    variables:
      readsDotEnv && directory !== start
        ? variablesWithEnvFiles(variables, directory, '', loading)
        : variables,
  };
}

function filesOfDirectory(directory: string, variables: VariableLookup, loading: Loading): string[] {
  const listed = splitList(variables('COMPOSE_FILE'), variables('COMPOSE_PATH_SEPARATOR') || path.delimiter);
  if (listed.length > 0) {
    const files = listed.map((name) => path.resolve(directory, name));
    for (const file of files) loading.read(file, 'COMPOSE_FILE');
    return files;
  }
  const files = loading.attempt('', () => defaultFiles(directory, loading.files));
  if (files.length === 0)
    loading.abort(
      loading.displayName(directory),
      `has none of ${DEFAULT_NAMES.join(', ')}. Name the Compose file`,
    );
  for (const other of DEFAULT_NAMES.map((name) => path.join(directory, name)))
    if (other !== files[0] && loading.kindOf(other, '') !== undefined)
      loading.warn(
        loading.displayName(other),
        `is not read, since ${path.basename(files[0]!)} comes first. Remove one, or name both with -f`,
      );
  return files;
}
