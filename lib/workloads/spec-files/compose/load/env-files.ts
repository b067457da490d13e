/** Reads files of `NAME=value` lines: `.env` for interpolation, and a service's `env_file` and `label_file`. */
import path from 'node:path';
import { parseEnvFile, parsePlainText, type VariableLookup } from '../../../../base/documents/index.js';
import type { Culprit, Loading } from './loading.js';
import {
  childAt,
  derivedValue,
  entriesOf,
  itemsOf,
  mapChildren,
  mapField,
  textAt,
  withFields,
  type YamlTree,
} from './tree.js';
import { startsWithPwd, type ComposeVariables } from './variables.js';

interface NamedFile {
  readonly file: string;
  readonly culprit: Culprit;
  readonly raw?: boolean;
}

interface Variable {
  readonly value: string;
  /** The name of the file that sets the variable, as messages show it. */
  readonly file: string;
  readonly line: number;
  readonly references: readonly string[];
}

/** Reads the variables of several files. A later file overrides an earlier one, and can refer to its variables. */
function readEnvFiles(
  files: readonly NamedFile[],
  inherited: VariableLookup,
  loading: Loading,
  defaults: ReadonlyMap<string, string> = new Map(),
): Map<string, Variable> {
  const variables = new Map<string, Variable>();
  const known = new Map(defaults);
  for (const { file, culprit, raw = false } of files) {
    const name = loading.displayName(file);
    const bytes = loading.read(file, culprit);
    const text = loading.attempt(culprit, () =>
      parsePlainText(name, bytes, { code: 'BAD_SPEC', noun: 'variable' }),
    );
    const { values, lineOf, references, problems, warnings } = parseEnvFile(text, {
      raw,
      known,
      inherited,
    });
    for (const { line, text } of problems) loading.refuse(`${name}: line ${line}`, text);
    for (const { line, text } of warnings) loading.warn(`${name}: line ${line}`, text);
    for (const [key, value] of values) {
      loading.count(culprit, 1, value.length);
      known.set(key, value);
      variables.set(key, { value, file: name, line: lineOf.get(key)!, references: references.get(key)! });
    }
  }
  return variables;
}

/**
 * Returns a lookup that tries `outer` first, and then the files in `from`. If `from` is a directory, its `.env` is read
 * if it exists.
 */
export function variablesWithEnvFiles(
  outer: ComposeVariables,
  from: readonly NamedFile[] | string,
  culprit: Culprit,
  loading: Loading,
): ComposeVariables {
  const files =
    typeof from === 'string'
      ? [{ file: path.join(from, '.env'), culprit }].filter(
          ({ file }) => (loading.kindOf(file, culprit) ?? 'directory') !== 'directory',
        )
      : from;
  const { workingDirectory } = loading;
  const defaults = new Map<string, string>(workingDirectory === undefined ? [] : [['PWD', workingDirectory]]);
  const variables = readEnvFiles(files, outer, loading, defaults);
  loading.throwFaults();
  const lookUp: VariableLookup = (name) => outer(name) ?? variables.get(name)?.value;
  const fromPwd = new Set(outer.fromPwd);
  const withDefaults = Object.assign((name: string) => lookUp(name) ?? defaults.get(name), { fromPwd });
  for (const [name, { value, references }] of variables)
    if (outer(name) === undefined && startsWithPwd(value, references, withDefaults)) fromPwd.add(name);
  return Object.assign(lookUp, { fromPwd });
}

/** Adds the variables from the files of `fileKey` to the section `key`, whose own entries win, and removes `fileKey`. */
function withFileEntries(
  service: YamlTree,
  key: string,
  fileKey: string,
  variables: ReadonlyMap<string, Variable>,
): YamlTree {
  const reference = childAt(service, fileKey);
  if (reference === undefined) return service;
  const fromFiles = [...variables].map(([name, { value, file, line }]): [string, YamlTree] => [
    name,
    { value, origin: { scope: { ...reference.origin.scope, file }, line, path: [name] } },
  ]);
  const own = childAt(service, key);
  const entries = new Map([...fromFiles, ...entriesOf(own)]);
  return withFields(service, {
    [fileKey]: undefined,
    [key]: entries.size === 0 ? own : derivedValue(own ?? reference, entries),
  });
}

/** Fills each entry that has no value from the caller's variable of that name. It stays null if there is none. */
export function withInherited(section: YamlTree): YamlTree {
  return mapChildren(section, (child, name) =>
    child.value === null ? derivedValue(child, child.origin.scope.variables(name) ?? null) : child,
  );
}

/** Resolves `environment`, `env_file` and `label_file`. */
export function withVariables(
  written: YamlTree,
  projectVariables: VariableLookup,
  loading: Loading,
): YamlTree {
  const service = mapField(written, 'environment', withInherited);
  const envFiles = itemsOf(childAt(service, 'env_file')).flatMap((entry): NamedFile[] => {
    const file = textAt(entry, 'path')!;
    if (loading.kindOf(file, entry) !== undefined)
      return [{ file, culprit: entry, raw: textAt(entry, 'format') === 'raw' }];
    if (childAt(entry, 'required')?.value !== false)
      loading.refuse(
        entry,
        `${loading.displayName(file)} does not exist. Create it, or write {path: …, required: false}`,
      );
    return [];
  });
  const labelFiles = itemsOf(childAt(service, 'label_file')).map((entry) => ({
    file: textAt(entry)!,
    culprit: entry,
  }));
  const variables = readEnvFiles(
    envFiles,
    (name) => projectVariables(name) ?? textAt(service, 'environment', name),
    loading,
  );
  const labels = readEnvFiles(labelFiles, () => undefined, loading);
  return withFileEntries(
    withFileEntries(service, 'environment', 'env_file', variables),
    'labels',
    'label_file',
    labels,
  );
}
