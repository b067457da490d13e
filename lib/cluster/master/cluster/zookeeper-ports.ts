// Records the addresses of a master's `listen.zookeeperPlain` and `listen.zookeeperTls`, as JSON in one record per
// master. The address in `member-info` is always that of `listen.zookeeper`, which packages and saved contexts reach
// with the cluster's own TLS settings.
import { utf8Decode, utf8Encode } from '../../../base/primitives/index.js';
import type { RecordWrite, StateMachine } from '../../../consensus/state/index.js';

const NAMESPACE = 'zookeeper-ports';

/** Advertised addresses. An address is empty if the master has no such port. */
export interface ExtraZooKeeperPorts {
  readonly plain: string;
  readonly tls: string;
}

export const NO_EXTRA_PORTS: ExtraZooKeeperPorts = { plain: '', tls: '' };

export function extraZooKeeperPorts({ store }: StateMachine, member: string): ExtraZooKeeperPorts {
  const record = store.get(NAMESPACE, member);
  return record === null ? NO_EXTRA_PORTS : (JSON.parse(utf8Decode(record.value)) as ExtraZooKeeperPorts);
}

/** Returns the write that updates the master's record, or null if the record is already correct. */
export function extraZooKeeperPortsWrite(
  stateMachine: StateMachine,
  member: string,
  { plain, tls }: ExtraZooKeeperPorts,
): RecordWrite | null {
  const known = extraZooKeeperPorts(stateMachine, member);
  if (known.plain === plain && known.tls === tls) return null;
  return {
    namespace: NAMESPACE,
    key: member,
    expectedVersion: stateMachine.store.get(NAMESPACE, member)?.version ?? 0,
    value: plain === '' && tls === '' ? null : utf8Encode(JSON.stringify({ plain, tls })),
  };
}
