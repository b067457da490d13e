/** Reads the services and jobs of files and directories. Every fault is reported with its file and line. */
import path from 'node:path';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  keyPathOf,
  keyed,
  parseDocuments,
  readDocuments,
  readText,
  type KeyPath,
  type Problem,
  type SourceDocument,
} from '../../../base/documents/index.js';
import { descriptorAt } from '../../../base/documents/input/index.js';
import {
  LOCAL_FILES,
  defaultFiles,
  isComposeText,
  loadProject,
  type LoadedProject,
} from '../compose/load/index.js';
import {
  findCycle,
  findWaitCycle,
  launchProblems,
  localUpload,
  pastScheduleWarnings,
  specRefusals,
  type Spec,
} from '../../spec/index.js';
import { groupExpander } from '../../spec/marathon/index.js';
import { namesComposeProject } from './compose-paths.js';
import { loadComposeText, type ImageAnswers } from './compose-text.js';
import { storedKind } from '../../spec/compat/index.js';
import { composeNames, composeSpecs, type ComposeSpecs } from './compose.js';
import { foreignText } from './foreign.js';
import { readContents } from './formats.js';
import { isDirectory, listFiles } from './list-files.js';
import type { LoadedSpec } from './loaded.js';
import type { ReadIncluded } from './native.js';
import { badSpecError } from './refusal.js';
import { readVariables, type VariableSources } from './variable-sources.js';
import { SpecVariables } from './variables.js';

/** The flags that apply only to Compose files. */
export interface ComposeOptions {
  readonly projectName?: string;
  readonly projectDirectory?: string;
  readonly profile?: readonly string[];
  readonly envFile?: readonly string[];
  /** The role to use in place of the default role. */
  readonly role?: string;
}

export interface SpecLoadOptions extends VariableSources, ComposeOptions {
  /** The variables that a Compose file sees. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /**
   * Whether directories without a spec are accepted. An empty file or pipe is always refused, since it is more likely
   * the output of a program that failed.
   */
  readonly allowEmpty?: boolean;
}

export interface SpecFiles {
  readonly loaded: LoadedSpec[];
  /** The warnings that belong to no single spec, such as those about variables. */
  readonly warnings: readonly string[];
  /** The mapped project, if the files are Compose files. */
  readonly compose?: ComposeSpecs;
}

interface FileResult {
  readonly loaded: (LoadedSpec & { readonly marathon: boolean })[];
  readonly faults: string[];
}

const PURPOSE = {
  code: 'BAD_SPEC',
  noun: 'spec',
  freeText: /^(?:command|cmd|args|env|labels|annotations|description|content|uris)$/,
  recognize: foreignText,
} as const;

function placeIn(document: SourceDocument, key: KeyPath): string {
  return `${document.name}: line ${document.lineOf(key) ?? document.firstLine}`;
}

/** Reads the specs of one file, and adds the files that its `from` and `envFile` keys name to `included`. */
function readFile(name: string, included: Set<string>, variables: SpecVariables): FileResult {
  const directory = descriptorAt(name) === undefined ? path.dirname(name) : '.';
  const read = (from: string): string => {
    const file = path.isAbsolute(from) ? from : path.join(directory, from);
    included.add(path.resolve(file));
    return readText(file, PURPOSE);
  };
  return readSource(name, () => readDocuments(name, PURPOSE), read, variables, directory);
}

/**
 * Reads the specs of a file or a text. `directory` is the base of local paths; without it, a spec may not name a
 * directory to upload.
 */
