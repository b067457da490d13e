// Inspects the nftables tables of other software, since no rule in Tepui's tables can override their drops.
import { findTool } from '../../../base/tools/index.js';
import { cachedToolOutput, toolOutput } from './tools.js';

type Statement = Readonly<Record<string, unknown>> & {
  readonly match?: { readonly op: string; readonly left: unknown; readonly right: unknown };
  readonly jump?: { readonly target: string };
  readonly goto?: { readonly target: string };
};

interface Rule {
  readonly chain: string;
  readonly expr: readonly Statement[];
}

interface Entry {
  readonly chain?: Readonly<Record<'family' | 'table' | 'name' | 'hook' | 'policy', string>>;
  readonly rule?: Rule;
}

/** The direction of a new connection: from a container, or to a published port. */
export type Direction = 'outgoing' | 'published';

/**
 * Returns the forward chains, other than iptables', that seem to drop the device's connections, as `FAMILY TABLE
 * CHAIN`.
 */
export async function droppingChains(device: string, directions: readonly Direction[]): Promise<string[]> {
  if (findTool('nft') === undefined) return [];
  const dropping: string[] = [];
  for (const { chain } of await list('chains')) {
    if (chain?.hook !== 'forward' || chain.table.startsWith('tepui-')) continue;
    const { family, table, name, policy } = chain;
    const fullName = `${family} ${table} ${name}`;
    if (!['ip', 'inet'].includes(family) || fullName === 'ip filter FORWARD') continue;
    const rules = await rulesIn(family, table);
    const drops = (direction: Direction): boolean =>
      (verdictOf(rules, name, (one) => selects(one, device, direction)) ?? policy) === 'drop';
    if (directions.some(drops)) dropping.push(fullName);
  }
  return dropping;
}

/** Puts the device in firewalld's zone `trusted` until the next reload, unless the operator has given it a zone. */
export async function trustInFirewalld(device: string): Promise<void> {
  if (findTool('firewall-cmd') === undefined) return;
  // Read the zones with nft, since each call of firewall-cmd takes 0.4 s of CPU time.
  if (findTool('nft') === undefined)
    throw new Error('firewalld is installed, but nft is not; install nftables');
  if (!(await list('chains')).some(({ chain }) => chain?.table === 'firewalld')) return;
  const rules = await rulesIn('inet', 'firewalld');
  const hasZone = rules.some(({ expr }) => expr.some((one) => selects(one, device, 'outgoing')));
  if (rules.length > 0 && !hasZone)
    await toolOutput('firewall-cmd', ['--zone=trusted', `--change-interface=${device}`]);
}

/**
 * Estimates a chain's verdict on a connection, from the rules that have no condition or that match the connection's
 * device or NAT status. A drop with further conditions is ignored as deliberate.
 */
function verdictOf(
  rules: readonly Rule[],
  chain: string,
  isSelected: (statement: Statement) => boolean,
): 'accept' | 'drop' | undefined {
  for (const { expr } of rules.filter((rule) => rule.chain === chain)) {
    const conditions = expr.filter((one) => 'match' in one || 'limit' in one || 'xt' in one);
    if (conditions.length > 0 && !conditions.some(isSelected)) continue;
    const last = expr.at(-1) ?? {};
    if ('accept' in last) return 'accept';
    const target = (last.jump ?? last.goto)?.target;
    const verdict = target === undefined ? undefined : verdictOf(rules, target, isSelected);
    if (verdict === 'accept') return verdict;
    if (!conditions.every(isSelected)) continue;
    if (verdict === 'drop' || 'drop' in last || 'reject' in last) return 'drop';
    if ('goto' in last || 'return' in last) break;
  }
  return undefined;
}

function selects({ match }: Statement, device: string, direction: Direction): boolean {
  if (match === undefined || match.op === '!=') return false;
  const { meta, ct } = match.left as Partial<Record<'meta' | 'ct', { key: string }>>;
  const values = [(match.right as { set?: unknown }).set ?? match.right]
    .flat()
    .filter((one) => typeof one === 'string');
  if (ct?.key === 'status') return direction === 'published' && values.includes('dnat');
  return (
    meta?.key.replace(/name$/, '') === (direction === 'outgoing' ? 'iif' : 'oif') &&
    values.some((name) => (name.endsWith('*') ? device.startsWith(name.slice(0, -1)) : device === name))
  );
}

/** Returns a table's rules, or none if the table does not exist. */
async function rulesIn(family: string, table: string): Promise<Rule[]> {
  const entries = await list('table', family, table).catch(() => []);
  return entries.flatMap(({ rule }) => rule ?? []);
}

async function list(...what: string[]): Promise<Entry[]> {
  return (
    JSON.parse(await cachedToolOutput('nft', '--json', '--terse', 'list', ...what)) as { nftables: Entry[] }
  ).nftables;
}
