/** Reads Compose files as Compose does, and gives the canonical project. */
import path from 'node:path';
import { quoted, type KeyPath, type VariableLookup } from '../../../../base/documents/index.js';
import { Assembler } from './assemble.js';
import { completeProject, type ComposeSelection } from './complete.js';
import { discoverProject, splitList } from './discover.js';
import { NO_FILES, type ProjectFiles } from './files.js';
import type { LoadedProject, ProjectOptions } from './loaded.js';
import { Loading } from './loading.js';
import type { ComposeProject } from './project.js';
import { spelling } from './readers.js';
import { childAt, nearestTree, toPlain, type YamlOrigin, type YamlTree } from './tree.js';
import { interpolateTree, parseTrees } from './yaml.js';

export { LOCAL_FILES, type FileFacts, type ProjectFiles } from './files.js';
export type { LoadedProject, SourceLine, ProjectOptions } from './loaded.js';
export type * from './project.js';
export { defaultFiles, isComposeFile, isComposeText } from './recognize.js';

/** A placeholder for the directory of a project that was sent as text, and so has none. */
const NO_DIRECTORY = '/project';
const NAME_VARIABLE = 'COMPOSE_PROJECT_NAME';

/** Loads a project from its files. Throws BAD_SPEC with one line for each fault, as `compose.yaml: line 7: key: text`. */
export function loadProject(options: ProjectOptions, files: ProjectFiles): LoadedProject {
  const loading = new Loading(files, options.workingDirectory);
  const found = discoverProject(options, loading);
  const { directory } = found;
  // The variables that the loader sets itself. The project's name is read from the files, and is then a variable in
  // them.
  const own = new Map<string, string>();
  // Supply PWD if it is missing. Only shells set it, and sudo removes it.
  if (found.variables('PWD') === undefined) own.set('PWD', options.workingDirectory);
  const { fromPwd } = found.variables;
  const variables = Object.assign((key: string) => own.get(key) ?? found.variables(key), { fromPwd });
  const assembler = new Assembler(loading);
  const documents = found.files.flatMap((file) => assembler.parse(file, { directory, variables }, ''));
  const label = found.files.map((file) => loading.displayName(file)).join(', ');
  const name =
    checkedName(options.projectName, '--project-name', loading) ??
    checkedName(variables(NAME_VARIABLE), NAME_VARIABLE, loading) ??
    nameInFiles(documents, loading) ??
    normalizeName(path.basename(directory)) ??
    loading.abort(
      label,
      "the directory's name gives no name for the project. Add `name: shop` at the top (CLI: --project-name)",
    );
  own.set(NAME_VARIABLE, name);
  const given = options.profiles ?? [];
  const profiles = given.length > 0 ? given : splitList(variables('COMPOSE_PROFILES'));
  return finish(
    assembler.assemble(documents, directory),
    label,
    directory,
    { name, profiles, variables },
    loading,
  );
}

/** Loads a project from text that a client sent, without reading any file or variable. The text must have a `name`. */
export function loadProjectText(label: string, text: string): LoadedProject {
  const loading = new Loading(NO_FILES);
  const own = new Map<string, string>();
  const variables: VariableLookup = (key) => own.get(key);
  const documents = parseTrees(
    Buffer.from(text),
    { file: label, directory: NO_DIRECTORY, variables },
    loading,
  );
  const name =
    nameInFiles(documents, loading) ??
    loading.abort(
      documents[0] ?? label,
      'a Compose project needs a name here. Add a line such as `name: shop` at the top',
    );
  own.set(NAME_VARIABLE, name);
  const merged = new Assembler(loading).assemble(documents, NO_DIRECTORY);
  return finish(merged, label, NO_DIRECTORY, { name, profiles: [], variables }, loading);
}

function normalizeName(written: string): string | undefined {
  return (
    written
      .toLowerCase()
      .replaceAll(/[^a-z\d_-]/g, '')
      .replace(/^[_-]+/, '') || undefined
  );
}

function checkedName(name: string | undefined, source: string, loading: Loading): string | undefined {
  if (name === undefined || name === '' || normalizeName(name) === name) return name || undefined;
  return loading.abort(
    source,
    `${quoted(name)} must have only lower-case letters, digits, dashes and underscores, and begin with a letter or digit`,
  );
}

function nameInFiles(documents: readonly YamlTree[], loading: Loading): string | undefined {
  const written = documents
    .flatMap((document) => childAt(document, 'name') ?? [])
    .findLast((name) => !/^(?:|~|null)$/.test(spelling(name) ?? ''));
  if (written === undefined) return undefined;
  const text = spelling(interpolateTree(written, loading))!;
  loading.throwFaults();
  const name = normalizeName(text);
  if ((name ?? '') !== text.toLowerCase())
    loading.warn(
      written,
      `${name === undefined ? 'is ignored' : `becomes ${name}`}: a project's name has only letters from a to z, digits, dashes and underscores`,
    );
  return name;
}

function finish(
  merged: YamlTree | undefined,
  label: string,
  directory: string,
  selection: ComposeSelection,
  loading: Loading,
): LoadedProject {
  if (merged === undefined) return loading.abort(label, 'is empty. A Compose file has `services`');
  const { tree, inactiveServices } = completeProject(merged, selection, loading);
  const originAt = (key: KeyPath): YamlOrigin => nearestTree(tree, key).origin;
  return {
    project: toPlain(tree) as ComposeProject,
    directory,
    files: loading.files,
    filesRead: [...loading.contents.keys()],
    inactiveServices,
    warnings: [...loading.warnings],
    locate: (key) => ({ file: originAt(key).scope.file, line: originAt(key).line }),
    writtenPath: (key) => childAt(tree, ...key)?.written,
    startsWithPwd: (key) => originAt(key).startsWithPwd === true,
    isFilled: (key) => originAt(key).isFilled === true,
    directoryAt: (key) => originAt(key).scope.directory,
    variableAt: (key, name) => originAt(key).scope.variables(name),
  };
}