function readSource(
  name: string,
  documents: () => SourceDocument[],
  read: ReadIncluded,
  variables: SpecVariables,
  directory?: string,
): FileResult {
  const result: FileResult = { loaded: [], faults: [] };
  try {
    for (const document of documents()) {
      const unfilled = variables.fill(document.content);
      const { found, problems } =
        unfilled.length > 0 ? { found: [], problems: unfilled } : readContents(document.content, read);
      const lineOf = ({ at, path }: (typeof problems)[number]): number => document.lineOf(at ?? path) ?? 0;
      for (const problem of problems.toSorted((a, b) => lineOf(a) - lineOf(b)))
        result.faults.push(`${placeIn(document, problem.at ?? problem.path)}: ${keyed(problem)}`);
      // These warnings are about the text and not about a key, so the document's first spec carries them.
      const ofText = document.warnings.map((text) => `${name}: ${text}`);
      for (const { spec: written, marathon, placeOf, warnings } of found) {
        const spec = directory === undefined ? written : withUploadFrom(directory, written);
        const locate = (key: KeyPath): string => placeIn(document, placeOf(key));
        const placed = (problem: Problem): string => `${locate(problem.path)}: ${keyed(problem)}`;
        const refusals = specRefusals(spec).filter(
          ({ path }) => path[0] !== 'upload' || directory === undefined || localUpload(spec) === undefined,
        );
        result.faults.push(...[...refusals, ...launchProblems(spec)].map(placed));
        const doubts = [...warnings, ...pastScheduleWarnings(spec, Date.now())];
        result.loaded.push({
          spec,
          marathon,
          locate,
          warnings: [...ofText.splice(0), ...doubts.map(placed)],
        });
      }
    }
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    result.faults.push(error.message);
  }
  return result;
}

/** Resolves a spec's `upload` against `directory`. A leading `./` keeps the result from being read as an upload's id. */
function withUploadFrom(directory: string, spec: Spec): Spec {
  const local = localUpload(spec);
  if (local === undefined || path.isAbsolute(local)) return spec;
  const joined = path.join(directory, local);
  return { ...spec, upload: /^(?:\/|\.\.?(?:\/|$))/.test(joined) ? joined : `./${joined}` };
}

/**
 * Drops the results of non-spec files inside uploaded directories, such as a program's `package.json`. A directory that
 * contains the uploading spec's own file is exempt, since it may hold other specs.
 */
function withoutUploadedFiles<T extends FileResult & { readonly name: string }>(
  results: readonly T[],
  named: readonly string[],
): T[] {
  const isIn = (directory: string, name: string): boolean =>
    path.resolve(name).startsWith(path.join(path.resolve(directory), '/'));
  const uploaded = results.flatMap(({ name, loaded }) =>
    loaded.flatMap(({ spec }) => localUpload(spec) ?? []).filter((directory) => !isIn(directory, name)),
  );
  return results.filter(
    ({ name, loaded }) =>
      loaded.length > 0 || named.includes(name) || !uploaded.some((directory) => isIn(directory, name)),
  );
}

function faultsBetween(loaded: readonly LoadedSpec[]): string[] {
  return (['service', 'job'] as const).flatMap((kind) => {
    const byName = new Map<string, LoadedSpec>();
    const faults: string[] = [];
    for (const one of loaded.filter(({ spec }) => spec.kind === kind)) {
      const first = byName.get(one.spec.name);
      if (first === undefined) byName.set(one.spec.name, one);
      else
        faults.push(
          `${one.locate(['name'])}: the ${kind} ${one.spec.name} is already defined in ${first.locate(['name'])}`,
        );
    }
    const cycle = findCycle([...byName.values()].map(({ spec }) => spec));
    const key = kind === 'job' ? 'parents' : 'dependsOn';
    if (cycle !== undefined)
      faults.push(`${byName.get(cycle[0]!)?.locate([key])}: ${key}: there is a cycle: ${cycle.join(' → ')}`);
    return faults;
  });
}

function waitFaults(loaded: readonly LoadedSpec[]): string[] {
  const cycle = findWaitCycle(loaded.map(({ spec }) => spec));
  const first = loaded.find(({ spec }) => spec === cycle?.specs[0]);
  return first === undefined
    ? []
    : [`${first.locate(['dependsOn'])}: dependsOn: there is a cycle: ${cycle!.text}`];
}

