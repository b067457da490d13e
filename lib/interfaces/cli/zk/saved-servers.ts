// How `tepui zk` works with a context that was saved with only the masters' gRPC addresses.
import { TepuiError } from '../../../base/primitives/index.js';
import type { ClusterStatus } from '../../../client/index.js';
import type { Context } from '../context.js';
import { learnMasters } from '../learn-masters.js';
import { currentContext } from '../remembered-cluster.js';

/** Asks the masters for the ZooKeeper addresses if the context has none, and saves them. Throws USAGE. */
export async function learnServers(context: Context): Promise<void> {
  if (context.given('servers') !== undefined || context.savedCluster?.servers.length !== 0) return;
  const operator = context.operator();
  try {
    await learnMasters(context, operator);
    if (context.savedCluster?.servers.length !== 0) return;
    // Without an answer, the command fails with the general advice for a context without addresses.
    refuseOtherPorts((await operator.status().catch(() => null))?.members ?? []);
  } finally {
    operator.close();
  }
}

/** A context's CA and token suit only `listen.zookeeper`, which an imported configuration may have turned off. */
function refuseOtherPorts(members: ClusterStatus['members']): void {
  const [plain, tls] = [
    members.flatMap(({ zkPlain }) => zkPlain ?? []),
    members.flatMap(({ zkTls }) => zkTls ?? []),
  ];
  const ways = [
    ...(plain.length > 0 ? [`--servers ${plain.join()} for the port without TLS`] : []),
    ...(tls.length > 0 ? [`--servers ${tls.join()} with --ca, --cert and --key for the TLS port`] : []),
  ];
  if (ways.length === 0) return;
  throw new TepuiError(
    'USAGE',
    `a context uses listen.zookeeper, which no master has: give ${ways.join(', or ')}`,
  );
}

/** A TLS port closes a plaintext connection, which looks like a server without a leader. */
export function withTlsAdvice(context: Context, error: unknown): unknown {
  if (!(error instanceof TepuiError) || error.code !== 'NO_LEADER') return error;
  if (context.tls !== null || currentContext(context.env)?.ca === undefined) return error;
  return new TepuiError(
    error.code,
    `${error.message}. The command did not use TLS; add --context NAME to use a context's CA and token with --servers`,
    { fields: error.fields },
  );
}
