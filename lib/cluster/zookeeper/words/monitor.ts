import { openFiles, openFilesLimit, type RecentHistogram } from '../../metrics/index.js';
import { decimal, mode, roundedMs, version } from './format.js';
import { outstanding } from './server.js';
import type { WordSource } from './types.js';

type Metric = readonly [name: string, value: string | number];

/** Returns the metrics under the names that `mntr` and the AdminServer use, without the prefix `zk_`. */
export function metrics(source: WordSource): readonly Metric[] {
  return [
    ...plainMetrics(source),
    ...durations(source).flatMap(([name, { count, sumMs, minMs, maxMs }]): Metric[] => [
      [`avg_${name}`, roundedMs(count === 0 ? 0 : sumMs / count)],
      [`min_${name}`, Math.round(minMs)],
      [`max_${name}`, Math.round(maxMs)],
      [`cnt_${name}`, count],
      [`sum_${name}`, Math.round(sumMs)],
    ]),
    ...sums(source).map(([name, sum]): Metric => [`sum_${name}`, sum]),
  ];
}

/** Returns ZooKeeper's summaries of durations. `mntr` and Prometheus name their parts differently. */
export function durations({ ensemble }: WordSource): readonly (readonly [name: string, RecentHistogram])[] {
  return [
    ['election_time', ensemble.elections],
    ['fsynctime', ensemble.disk.sync],
    ['snapshottime', ensemble.disk.flush],
  ];
}

/** Returns ZooKeeper's summaries of which Tepui has only the sum. */
export function sums({ hub }: WordSource): readonly (readonly [name: string, sum: number])[] {
  return Object.entries(hub.watches.delivered).map(([type, sum]) => [`node_${type}_watch_count`, sum]);
}

/** Returns ZooKeeper's gauges and counters, which have the same names in `mntr` and in Prometheus. */
export function plainMetrics(source: WordSource): readonly Metric[] {
  const { counters, hub, replica, clock, startedAtMs } = source;
  const { stateMachine } = replica;
  const { latency } = counters;
  return [
    ['version', version(source)],
    ['server_state', mode(source) ?? 'none'],
    ...peerState(source),
    ['ephemerals_count', stateMachine.coordination.ephemeralCount],
    ['num_alive_connections', source.connections().length],
    ['auth_failed_count', counters.authFailed],
    ['avg_latency', roundedMs(latency.averageMs)],
    ['outstanding_requests', outstanding(source)],
    ['znode_count', stateMachine.tree.size],
    ['global_sessions', stateMachine.coordination.size],
    ['local_sessions', 0],
    ['last_client_response_size', counters.sizes.last],
    ['min_client_response_size', counters.sizes.least],
    ['max_client_response_size', counters.sizes.most],
    ['packets_sent', counters.sent],
    ['packets_received', counters.received],
    ['watch_count', hub.watches.size],
    ['min_latency', latency.minMs],
    ['max_latency', latency.maxMs],
    ['max_file_descriptor_count', openFilesLimit()],
    ['open_file_descriptor_count', openFiles()],
    ['approximate_data_size', stateMachine.tree.contentBytes],
    ['uptime', Math.round(clock.monotonicMs() - startedAtMs)],
    ['connection_rejected', source.refusals.total],
    ...ofEnsemble(source),
    ...ofLeader(source),
    ...eventCounts(source),
  ];
}

function eventCounts({ totals, ensemble, refusals, replica }: WordSource): Metric[] {
  const { leading, following } = ensemble.committed();
  return [
    ['bytes_received_count', totals.receivedBytes],
    ['connection_request_count', totals.connectRequests],
    ['connection_drop_count', totals.dropped],
    ['sessionless_connections_expired', refusals.byCause.get('handshake_timeout') ?? 0],
    ['ensemble_auth_fail', refusals.byCause.get('wrong_ensemble') ?? 0],
    ['stale_sessions_expired', ensemble.expiredSessions],
    ['looking_count', ensemble.looking],
    ['commit_count', leading],
    ['learner_commit_received_count', following],
    // The masters refuse writes after the first mismatch, so there is never a second one.
    ['digest_mismatches_count', Number(replica.stateMachine.alarm !== null)],
  ];
}

export function mntr(source: WordSource): string {
  return metrics(source)
    .map(([name, value]) => `zk_${name}\t${name.startsWith('avg_') ? decimal(Number(value)) : value}\n`)
    .join('');
}

/**
 * Returns the metric `peer_state` with ZooKeeper's wording. Only a server that serves in an ensemble has this metric.
 */
function peerState(source: WordSource): Metric[] {
  switch (mode(source)) {
    case 'leader':
      return [['peer_state', 'leading - broadcast']];
    case 'follower':
      return [['peer_state', 'following - broadcast']];
    case 'observer':
      return [['peer_state', 'observing - broadcast']];
    case 'standalone':
    case 'read-only':
    case null:
      return [];
  }
}

function ofEnsemble(source: WordSource): Metric[] {
  const { group } = source.replica.status();
  return group === null || mode(source) === 'standalone' ? [] : [['quorum_size', group.voters.length]];
}

function ofLeader(source: WordSource): Metric[] {
  if (mode(source) !== 'leader') return [];
  const { members, self, synced, group } = source.replica.status();
  const connected = members.filter(({ id, connected: here }) => here && id !== self.memberId);
  return [
    ['learners', connected.length],
    ['synced_followers', synced.filter((id) => group?.voters.includes(id)).length],
    ['synced_observers', synced.filter((id) => group?.learners.includes(id)).length],
    ['leader_uptime', Math.round(source.ensemble.leaderUptimeMs)],
  ];
}