/**
 * Loads the specs of files and directories. `-` is standard input, and an empty list means the working directory's
 * Compose file. Throws BAD_SPEC with every fault that it finds, or if there is no spec at all.
 */
export function loadSpecFiles(given: readonly string[], options: SpecLoadOptions = {}): SpecFiles {
  const source = findProject(given, options);
  if (source === null) return loadNative(pathsOf(given), options);
  const compose = composeSpecs(source, options.role === undefined ? {} : { role: options.role });
  if (compose.loaded.length === 0) {
    const remedy = source.inactiveServices.length > 0 ? '; choose a profile with --profile' : '';
    throw badSpecError([`the project ${source.project.name} has no active service${remedy}`]);
  }
  return { loaded: compose.loaded, warnings: compose.warnings, compose };
}

/**
 * Returns only the kinds and names that the files define, for a command that deletes them. It takes the same paths as
 * `loadSpecFiles`.
 */
export function loadSpecNames(
  given: readonly string[],
  options: SpecLoadOptions,
): {
  readonly defined: Pick<Spec, 'kind' | 'name'>[];
  readonly warnings: readonly string[];
  readonly isCompose: boolean;
} {
  const source = findProject(given, options);
  if (source !== null) return { defined: composeNames(source), warnings: source.warnings, isCompose: true };
  const { loaded, warnings } = loadNative(pathsOf(given), options);
  return { defined: loaded.map(({ spec: { kind, name } }) => ({ kind, name })), warnings, isCompose: false };
}

function pathsOf(given: readonly string[]): string[] {
  return given.map((name) => (name === '-' ? '/dev/stdin' : name));
}

/** Loads the Compose project that the paths name, or returns null if they name specs. */
function findProject(given: readonly string[], options: SpecLoadOptions): LoadedProject | null {
  const names = pathsOf(given);
  if (names.length === 0 && !hasComposeFile(options.environment))
    throw new TepuiError(
      'USAGE',
      'there is no compose.yaml in this directory: name the files with -f, --file',
    );
  if (names.length === 0) return loadCompose(['.'], options);
  if (namesComposeProject(names, (directory) => readsAsSpecs(directory, options)))
    return loadCompose(names, options);
  const { projectName, projectDirectory, profile, envFile, role } = options;
  if ((projectName ?? projectDirectory ?? profile ?? envFile ?? role) !== undefined)
    throw new TepuiError(
      'USAGE',
      `--project-name, --project-directory, --profile, --env-file and --role are for Compose files, and ${given[0]} is none. Specs take --var and --var-file`,
    );
  return null;
}

/** Returns whether the working directory has a Compose file, or COMPOSE_FILE names one. */
export function hasComposeFile(environment: SpecLoadOptions['environment'] = {}): boolean {
  return Boolean(environment['COMPOSE_FILE']) || defaultFiles('.', LOCAL_FILES).length > 0;
}

function loadCompose(paths: readonly string[], options: SpecLoadOptions): LoadedProject {
  const { environment = {}, projectName, projectDirectory, envFile, profile } = options;
  if ((options.var ?? options.varFile) !== undefined)
    throw new TepuiError(
      'USAGE',
      '--var and --var-file are for specs. A Compose file takes its variables from the environment, .env and --env-file',
    );
  return loadProject(
    {
      paths,
      workingDirectory: path.resolve(),
      environment,
      projectName,
      projectDirectory,
      envFiles: envFile,
      profiles: profile,
    },
    LOCAL_FILES,
  );
}

function readsAsSpecs(directory: string, options: SpecLoadOptions): boolean {
  try {
    return loadNative([directory], options).loaded.length > 0;
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    return false;
  }
}

