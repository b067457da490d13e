// Decides when each host's certificate is next ordered. The rate limits are below those of Let's Encrypt.
import { HOUR_MS, WEEK_MS, exactBackoffMs } from '../../base/primitives/index.js';
import {
  ORDER_WINDOW_MS,
  findZone,
  ordersAt,
  zoneFault,
  type Account,
  type HostRecord,
  type Zone,
} from '../orchestrator/acme/index.js';

/** The delay before a host's first order. One load balancer has announced the host, and the others need time to load it. */
const SETTLE_MS = 5000;
const RENEW_AT_SHARE = 2 / 3;
const BACK_OFF = { firstMs: 60_000, factor: 4, maxMs: 6 * HOUR_MS, shareOfLifetime: 1 / 24 } as const;
const FAILURES_PER_HOUR = 4;
/** The most orders within `ORDER_WINDOW_MS`. First orders have lower limits, so that they cannot block renewals. */
const ORDERS = { first: { team: 60, account: 200 }, renewal: { team: 120, account: 290 } } as const;
const AT_ONCE = { team: 2, account: 3 } as const;

export interface AcmeContext {
  readonly account: Account | undefined;
  readonly isRehearsal: boolean;
  readonly records: ReadonlyMap<string, HostRecord>;
  readonly zones: readonly Zone[];
  readonly nowMs: number;
}

export interface WantedCertificate {
  readonly host: string;
  /** The top-level role that orders count against. Sub-roles share its limits, since a team can create many. */
  readonly team: string;
  /** The roles of the services that route the host. */
  readonly roles: readonly string[];
}

export interface PlannedCertificate extends Omit<WantedCertificate, 'roles'> {
  /** The host's DNS zone. With one, the challenge is DNS-01, and otherwise HTTP-01. */
  readonly zone?: Zone | undefined;
  readonly state:
    'valid' | 'ordering' | 'failing' | 'limited' | 'no-account' | 'no-balancer' | 'no-zone' | 'suspended';
  readonly reason: string;
  /** When the next order is due, or Infinity if none is planned. */
  readonly orderMs: number;
  /** The order's priority. Of the orders that are due, the lowest rank goes first. */
  readonly rank: number;
}

/** When a team's or the account's orders began, newest first: all orders, and the first orders of hosts that did not fail. */
interface Usage {
  readonly orders: number[];
  readonly firstCertificates: number[];
}

interface Limit {
  readonly untilMs: number;
  readonly reason: string;
}

const WAITS = {
  'no-account': 'the cluster has no ACME account; an admin creates one with `tepui acme configure`',
  'no-balancer':
    'no load balancer serves this name over both HTTP and HTTPS yet; an admin starts one with `tepui install lb`, and `tepui logs lb/proxy` shows its warnings',
  suspended: 'this cluster is a rehearsal, and orders nothing until `tepui backups resume`',
} as const;

export class Schedule {
  private readonly situation: AcmeContext;
  private readonly ofAccount: Usage = noUsage();
  private readonly ofTeams: Map<string, Usage> = new Map();

  constructor(situation: AcmeContext) {
    this.situation = situation;
    const directory = situation.account?.directory ?? '';
    const attempts = [...situation.records.values()].flatMap((one) => ordersAt(one, directory).attempts);
    for (const { atMs, team, isFirst, outcome } of attempts.sort((a, b) => b.atMs - a.atMs)) {
      const usage = this.ofTeams.get(team) ?? noUsage();
      this.ofTeams.set(team, usage);
      this.ofAccount.orders.push(atMs);
      usage.orders.push(atMs);
      if (isFirst && outcome !== 'failed') usage.firstCertificates.push(atMs);
    }
  }

  plan(wanted: WantedCertificate): PlannedCertificate {
    const { host, team } = wanted;
    const { account, isRehearsal, records, zones, nowMs } = this.situation;
    const fault = orderFault(zones, wanted);
    if (fault !== null) return { host, team, state: 'no-zone', reason: fault, orderMs: Infinity, rank: 0 };
    const record = records.get(host);
    if (isRehearsal || account === undefined || record === undefined) {
      const missing = account === undefined ? 'no-account' : 'no-balancer';
      const state = isRehearsal ? 'suspended' : missing;
      return { host, team, state, reason: WAITS[state], orderMs: Infinity, rank: 0 };
    }
    const { tries, failure } = ordersAt(record, account.directory);
    const zone = findZone(zones, host);
    // Failures from before the zone's last change do not count, so an admin who corrects a zone need not wait.
    const correctedMs = zone?.updatedMs ?? -Infinity;
    const dueMs = dueTime(record, account.directory, correctedMs);
    const limit = this.longestLimit(record, team, account, correctedMs);
    const settledMs = Math.max(record.announcedMs, account.updatedMs) + SETTLE_MS;
    const orderMs = Math.max(dueMs, settledMs, limit.untilMs, failure?.notBeforeMs ?? 0);
    const planned = {
      host,
      team,
      zone,
      orderMs,
      rank: 2 * tries + (record.certificate === undefined ? 1 : 0),
    };
    if (failure !== undefined) return { ...planned, state: 'failing', reason: failure.message };
    if (tries === 0 && dueMs > nowMs) return { ...planned, state: 'valid', reason: '' };
    if (dueMs <= nowMs && limit.untilMs > nowMs)
      return { ...planned, state: 'limited', reason: limit.reason };
    return { ...planned, state: 'ordering', reason: 'the leader is ordering a certificate from the CA' };
  }

