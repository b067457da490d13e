import { TepuiError, equalBytes } from '../../../base/primitives/index.js';
import { aclText, type WireStat, type ZooKeeper } from '../../../client/zookeeper/index.js';
import { asUsage, type Context } from '../context.js';
import { checkAddresses } from '../../../client/internal/index.js';
import { EXIT } from '../exit.js';
import { ProgressBar } from '../progress.js';
import { count, printable } from '../table.js';
import { LONG_SESSION_MS, nodePath, zooKeeperOf, type ZkFlags } from './context.js';
import { statJson } from './shapes.js';
import { inBatches, join } from './walk.js';

export interface DiffFlags extends ZkFlags {
  readonly exclude?: readonly string[];
  readonly strict?: boolean;
  readonly ignoreStat?: boolean;
}

interface Difference {
  readonly path: string;
  readonly kind: 'only-a' | 'only-b' | 'unreadable' | 'differs';
  /** `data`, `acl`, `sequence` or fields of Stat. */
  readonly fields: readonly string[];
}

interface Side {
  readonly client: ZooKeeper;
  readonly root: string;
}

interface Znode {
  readonly data: Uint8Array | null;
  readonly acl: string;
  readonly stat: WireStat;
  readonly names: readonly string[];
}

const STAT_FIELDS = ['czxid', 'mzxid', 'ctimeMs', 'mtimeMs', 'version', 'aversion'] as const;
/** The end of a session changes these. */
const SESSION_FIELDS = ['pzxid', 'cversion', 'numChildren', 'ephemeralOwner'] as const;
const PLAIN = 'plain://';
const PATHS_AT_ONCE = 1_000;

export async function diff(context: Context<DiffFlags>, first: string, second: string): Promise<number> {
  const { exclude = [], strict } = context.flags;
  const excluded = new Set([...exclude.map(nodePath), ...(strict === true ? [] : ['/zookeeper/config'])]);
  const sides = [sideOf(context, first, false), sideOf(context, second, true)] as const;
  const bar = new ProgressBar(context);
  const differences: Difference[] = [];
  let compared = 0;
  try {
    await Promise.all(sides.map(({ client }) => client.sync('/')));
    for (const pending = ['/']; pending.length > 0;) {
      await inBatches(pending.splice(-PATHS_AT_ONCE), async (path) => {
        if (excluded.has(path)) return;
        const [a, b] = await Promise.all(sides.map((side) => read(side, path, strict === true)));
        if (a === 'absent' && b === 'absent') {
          if (path === '/') throw new TepuiError('NO_NODE', 'the path exists on neither side');
          return;
        }
        compared++;
        const found = compare(path, a!, b!, context.flags);
        if (found !== null) differences.push(found);
        if (typeof a !== 'object' || typeof b !== 'object') return;
        for (const name of new Set([...a.names, ...b.names])) pending.push(join(path, name));
      });
      bar.update(compared, null, 'znodes compared');
    }
  } finally {
    bar.clear();
    await Promise.all(sides.map(({ client }) => client.close()));
  }
  differences.sort((a, b) => (a.path < b.path ? -1 : 1));
  context.print({ compared, differences }, () =>
    [
      ...differences.map(lineOf),
      `${count(compared)} znodes compared, ${count(differences.length)} differ\n`,
    ].join(''),
  );
  return differences.length === 0 ? EXIT.done : EXIT.endedBadly;
}

function sideOf(context: Context<DiffFlags>, text: string, sendsToken: boolean): Side {
  const plain = text.startsWith(PLAIN);
  const [, hosts = '', root = ''] = /^([^/]*)(.*)$/s.exec(plain ? text.slice(PLAIN.length) : text) ?? [];
  const servers = hosts.split(',').map((one) => one.trim());
  asUsage(text, () => checkAddresses(servers));
  const target = { servers, tls: plain ? null : context.tls, sendsToken };
  return {
    root: nodePath(root || '/'),
    client: zooKeeperOf(context, { sessionTimeoutMs: LONG_SESSION_MS }, target),
  };
}

async function read(
  { client, root }: Side,
  below: string,
  strict: boolean,
): Promise<Znode | 'absent' | 'unreadable'> {
  const path = below === '/' ? root : join(root, below.slice(1));
  try {
    const [{ data, stat }, { acl }] = await Promise.all([client.get(path), client.getAcl(path)]);
    if (!strict && statJson(stat).ephemeralOwner !== null) return 'absent';
    const names = stat.numChildren === 0 ? [] : (await client.children(path)).names;
    return { data, stat, acl: aclText(acl), names };
  } catch (error) {
    if (error instanceof TepuiError && error.code === 'NO_NODE') return 'absent';
    if (error instanceof TepuiError && error.code === 'NO_AUTH') return 'unreadable';
    throw error;
  }
}

function compare(
  path: string,
  a: Znode | 'absent' | 'unreadable',
  b: Znode | 'absent' | 'unreadable',
  { strict, ignoreStat }: DiffFlags,
): Difference | null {
  if (a === 'absent' || b === 'absent')
    return { path, kind: a === 'absent' ? 'only-b' : 'only-a', fields: [] };
  if (a === 'unreadable' || b === 'unreadable') return { path, kind: 'unreadable', fields: [] };
  const fields: string[] = [];
  if (a.data === null || b.data === null ? a.data !== b.data : !equalBytes(a.data, b.data))
    fields.push('data');
  if (a.acl !== b.acl) fields.push('acl');
  if (ignoreStat !== true) {
    // Twice the next sequence number.
    if (((a.stat.cversion + a.stat.numChildren) | 0) !== ((b.stat.cversion + b.stat.numChildren) | 0))
      fields.push('sequence');
    const names = strict === true ? [...STAT_FIELDS, ...SESSION_FIELDS] : STAT_FIELDS;
    fields.push(...names.filter((name) => a.stat[name] !== b.stat[name]));
  }
  return fields.length === 0 ? null : { path, kind: 'differs', fields };
}

function lineOf({ path, kind, fields }: Difference): string {
  const what = {
    'only-a': 'only in A',
    'only-b': 'only in B',
    unreadable: 'not readable; log in with --auth, and on a cluster with `auth` give that login a policy',
    differs: fields.join(', '),
  };
  return `${printable(path)}: ${what[kind]}\n`;
}
