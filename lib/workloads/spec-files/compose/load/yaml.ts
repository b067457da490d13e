/** Turns a file into trees: aliases and merge keys are expanded, and variables replaced. */
import { isAlias, isMap, isNode, isScalar, isSeq, visit } from 'yaml';
import type { Alias, Document, Node, Scalar, YAMLMap } from 'yaml';
import { BAD_MERGE, Unquoted, interpolate, parseSyntax } from '../../../../base/documents/index.js';
import { withContinuedLinesIndented } from './continued-lines.js';
import type { Loading } from './loading.js';
import { entriesOf, isList, isSection, mapChildren } from './tree.js';
import { startsWithPwd } from './variables.js';
import type { Entries, YamlOrigin, Scope, YamlTree, YamlValue } from './tree.js';

const MAX_DEPTH = 64;
const TAGS: ReadonlyMap<string | undefined, YamlTree['tag']> = new Map([
  ['!reset', 'reset'],
  ['!override', 'override'],
]);
const PURPOSE = {
  code: 'BAD_SPEC',
  noun: 'Compose',
  // Parse leniently, so that whatever Compose accepts is accepted here too.
  lenient: true,
  freeText: /^(?:command|entrypoint|environment|labels|test|args|content)$/,
  tags: ['!reset', '!override'],
  repair: withContinuedLinesIndented,
} as const;
/** Matches scalars that Compose's parser may read as numbers or dates, although YAML 1.2 reads them as text. */
const TYPED_IN_COMPOSE = /^[-+.\d]/;

/**
 * Parses a file into one tree for each document, without replacing variables. A scalar becomes a string, or `Unquoted`
 * if it may have another type.
 */
export function parseTrees(bytes: Buffer, scope: Scope, loading: Loading): YamlTree[] {
  const { documents, lineAt } = loading.attempt('', () => parseSyntax(scope.file, bytes, PURPOSE));
  return documents.map(({ document, warnings }) => {
    for (const warning of warnings) loading.warn(scope.file, warning);
    const origin = { scope, line: lineAt(document.contents?.range[0] ?? 0), path: [] };
    return new TreeBuilder(document, lineAt, loading).build(document.contents, origin);
  });
}

class TreeBuilder {
  private readonly targets = new Map<Alias, Node>();
  private readonly open = new Set<Node>();
  private readonly lineAt: (offset: number) => number;
  private readonly loading: Loading;

  constructor(document: Document, lineAt: (offset: number) => number, loading: Loading) {
    this.lineAt = lineAt;
    this.loading = loading;
    const anchored = new Map<string, Node>();
    visit(document, {
      Value: (_, node) => void (node.anchor !== undefined && anchored.set(node.anchor, node)),
      Alias: (_, alias) => void this.targets.set(alias, anchored.get(alias.source)!),
    });
  }

  build(written: unknown, origin: YamlOrigin): YamlTree {
    const node = this.resolve(written);
    this.loading.count({ origin }, 1, isScalar(node) ? node.source?.length : 0);
    if (!isNode(node)) return { value: new Unquoted(null, ''), origin };
    if (this.open.has(node))
      this.loading.abort(
        { origin },
        'this alias is inside its own anchor. Move what they share to an `x-` key',
      );
    if (this.open.size >= MAX_DEPTH)
      this.loading.abort(
        { origin: { ...origin, path: [] } },
        `sections and aliases are nested more than ${MAX_DEPTH} deep`,
      );
    this.open.add(node);
    const value = this.buildValue(node, origin);
    this.open.delete(node);
    return { value, origin, tag: TAGS.get(node.tag) };
  }

  private resolve(node: unknown): unknown {
    return isAlias(node) ? this.targets.get(node) : node;
  }

  private buildValue(node: Node, origin: YamlOrigin): YamlValue {
    if (isMap(node)) return this.buildEntries(node, origin);
    if (isSeq(node)) return node.items.map((item, i) => this.build(item, this.originOf(item, origin, i)));
    return readScalar(node as Scalar);
  }

