// All that teams share in a master, and each team's share of it. docs/reference/limits.md has the same table.
import { TepuiError } from './errors.js';

export interface TeamShare {
  readonly what: string;
  readonly unit: 'count' | 'MiB' | 'fraction';
  /** The limit for all teams together. Null if there is none, or if `team` is a fraction of it. */
  readonly total: number | null;
  readonly team: number;
}

// prettier-ignore
export const TEAM_SHARES = {
  // Apply reads these six rows, so a change to them needs a command level.
  stateBytes: { what: "The state's memory budget", unit: 'fraction', total: null, team: 0.5 },
  workBytes: { what: 'That budget, for locks, frameworks and launches', unit: 'fraction', total: null, team: 0.5625 },
  sessionBytes: { what: 'That budget, for sessions and their unacknowledged results', unit: 'fraction', total: null, team: 0.125 },
  records: { what: "The state's records, and the sessions of each kind", unit: 'fraction', total: null, team: 0.5 },
  frameworks: { what: 'Frameworks', unit: 'count', total: null, team: 12_000 },
  reservations: { what: 'Dynamic reservations of each resource that no one else has reserved', unit: 'fraction', total: null, team: 0.5 },

  schedulers: { what: 'Schedulers, including finished ones', unit: 'count', total: null, team: 10_000 },
  fileMb: { what: "Tasks' files (`files.maxMb`, `files.maxMbPerTeam`)", unit: 'MiB', total: 65_536, team: 16_384 },
  fileTransfers: { what: 'Unfinished transfers of files', unit: 'count', total: null, team: 1_000 },
  uploadMb: { what: 'The size of uploads', unit: 'MiB', total: 256, team: 128 },
  uploads: { what: 'Uploads', unit: 'count', total: 1_000, team: 500 },
  archiveMb: { what: "The size of packages' archives (`software.maxMb`, `software.maxMbPerPrincipal`)", unit: 'MiB', total: 8_192, team: 2_048 },
  archives: { what: "Packages' archives", unit: 'count', total: 1_000, team: 100 },
  emptyGroups: { what: 'Empty Marathon groups', unit: 'count', total: 10_000, team: 1_000 },
  auditEntries: { what: 'Entries of the audit log', unit: 'fraction', total: null, team: 0.5 },

  callsPerSecond: { what: 'Calls a second (`limits.callsPerSecond`)', unit: 'count', total: null, team: 1_000 },
  frameworkCallsPerSecond: { what: 'Calls of frameworks a second (`limits.frameworkCallsPerSecond`)', unit: 'count', total: null, team: 20_000 },
  mbPerSecond: { what: 'Requests a second (`limits.bytesPerSecond`)', unit: 'MiB', total: null, team: 64 },
  openCalls: { what: 'Open calls, streams and ZooKeeper connections (`limits.openCalls`)', unit: 'count', total: null, team: 2_000 },
  unreadReplyMb: { what: 'Unread replies over gRPC and HTTP', unit: 'MiB', total: 256, team: 64 },
  connections: { what: 'HTTP connections, when a master has none left', unit: 'fraction', total: null, team: 0.125 },
  agentCalls: { what: 'Open calls to agents', unit: 'count', total: 1_024, team: 512 },
  subscribers: { what: 'Subscribers of the operator API', unit: 'count', total: 1_000, team: 500 },
  waitingFrameworkCalls: { what: 'Waiting calls of frameworks', unit: 'count', total: 200_000, team: 100_000 },
  watches: { what: 'Watches and subtree reads', unit: 'count', total: 60_000, team: 30_000 },
  subtreeMb: { what: 'Copies of subtrees that are being sent', unit: 'MiB', total: 128, team: 32 },
  unreadWatchMb: { what: 'Unread replies of watches', unit: 'MiB', total: 128, team: 64 },
  lockSubscriptions: { what: 'Subscriptions to locks and elections', unit: 'count', total: 150_000, team: 60_000 },
  parserRequests: { what: 'Requests that wait to be parsed', unit: 'count', total: null, team: 2_000 },
  parserMb: { what: 'The size of those requests', unit: 'MiB', total: 256, team: 64 },
  runningSearches: { what: 'Running searches of logs', unit: 'count', total: 6, team: 3 },
  waitingSearches: { what: 'Waiting searches of logs', unit: 'count', total: 200, team: 20 },
} as const;

/** Counts how much of one thing each team holds. */
export class TeamTally {
  private readonly counts: Map<string, number> = new Map();

  of(team: string): number {
    return this.counts.get(team) ?? 0;
  }

  add(team: string, change: number): void {
    const count = this.of(team) + change;
    if (count === 0) this.counts.delete(team);
    else this.counts.set(team, count);
  }

  /** Returns the error for a team that holds its whole share, or null. The empty name has no share, only the total. */
  refusal(team: string, share: TeamShare): TepuiError | null {
    if (team === '' || this.of(team) < share.team) return null;
    const message = `${share.what}: ${team} has its share of ${share.team} at this master; try again later`;
    return new TepuiError('RATE_LIMITED', message);
  }
}
