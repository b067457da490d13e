import process from 'node:process';
import type { Replica } from '../../replica/index.js';
import { metrics, openFiles, openFilesLimit, type WordSource } from '../zookeeper/words/index.js';

interface Sample {
  readonly name: string;
  readonly help: string;
  readonly type: 'gauge' | 'counter';
  readonly value: number;
  /** What is no number. */
  readonly labels?: Readonly<Record<string, string>>;
}

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

/**
 * All numbers in the text form of Prometheus (version 0.0.4). Those of the door for ZooKeeper clients have the names and
 * the type that ZooKeeper's own provider gives them, so its dashboards show them; ours begin with `tepui_`.
 */
export function expose(replica: Replica, zookeeper: WordSource | null): string {
  const samples = [...ofProcess(), ...ofMember(replica), ...ofState(replica)];
  if (zookeeper !== null) samples.push(...ofClients(zookeeper));
  return samples.map(print).join('');
}

function print({ name, help, type, value, labels = {} }: Sample): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}=${JSON.stringify(text)}`);
  const told = pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name}${told} ${value}\n`;
}

/** What `mntr` tells: numbers by its names, and what is no number as labels of one metric. */
function ofClients(source: WordSource): Sample[] {
  const samples: Sample[] = [];
  const labels: Record<string, string> = {};
  for (const [name, value] of metrics(source)) {
    if (typeof value === 'string') labels[name] = value;
    else samples.push(gauge(name, `zk_${name} of the four-letter word mntr`, value));
  }
  const help = 'Always 1; its labels are the text values of the four-letter word mntr';
  samples.push({ ...gauge('tepui_zookeeper_info', help, 1), labels });
  return samples;
}

function ofMember(replica: Replica): Sample[] {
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
    counter('tepui_quorum_losses_total', 'Leaderships given up without a quorum', interruptions.quorumLosses),
    counter('tepui_lease_reads_total', 'Reads answered under a leader lease', lease.reads),
  ];
}

function ofState({ machine }: Replica): Sample[] {
  const { bytes, records, budgetBytes } = machine.usage();
  return [
    gauge('tepui_state_bytes', 'Size of the state, as it counts against the budget', bytes),
    gauge('tepui_state_budget_bytes', 'Size of the state above which growth is refused', budgetBytes),
    gauge('tepui_state_records', 'Records in the state', records),
    gauge(
      'tepui_alarm',
      '1 if the masters have diverged and writes are refused',
      Number(machine.alarm !== null),
    ),
    gauge('tepui_agents', 'Agents in the state', machine.agents.size),
    gauge('tepui_frameworks', 'Frameworks in the state', machine.frameworks.size),
    gauge('tepui_tasks', 'Tasks in the state', machine.tasks.size),
  ];
}

/** Under the names of Prometheus' own client libraries. */
function ofProcess(): Sample[] {
  const { rss, heapUsed } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  return [
    gauge('process_resident_memory_bytes', 'Resident memory', rss),
    gauge('nodejs_heap_size_used_bytes', 'Heap in use', heapUsed),
    counter('process_cpu_seconds_total', 'User and system CPU time', (user + system) / 1e6),
    gauge('process_start_time_seconds', 'Start time since the Unix epoch', performance.timeOrigin / 1000),
    gauge('process_open_fds', 'Open file descriptors', openFiles()),
    gauge('process_max_fds', 'File descriptors that may be open', openFilesLimit()),
  ];
}

function gauge(name: string, help: string, value: number): Sample {
  return { name, help, type: 'gauge', value };
}

function counter(name: string, help: string, value: number): Sample {
  return { name, help, type: 'counter', value };
}
