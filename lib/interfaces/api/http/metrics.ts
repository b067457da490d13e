import { processFamilies, type MetricFamily } from '../../../cluster/metrics/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { durations, plainMetrics, sums, type WordSource } from '../../../cluster/zookeeper/words/index.js';

/**
 * The metrics of the process, of Raft and of the ZooKeeper port. Those of the port have the names that
 * ZooKeeper's own provider gives them, so its dashboards show them; ours begin with `tepui_`.
 */
export function basicFamilies(replica: Replica, zookeeper: WordSource | null): MetricFamily[] {
  return [
    ...processFamilies(),
    ...ofMember(replica),
    ...ofState(replica),
    ...(zookeeper === null ? [] : ofClients(zookeeper)),
  ];
}

/** What `mntr` tells: numbers by its names, and what is no number as labels of one metric. */
function ofClients(source: WordSource): MetricFamily[] {
  const samples: MetricFamily[] = [];
  const labels: Record<string, string> = {};
  for (const [name, value] of plainMetrics(source)) {
    if (typeof value === 'string') labels[name] = value;
    else {
      // Prometheus reserves the suffix `_count` for histograms, unless a metric has no type.
      const type = name.endsWith('_count') ? 'untyped' : 'gauge';
      samples.push({ ...gauge(name, `zk_${name} of the four-letter word mntr`, value), type });
    }
  }
  for (const [name, times] of durations(source))
    samples.push({
      name,
      help: `ZooKeeper's ${name}, in milliseconds`,
      type: 'summary',
      samples: [[{}, times]],
    });
  for (const [name, sum] of sums(source))
    samples.push({
      ...gauge(`${name}_sum`, `zk_sum_${name} of the four-letter word mntr`, sum),
      type: 'untyped',
    });
  const help = 'Always 1; its labels are the text values of the four-letter word mntr';
  samples.push({ name: 'tepui_zookeeper_info', help, type: 'gauge', samples: [[labels, 1]] });
  samples.push({
    name: 'tepui_zookeeper_refused_connections_total',
    help: 'Connections that the ZooKeeper port refused or closed, by `cause`',
    type: 'counter',
    samples: Array.from(source.refusals.byCause, ([cause, count]) => [{ cause }, count]),
  });
  return samples;
}

function ofMember(replica: Replica): MetricFamily[] {
  const status = replica.status();
  const { members, interruptions, lease, group } = status;
  const leads = replica.leadership().kind === 'leading';
  return [
    gauge(
      'tepui_serving',
      '1 if this master has a leader and serves clients',
      Number(status.trouble === null),
    ),
    gauge('tepui_leader', '1 if this master is the leader', Number(leads)),
    gauge('tepui_voter', '1 if this master is a voter', Number(status.voter)),
    gauge('tepui_term', 'The Raft term', status.term),
    gauge('tepui_log_last_index', 'Index of the last log entry on this master', status.lastIndex),
    gauge('tepui_log_commit_index', 'Index of the last entry known to be committed', status.commitIndex),
    gauge('tepui_log_applied_index', 'Index of the last entry applied on this master', status.appliedIndex),
    counter('tepui_revision', 'Commands attempted, which is the zxid', status.revision),
    gauge('tepui_group_voters', 'Voting masters', group?.voters.length ?? 0),
    gauge('tepui_group_learners', 'Non-voting masters', group?.learners.length ?? 0),
    gauge(
      'tepui_members_connected',
      'Other masters that this one is connected to',
      members.filter(({ id, connected }) => connected && id !== replica.memberId).length,
    ),
    counter(
      'tepui_loop_gaps_total',
      'Event loop stalls longer than half an election timeout',
      interruptions.loopGaps,
    ),
    gauge('tepui_loop_gap_longest_ms', 'The longest event loop stall', interruptions.longestLoopGapMs),
    counter(
      'tepui_leader_doubts_total',
      'Event loop stalls while this master was the leader',
      interruptions.doubts,
    ),
    counter(
      'tepui_disk_hand_overs_total',
      'Leaderships given up for a slow disk',
      interruptions.diskHandOvers,
    ),
    counter(
      'tepui_disk_stall_seconds_total',
      'Time in log writes of a second or more, including one that still hangs',
      status.diskStalls.totalMs / 1000,
    ),
    counter('tepui_quorum_losses_total', 'Leaderships given up without a quorum', interruptions.quorumLosses),
    counter('tepui_lease_reads_total', 'Reads answered under a leader lease', lease.reads),
  ];
}

function ofState({ stateMachine }: Replica): MetricFamily[] {
  const { bytes, records, budgetBytes } = stateMachine.usage();
  return [
    gauge('tepui_state_bytes', 'Size of the state, as it counts against the budget', bytes),
    gauge('tepui_state_budget_bytes', 'Size of the state above which growth is refused', budgetBytes),
    gauge('tepui_state_records', 'Records in the state', records),
    gauge(
      'tepui_alarm',
      '1 if the masters have diverged and writes are refused',
      Number(stateMachine.alarm !== null),
    ),
    gauge('tepui_agents', 'Agents in the state', stateMachine.agents.size),
    gauge('tepui_frameworks', 'Frameworks in the state', stateMachine.frameworks.size),
    gauge('tepui_tasks', 'Tasks in the state', stateMachine.tasks.size),
  ];
}

function gauge(name: string, help: string, value: number): MetricFamily {
  return { name, help, type: 'gauge', samples: [[{}, value]] };
}

function counter(name: string, help: string, value: number): MetricFamily {
  return { name, help, type: 'counter', samples: [[{}, value]] };
}
