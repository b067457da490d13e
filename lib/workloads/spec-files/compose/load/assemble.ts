/** Joins the files of a project into one tree, with what they `include` and what their services `extends`. */
import path from 'node:path';
import type { VariableLookup } from '../../../../base/documents/index.js';
import { variablesWithEnvFiles } from './env-files.js';
import { describePlace, type Culprit, type Loading } from './loading.js';
import { merge, withTagsResolved } from './merge.js';
import { composeFile } from './schema.js';
import {
  childAt,
  derivedValue,
  entriesOf,
  itemsOf,
  mapChildren,
  mapField,
  measureTree,
  textAt,
  withFields,
} from './tree.js';
import type { Scope, YamlTree } from './tree.js';
import { interpolateTree, parseTrees } from './yaml.js';

const MAX_DOCUMENTS = 500;
const MAX_CHAIN = 32;
const RESOURCES = ['services', 'networks', 'volumes', 'secrets', 'configs', 'models'];

/** The base directory for relative paths, and the variables, that the files of one project share. */
export type ProjectScope = Omit<Scope, 'file'>;

export class Assembler {
  private readonly loading: Loading;
  private documentCount = 0;
  /** The files that are being included, outermost first. */
  private readonly including: string[] = [];
  /** Caches the parsed files that `extends` names, separately for each project's variables. */
  private readonly extended = new Map<VariableLookup, Map<string, YamlTree | undefined>>();

  constructor(loading: Loading) {
    this.loading = loading;
  }

  parse(file: string, setting: ProjectScope, culprit: Culprit): YamlTree[] {
    const { loading } = this;
    return parseTrees(loading.read(file, culprit), { ...setting, file: loading.displayName(file) }, loading);
  }

  /** Merges documents into one project, with `include` and `extends` resolved. Returns undefined if there are none. */
  assemble(documents: readonly YamlTree[], directory: string): YamlTree | undefined {
    const project = mergeAll(
      this.read(documents).map((document) => {
        this.including.push(document.origin.scope.file);
        const whole = this.withIncludes(document);
        this.including.pop();
        return mapField(whole, 'services', (services) =>
          services.tag === 'reset'
            ? services
            : mapChildren(services, (service) => this.withBase(service, whole, [])),
        );
      }),
    );
    return (
      project &&
      mapField(project, 'services', (all) => mapChildren(all, (one) => withContext(one, directory)))
    );
  }

  private read(documents: readonly YamlTree[]): YamlTree[] {
    const { loading } = this;
    this.documentCount += documents.length;
    if (this.documentCount > MAX_DOCUMENTS)
      loading.abort(
        documents.at(-1)!,
        `the project has more than ${MAX_DOCUMENTS} Compose files and documents. Split it into several projects`,
      );
    const interpolated = documents.map((document) => interpolateTree(document, loading));
    loading.throwFaults();
    const read = interpolated.flatMap((document) => {
      if (isFirstFormat(document))
        return (
          loading.refuse(
            document,
            'this is the format of Compose 1.5 and older. Indent the services under a `services:` key',
          ) ?? []
        );
      return composeFile(document, loading) ?? [];
    });
    loading.throwFaults();
    return read;
  }

  /**
   * Resolves `include`. The document's own definitions override included ones, and earlier includes override later
   * ones.
   */
  private withIncludes(document: YamlTree): YamlTree {
    const entries = childAt(document, 'include');
    return (entries?.tag === 'reset' ? [] : itemsOf(entries)).reduce(
      (result, entry) => {
        const included = this.include(entry);
        if (included === undefined) return result;
        for (const [name, service] of entriesOf(childAt(included, 'services'))) {
          const other = childAt(result, 'services', name)?.origin;
          if (
            other !== undefined &&
            other.scope !== document.origin.scope &&
            other.scope.file !== service.origin.scope.file
          )
            this.loading.warn(
              service,
              `is also defined in ${describePlace(other)}, and the two are merged. Rename one if they are different services`,
            );
        }
        return merge(
          mapChildren(included, (child, key) => (RESOURCES.includes(key) ? child : undefined)),
          result,
        );
      },
      withFields(document, { include: undefined }),
    );
  }

