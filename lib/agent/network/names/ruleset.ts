// An nftables table as data, and the script that turns one into another.

export interface NamedSet {
  readonly kind: 'set' | 'map';
  /** The type declaration, such as `type ipv4_addr`. It must never change for one set name. */
  readonly type: string;
  /** From each key to its value, which is empty in a set. */
  readonly elements: Map<string, string>;
  /** Set if nft may be unable to delete single keys, such as vanished cgroups. A new value or a deletion refills the set. */
  readonly edition?: string;
}

export interface Ruleset {
  readonly sets: Map<string, NamedSet>;
  /** The lines of each chain, which must never change for one chain name. A chain comes after those that it jumps to. */
  readonly chains: Map<string, readonly string[]>;
}

const EMPTY: Ruleset = { sets: new Map(), chains: new Map() };

/**
 * Returns the `nft -f` script that turns `before` into `after` in one transaction, or '' if they are equal. Without
 * `before`, it replaces the table.
 */
export function nftUpdateScript(before: Ruleset | null, after: Ruleset, table: string): string {
  const { sets, chains } = before ?? EMPTY;
  const newChains = missingFrom(chains, after.chains);
  const oldChains = missingFrom(after.chains, chains).reverse();
  return [
    ...(before === null ? ['add', 'delete', 'add'].map((verb) => `${verb} table ${table}`) : []),
    ...missingFrom(sets, after.sets).map(
      ([name, set]) => `add ${set.kind} ${table} ${name} { ${set.type}; }`,
    ),
    ...newChains.flatMap(([name, lines]) => chainCommands(`${table} ${name}`, lines)),
    ...[...after.sets].flatMap(([name, set]) => elementCommands(`${table} ${name}`, sets.get(name), set)),
    ...oldChains.flatMap(([name]) => [`flush chain ${table} ${name}`, `delete chain ${table} ${name}`]),
    ...missingFrom(after.sets, sets).map(([name, { kind }]) => `delete ${kind} ${table} ${name}`),
  ].join('\n');
}

function missingFrom<T>(known: ReadonlyMap<string, T>, all: ReadonlyMap<string, T>): [string, T][] {
  return [...all].filter(([name]) => !known.has(name));
}

function chainCommands(name: string, lines: readonly string[]): string[] {
  const hook = lines[0]?.startsWith('type ') === true ? lines[0] : undefined;
  return [
    `add chain ${name}${hook === undefined ? '' : ` { ${hook}; }`}`,
    ...lines.slice(hook === undefined ? 0 : 1).map((rule) => `add rule ${name} ${rule}`),
  ];
}

function elementCommands(
  name: string,
  before: NamedSet | undefined,
  { kind, elements, edition }: NamedSet,
): string[] {
  const gone: string[] = [];
  const added: string[] = [];
  for (const [key, value] of before?.elements ?? []) if (elements.get(key) !== value) gone.push(key);
  for (const [key, value] of elements)
    if (before?.elements.get(key) !== value) added.push(value === '' ? key : `${key} : ${value}`);
  if (before !== undefined && edition !== undefined && (gone.length > 0 || edition !== before.edition))
    return [`flush ${kind} ${name}`, ...elementCommands(name, undefined, { kind, type: '', elements })];
  return [
    ...(gone.length === 0 ? [] : [`delete element ${name} { ${gone.join(', ')} }`]),
    ...(added.length === 0 ? [] : [`add element ${name} { ${added.join(', ')} }`]),
  ];
}
