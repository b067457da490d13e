// The ACME record of a host name, and how certificate orders change it. The record outlives the route, so applying a service again
// does not reset its rate limits.
import { HOUR_MS, WEEK_MS } from '../../../base/primitives/index.js';

/** The period in which Let's Encrypt counts an account's orders. */
export const ORDER_WINDOW_MS: number = 3 * HOUR_MS;
const ATTEMPTS_KEPT = 120;

export interface HostRecord {
  /** When a load balancer first announced that it answers the ACME challenge for this host name. */
  readonly announcedMs: number;
  readonly certificate?: Certificate;
  readonly orders?: OrderHistory;
  /** The service that last had the host name, so that no other team inherits its certificate. Absent in 0.3.0's records. */
  readonly holder?: CertificateHolder;
  /** Whether `tepui acme renew` has asked for a new certificate. */
  readonly requested?: boolean;
}

export interface CertificateHolder {
  readonly role: string;
  readonly name: string;
}

export interface Certificate {
  readonly directory: string;
  readonly issuedMs: number;
  readonly expiresMs: number;
}

/** The certificate orders for a host name at one CA, which the URL `directory` identifies. */
export interface OrderHistory {
  readonly directory: string;
  /** The attempts that still count against a rate limit, oldest first. */
  readonly attempts: readonly OrderAttempt[];
  /** The number of attempts since the last certificate. */
  readonly tries: number;
  readonly failure?: OrderFailure;
}

export interface OrderAttempt {
  readonly atMs: number;
  /** The top-level role against whose limit of certificate orders the attempt counts. */
  readonly team: string;
  /** Whether the host had no certificate from this CA. */
  readonly isFirst: boolean;
  /** How the attempt ended. It stays `unknown` if the leader dies during the order. */
  readonly outcome: 'unknown' | 'issued' | 'failed';
  /** Whether the attempt failed before the CA had accepted an order, so that the CA has counted no failed validation. */
  readonly isUnplaced?: true;
}

export interface OrderFailure {
  readonly message: string;
  /** The earliest time of the next attempt, from the CA's Retry-After. 0 without one. */
  readonly notBeforeMs: number;
}

export function ordersAt({ orders }: HostRecord, directory: string): OrderHistory {
  return orders?.directory === directory ? orders : { directory, attempts: [], tries: 0 };
}

export function withAttempt(record: HostRecord, directory: string, team: string, nowMs: number): HostRecord {
  const orders = ordersAt(record, directory);
  const isFirst = record.certificate?.directory !== directory;
  const attempts: OrderAttempt[] = [
    ...orders.attempts.filter((one) => stillCounts(one, nowMs)).slice(-ATTEMPTS_KEPT),
    { atMs: nowMs, team, isFirst, outcome: 'unknown' },
  ];
  return { ...record, requested: false, orders: { ...orders, attempts, tries: orders.tries + 1 } };
}

/** Returns the record with a new certificate, which the attempt that began at `atMs` has obtained. */
export function withCertificate(record: HostRecord, atMs: number, certificate: Certificate): HostRecord {
  const { directory } = certificate;
  const attempts = withOutcome(ordersAt(record, directory), atMs, { outcome: 'issued' });
  return { ...record, certificate, requested: false, orders: { directory, attempts, tries: 0 } };
}

/**
 * Returns the record with the failure of the attempt at `atMs`. A former leader's failure is
 * ignored once a later attempt has begun.
 */
export function withFailure(
  record: HostRecord,
  atMs: number,
  failure: OrderFailure,
  isUnplaced = false,
): HostRecord {
  const { orders } = record;
  if (orders?.attempts.at(-1)?.atMs !== atMs || orders.tries === 0) return record;
  const attempts = withOutcome(orders, atMs, { outcome: 'failed', ...(isUnplaced && { isUnplaced }) });
  return { ...record, orders: { ...orders, attempts, failure } };
}

/** Returns the record with this service as the last to have the name, or the same object if that is recorded already. */
export function withHolder(record: HostRecord, { role, name }: CertificateHolder): HostRecord {
  const isSame = record.holder?.role === role && record.holder.name === name;
  return isSame ? record : { ...record, holder: { role, name } };
}

/**
 * Returns the record without its certificate. The orders stay, since the CA has counted
 * them. A new `announcedMs` gives load balancers time to learn the route.
 */
export function withoutCertificate({ orders }: HostRecord, nowMs: number): HostRecord {
  return { announcedMs: nowMs, ...(orders && { orders }) };
}

/** Whether the record of a host without a route can be deleted. */
export function isSpent({ certificate, orders }: HostRecord, nowMs: number): boolean {
  if (Math.max(certificate?.expiresMs ?? 0, orders?.failure?.notBeforeMs ?? 0) > nowMs) return false;
  return orders === undefined || !orders.attempts.some((one) => stillCounts(one, nowMs));
}

function stillCounts({ atMs, outcome }: OrderAttempt, nowMs: number): boolean {
  return nowMs - atMs < (outcome === 'failed' ? ORDER_WINDOW_MS : WEEK_MS);
}

function withOutcome(
  { attempts }: OrderHistory,
  atMs: number,
  result: Pick<OrderAttempt, 'outcome' | 'isUnplaced'>,
): OrderAttempt[] {
  return attempts.map((one) => (one.atMs === atMs ? { ...one, ...result } : one));
}