  private include(entry: YamlTree): YamlTree | undefined {
    const { loading } = this;
    const files = itemsOf(childAt(entry, 'path'));
    if (files.length === 0) return undefined;
    for (const file of files) {
      const name = loading.displayName(textAt(file)!);
      if (this.including.includes(name))
        loading.abort(
          entry,
          `there is a cycle: ${[...this.including, name].join(' → ')}. Remove one include`,
        );
    }
    if (this.including.length > MAX_CHAIN)
      loading.abort(entry, `includes are nested more than ${MAX_CHAIN} deep`);
    const directory = textAt(entry, 'project_directory') ?? path.dirname(textAt(files[0])!);
    const named = itemsOf(childAt(entry, 'env_file')).map((file) => ({ file: textAt(file)!, culprit: file }));
    const variables = variablesWithEnvFiles(
      entry.origin.scope.variables,
      named.length > 0 ? named : directory,
      entry,
      loading,
    );
    const documents = files.flatMap((file) => this.parse(textAt(file)!, { directory, variables }, file));
    return this.assemble(documents, directory);
  }

  /** Resolves a service's `extends`. `chain` lists the services that extend this one, to detect cycles. */
  private withBase(service: YamlTree, document: YamlTree, chain: readonly YamlTree[]): YamlTree {
    const { loading } = this;
    const reference = childAt(service, 'extends');
    if (reference === undefined || reference.tag === 'reset' || service.tag === 'reset') return service;
    const name = textAt(reference, 'service')!;
    const file = childAt(withTagsResolved(reference), 'file');
    const home = file === undefined ? document : this.extendedFile(file);
    const base = childAt(home, 'services', name);
    if (home === undefined || base === undefined || base.tag === 'reset') {
      const where = file === undefined ? 'this file' : loading.displayName(textAt(file)!);
      return loading.abort(
        reference,
        `${where} has no service ${name}. Correct the name, or say in which \`file\` it is`,
      );
    }
    const longer = [...chain, service];
    if (longer.includes(base)) {
      const names = [...longer, base].map(({ origin }) => origin.path.at(-1));
      loading.abort(
        reference,
        `there is a cycle: ${names.join(' → ')}. Move what they share to a service of its own`,
      );
    }
    if (longer.length > MAX_CHAIN)
      loading.abort(reference, `services extend each other more than ${MAX_CHAIN} deep`);
    const inherited = withTagsResolved(this.withBase(base, home, longer));
    loading.count(reference, ...measureTree(inherited));
    const own = { ...withFields(service, { extends: undefined }), tag: undefined };
    return { ...merge(inherited, own), tag: service.tag };
  }

  /**
   * Loads a file that `extends` names. Its paths are relative to its own directory, but it uses the variables of the
   * file that names it.
   */
  private extendedFile(reference: YamlTree): YamlTree | undefined {
    const file = textAt(reference)!;
    const { variables } = reference.origin.scope;
    const known = this.extended.get(variables) ?? new Map<string, YamlTree | undefined>();
    this.extended.set(variables, known);
    if (!known.has(file)) {
      const documents = this.read(this.parse(file, { directory: path.dirname(file), variables }, reference));
      // A single document keeps its `!reset` and `!override` tags, which apply to the bases of its own services.
      known.set(file, documents.length === 1 ? documents[0] : mergeAll(documents));
    }
    return known.get(file);
  }
}

function mergeAll(documents: readonly YamlTree[]): YamlTree | undefined {
  const [first, ...rest] = documents;
  return first && rest.reduce((base, over) => withTagsResolved(merge(base, over)), withTagsResolved(first));
}

function isFirstFormat(document: YamlTree): boolean {
  const entries = [...entriesOf(document)].filter(([key]) => !key.startsWith('x-'));
  return (
    entries.length > 0 &&
    entries.every(
      ([key, child]) =>
        !RESOURCES.includes(key) && (childAt(child, 'image') ?? childAt(child, 'build')) !== undefined,
    )
  );
}

/**
 * Fills in the default build context, which is the directory of the service's own project. An including project would
 * not know that directory.
 */
function withContext(service: YamlTree, directory: string): YamlTree {
  return mapField(service, 'build', (build) =>
    (textAt(build, 'context') ?? '') !== ''
      ? build
      : withFields(build, { context: { ...derivedValue(build, directory), written: '.' } }),
  );
}