  private longestLimit(
    record: HostRecord,
    team: string,
    { directory, hostsPerWeek }: Account,
    correctedMs: number,
  ): Limit {
    const isFirst = record.certificate?.directory !== directory;
    const most = isFirst ? ORDERS.first : ORDERS.renewal;
    const usage = this.ofTeams.get(team) ?? noUsage();
    const failures = ordersAt(record, directory)
      .attempts.filter(({ outcome, isUnplaced }) => outcome !== 'issued' && isUnplaced !== true)
      .flatMap(({ atMs }) => (atMs < correctedMs ? [] : atMs))
      .reverse();
    const limits: Limit[] = [
      {
        untilMs: fullUntil(failures, FAILURES_PER_HOUR, HOUR_MS),
        reason: `${FAILURES_PER_HOUR} orders for this name have not succeeded within an hour`,
      },
      {
        untilMs: fullUntil(usage.orders, most.team, ORDER_WINDOW_MS),
        reason: `role ${team} has made ${most.team} orders within three hours`,
      },
      {
        untilMs: fullUntil(this.ofAccount.orders, most.account, ORDER_WINDOW_MS),
        reason: `the cluster has made ${most.account} orders within three hours`,
      },
      {
        untilMs: isFirst ? fullUntil(usage.firstCertificates, hostsPerWeek, WEEK_MS) : 0,
        reason: `role ${team} has reached its limit of new host names, ${hostsPerWeek} a week; an admin raises it with \`tepui acme configure --hosts-per-week\``,
      },
    ];
    return limits.sort((a, b) => b.untilMs - a.untilMs)[0]!;
  }
}

/** Returns why the DNS zones forbid a certificate for the host, or null if they allow it for any one of the host's roles. */
export function orderFault(zones: readonly Zone[], { host, roles }: WantedCertificate): string | null {
  const faults = roles.map((role) => zoneFault(zones, host, role, 'acme'));
  return faults.includes(null) ? null : faults[0]!;
}

/** Returns the order to begin now, if any. `running` maps each host whose order is under way to its team. */
export function nextOrder(
  plans: readonly PlannedCertificate[],
  running: ReadonlyMap<string, string>,
  nowMs: number,
): PlannedCertificate | undefined {
  if (running.size >= AT_ONCE.account) return undefined;
  const teams = [...running.values()];
  return plans
    .filter(({ host, orderMs }) => orderMs <= nowMs && !running.has(host))
    .filter(({ team }) => teams.filter((one) => one === team).length < AT_ONCE.team)
    .sort((a, b) => a.rank - b.rank || a.orderMs - b.orderMs)[0];
}

/**
 * Returns when the host's next order is due, before rate limits. A certificate's lifetime counts from its arrival, so
 * one that the CA has backdated is not due at once.
 */
function dueTime(record: HostRecord, directory: string, correctedMs: number): number {
  const { certificate, requested } = record;
  const { tries, attempts } = ordersAt(record, directory);
  if (requested === true) return 0;
  const lifetimeMs = certificate === undefined ? Infinity : certificate.expiresMs - certificate.issuedMs;
  if (tries > 0) {
    if (attempts.at(-1)!.atMs < correctedMs) return 0;
    const waitMs = Math.min(exactBackoffMs(BACK_OFF, tries - 1), lifetimeMs * BACK_OFF.shareOfLifetime);
    return attempts.at(-1)!.atMs + Math.round(waitMs);
  }
  if (certificate?.directory !== directory) return 0;
  return certificate.issuedMs + Math.round(lifetimeMs * RENEW_AT_SHARE);
}

function fullUntil(newestFirst: readonly number[], most: number, windowMs: number): number {
  return newestFirst.length < most ? 0 : newestFirst[most - 1]! + windowMs;
}

function noUsage(): Usage {
  return { orders: [], firstCertificates: [] };
}
