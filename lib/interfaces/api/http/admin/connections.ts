import type { ConnectionView, WordSource } from '../../../../cluster/zookeeper/words/index.js';
import { nameOfOp } from '../../../../cluster/zookeeper/index.js';
import type { AdminAnswer } from './answer.js';
import type { AdminJson } from './jackson.js';

/** `secure_connections` are those with TLS. */
export function connections(source: WordSource, how: 'briefly' | 'whole' = 'whole'): AdminAnswer {
  const list = (isSecure: boolean): AdminJson[] =>
    source
      .connections()
      .filter((one) => one.isSecure === isSecure)
      .map((one) => (how === 'whole' ? whole(one) : brief(one)));
  return { connections: list(false), secure_connections: list(true) };
}

export function resetConnections(source: WordSource): AdminAnswer {
  for (const { traffic } of source.connections()) traffic.reset();
  return {};
}

/** Sessions are numbers in JSON. */
export function sessionNumber(session: string | null): bigint {
  return BigInt(`0x${session ?? '0'}`);
}

function brief({ remote, reading, traffic }: ConnectionView): Record<string, AdminJson> {
  const { received, sent } = traffic.counters;
  return {
    remote_socket_address: remote,
    interest_ops: reading ? 1 : 0,
    outstanding_requests: traffic.outstanding,
    packets_received: received,
    packets_sent: sent,
  };
}

function whole(view: ConnectionView): Record<string, AdminJson> {
  const { session, timeoutMs, openedAtMs, traffic } = view;
  const { lastAnswer, lastOp } = traffic;
  const { latency } = traffic.counters;
  return {
    ...brief(view),
    session_id: sessionNumber(session),
    last_operation: nameOfOp(lastOp),
    established: openedAtMs,
    session_timeout: timeoutMs,
    last_cxid: lastAnswer?.xid ?? -1,
    last_zxid: lastAnswer?.zxid ?? -1,
    last_response_time: Math.round(lastAnswer?.atMs ?? 0),
    last_latency: lastAnswer?.tookMs ?? 0,
    min_latency: latency.minMs,
    avg_latency: Math.round(latency.averageMs),
    max_latency: latency.maxMs,
  };
}
