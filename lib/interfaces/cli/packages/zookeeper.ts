/** An installation's subtree on the ZooKeeper port, and its credentials for it. */
import { TepuiError, type ErrorCode } from '../../../base/primitives/index.js';
import { Tree, type ClusterStatus, type Operator } from '../../../client/index.js';
import {
  zooKeeperPath,
  zooKeeperSecrets,
  type PackageInstallation,
} from '../../../platform/packages/index.js';
import { authService } from '../../../protocol/wire/index.js';
import type { Context } from '../context.js';
import {
  createToken,
  deletePrincipal,
  deleteSecrets,
  putPolicy,
  storeSecret,
  storedSecrets,
} from './credentials.js';

type ZooKeeper = NonNullable<PackageInstallation['zookeeper']>;

const auth = authService.methods;

/** The name of its policy and its principal. */
const principalOf = (name: string): string => `package-${name}`;

function unless(code: ErrorCode): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof TepuiError && error.code === code)) throw error;
  };
}

export async function zooKeeperOf(
  context: Context,
  operator: Operator,
  { members }: ClusterStatus,
  name: string,
): Promise<ZooKeeper> {
  const { mode } = await operator.invoke(auth.whoAmI, {});
  const secure = mode !== 'off';
  return { ...portForPackages(members, secure, context.tls !== null), path: zooKeeperPath(name), secure };
}

/** Prefers `listen.zookeeper`. A cluster with TLS never sends a package's token to the plain port. Throws USAGE. */
export function portForPackages(
  members: readonly Pick<ClusterStatus['members'][number], 'zk' | 'zkPlain'>[],
  hasAuth: boolean,
  hasTls: boolean,
): Pick<ZooKeeper, 'servers' | 'tls'> {
  const servers = members.flatMap(({ zk }) => zk ?? []).join(',');
  if (servers !== '') return { servers, tls: hasTls };
  const plain = members.flatMap(({ zkPlain }) => zkPlain ?? []).join(',');
  if (plain !== '' && !(hasAuth && hasTls)) return { servers: plain, tls: false };
  const why = plain === '' ? '' : ', and listen.zookeeperPlain would carry its token without TLS';
  throw new TepuiError(
    'USAGE',
    `the package needs the ZooKeeper port, but no master has listen.zookeeper${why}. Set listen.zookeeper to a free port on each master. A package has no client certificate, so zookeeper.requireCertificate must be off`,
  );
}

async function withTree(context: Context, action: (tree: Tree) => Promise<unknown>): Promise<void> {
  const tree = new Tree(context.connection, context.io.ports(context.connection));
  try {
    await action(tree);
  } finally {
    await tree.close();
  }
}

/** Repeating it keeps the token, which running tasks use. */
export async function grantZooKeeper(
  context: Context,
  operator: Operator,
  name: string,
  { servers, path, secure, tls }: ZooKeeper,
): Promise<void> {
  const names = zooKeeperSecrets(name);
  const store = storeSecret.bind(null, operator);
  await withTree(context, (tree) => tree.create(path).catch(unless('NODE_EXISTS')));
  if (tls) await store(names.ca, context.tls!.ca);
  if (tls) await store(names.servers, servers);
  if (!secure || (await storedSecrets(operator)).has(names.jaas)) return;
  const principal = principalOf(name);
  const rules = [{ actions: ['tree.read', 'tree.write'], paths: [path] }];
  const description = `ZooKeeper access of the installed package ${name}`;
  await putPolicy(operator, principal, description, rules);
  const token = await createToken(operator, principal, description);
  await store(names.token, token);
  const module = 'org.apache.zookeeper.server.auth.DigestLoginModule';
  await store(names.jaas, `Client {\n  ${module} required username="${token}" password="${token}";\n};\n`);
}

export async function revokeZooKeeper(
  operator: Operator,
  name: string,
  { secure, tls }: ZooKeeper,
): Promise<void> {
  if (!secure && !tls) return;
  if (secure) await deletePrincipal(operator, principalOf(name));
  await deleteSecrets(operator, Object.values(zooKeeperSecrets(name)));
}

export function deleteZnodes(context: Context, root: string): Promise<void> {
  return withTree(context, async (tree) => {
    const remove = async (path: string): Promise<void> => {
      const found = await tree.children(path).catch(unless('NO_NODE'));
      for (const child of found?.children ?? []) await remove(`${path}/${child}`);
      await tree.delete(path).catch(unless('NO_NODE'));
    };
    await remove(root);
  });
}