function loadNative(names: readonly string[], options: SpecLoadOptions): SpecFiles {
  const { variables, warnings } = readVariables(options);
  const included = new Set(options.varFile?.map((name) => path.resolve(name)));
  const results = listFiles(names)
    .map((name) => ({ name, ...readFile(name, included, variables) }))
    // Skip the YAML files that specs include or that hold variables, unless the user has named them.
    .filter(({ name }) => names.includes(name) || !included.has(path.resolve(name)));
  const loaded = joinResults(
    names,
    withoutUploadedFiles(results, names),
    options.allowEmpty === true && names.every(isDirectory),
  );
  return { loaded, warnings: [...warnings, ...variables.unusedWarnings()] };
}

/** Loads the specs of a text that a client sent. It runs in a master, so it refuses every key that would read a file. */
export function loadText(name: string, text: string, answers: ImageAnswers = {}): LoadedSpec[] {
  if (isComposeText(text)) return loadComposeText(name, text, answers);
  const read = (): never => {
    throw new TepuiError(
      'BAD_SPEC',
      'names a local file, which only the command line can read. Write what the file contains into the spec, or use `tepui apply`',
    );
  };
  return joinResults(
    [name],
    [readSource(name, () => parseDocuments(name, Buffer.from(text), PURPOSE), read, new SpecVariables())],
  );
}

function joinResults(
  names: readonly string[],
  results: readonly FileResult[],
  mayBeEmpty = false,
): LoadedSpec[] {
  const all = results.flatMap(({ loaded }) => loaded);
  const services = all.flatMap(({ spec }) => (spec.kind === 'service' ? [spec.name] : []));
  const loaded = all.map(({ spec, marathon, ...rest }) => ({
    spec: marathon && spec.kind === 'service' ? groupExpander(services)(spec) : spec,
    ...rest,
  }));
  const faults = [...results.flatMap((one) => one.faults), ...faultsBetween(loaded), ...waitFaults(loaded)];
  if (faults.length > 0) throw badSpecError(faults);
  if (loaded.length === 0 && !mayBeEmpty)
    throw badSpecError([`${names.join(', ')}: there is no service or job here`]);
  return loaded;
}

/** Returns the specs that `loadSpecFiles` finds without variables or other options. */
export function loadSpecs(given: readonly string[]): LoadedSpec[] {
  return loadSpecFiles(given).loaded;
}

/**
 * Adds file and line to a master's refusal, whose lines begin with `service NAME: KEY: `. Other errors are returned
 * unchanged.
 */
export function withPlaces(error: unknown, loaded: readonly LoadedSpec[]): unknown {
  if (!(error instanceof TepuiError) || !['INVALID_ARGUMENT', 'UNSUPPORTED'].includes(error.code))
    return error;
  const lines = error.message.split('\n');
  const placed = lines.map((line) => {
    const [, kind, name, key = ''] = /^(service|job|volume) (\S+): (?:([\w.-]+): )?/.exec(line) ?? [];
    const source = loaded.find(({ spec }) => spec.kind === storedKind(kind) && spec.name === name);
    return source === undefined ? line : `${source.locate(keyPathOf(key))}: ${line}`;
  });
  return placed.some((line, i) => line !== lines[i]) ? badSpecError(placed) : error;
}
export type { BuildNeed, VolumeNeed } from '../compose/map/index.js';
export { DEFAULT_ROLE, type ComposeAnswers } from '../compose/map/index.js';
export { REPLICA_VOLUME_PREFIX, imageVolumePrefix } from '../compose/map/names.js';
export { ANCHOR_PATH, isHostDataPath } from '../compose/map/volumes/host-data.js';
export { badSpecError } from './refusal.js';
export { composeLines, composeSpecs, refuseUploads, type ComposeSpecs } from './compose.js';
export type { LoadedSpec } from './loaded.js';
export { listFiles } from './list-files.js';
export { toPlainJson } from './formats.js';
export { readNative } from './native.js';
export type { VariableSources } from './variable-sources.js';
export { specFileReplacer, escapeVariables } from './variables.js';
export { localImageName } from '../compose/map/build.js';
export type { ImageAnswers } from './compose-text.js';