  /**
   * Builds a section and expands its `<<` keys. Its own keys override merged ones, and earlier merges override later
   * ones.
   */
  private buildEntries(node: YAMLMap, origin: YamlOrigin): Entries {
    const entries = new Map<string, YamlTree>();
    for (const pair of node.items) {
      const key = this.resolve(pair.key);
      const place = { origin: this.originOf(pair.key, origin) };
      if (!isScalar(key))
        this.loading.abort(place, 'a key must be text. Put a value that begins with {{ or [ in quotes');
      if (typeof key.value !== 'symbol') {
        const name = key.source ?? '';
        entries.set(name, this.build(pair.value, this.originOf(pair.key, origin, name)));
        continue;
      }
      const sources = this.resolve(pair.value);
      for (const source of isSeq(sources) ? sources.items : [sources]) {
        const merged = this.build(source, origin);
        if (!isSection(merged.value)) this.loading.abort(place, BAD_MERGE);
        for (const [name, child] of entriesOf(merged)) if (!entries.has(name)) entries.set(name, child);
      }
    }
    return entries;
  }

  private originOf(
    node: unknown,
    { scope, line, path }: YamlOrigin,
    ...step: (string | number)[]
  ): YamlOrigin {
    const offset = isNode(node) ? node.range?.[0] : undefined;
    return { scope, line: offset === undefined ? line : this.lineAt(offset), path: [...path, ...step] };
  }
}

function readScalar({ value, source = '', type, tag }: Scalar): YamlValue {
  if (tag === '!override' && type === 'PLAIN' && /^(?:|~|null)$/i.test(source))
    return new Unquoted(null, source);
  if (typeof value !== 'string') return new Unquoted(value, source);
  const mayBeTyped =
    type === 'PLAIN' && tag === undefined && TYPED_IN_COMPOSE.test(value) && !value.includes('$');
  return mayBeTyped ? new Unquoted(value, source) : value;
}

/**
 * Returns whether an unset `$name` may really be part of a password, which a warning must not show. A name counts as
 * such if it follows a letter or digit or has mixed case, unless it is all capitals.
 */
function mayBePassword(value: string, name: string): boolean {
  const at = value.indexOf(`$${name}`);
  if (at < 0 || /^[A-Z_]+$/.test(name)) return false;
  return /[a-z\d]/i.test(value.charAt(at - 1)) || (/[a-z]/.test(name) && /[A-Z]/.test(name));
}

/** Replaces the variables in values. Keys stay as they are. */
export function interpolateTree(tree: YamlTree, loading: Loading): YamlTree {
  const { value, origin } = tree;
  if (tree.tag === 'reset') return tree;
  if (isList(value) || isSection(value)) return mapChildren(tree, (child) => interpolateTree(child, loading));
  if (typeof value !== 'string' || !value.includes('$')) return tree;
  const used: string[] = [];
  const { text, unset, problem } = interpolate(value, (name) => {
    used.push(name);
    return origin.scope.variables(name);
  });
  loading.count(tree, 0, text.length);
  if (problem !== undefined) loading.refuse(tree, problem);
  for (const name of unset) {
    if (loading.workingDirectory === undefined)
      loading.refuse(
        tree,
        `needs the variable ${name}, and only the command line reads variables. Write its value or \${${name}:-default}, or $$ for a $ that is to stay`,
      );
    else
      loading.warn(
        tree,
        `${mayBePassword(value, name) ? 'a $NAME in the value' : `the variable ${name}`} is not set, and counts as empty. Set it in .env or in your environment, or write $$ for a $ that is to stay`,
      );
  }
  const isFilled = used.some((name) => Boolean(origin.scope.variables(name)));
  const isPwd = startsWithPwd(text, used, origin.scope.variables);
  return { ...tree, value: text, origin: { ...origin, isFilled, startsWithPwd: isPwd } };
}
