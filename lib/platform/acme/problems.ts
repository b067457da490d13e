// Explains why a request to the CA failed, and what to do about it.
import { WEEK_MS } from '../../base/primitives/index.js';

const LONGEST_DETAIL = 400;

export interface AcmeProblem {
  /**
   * What failed. `challenge`: the CA could not validate the name. `refusal`: it refused a request. `exchange`: it gave
   * no usable answer. `record`: the TXT record could not be published.
   */
  readonly stage: 'challenge' | 'refusal' | 'exchange' | 'record';
  /** The last part of an error type of RFC 8555, section 6.7. Empty without one. */
  readonly type: string;
  readonly detail: string;
  readonly retryAfterMs: number;
  /** Whether the failure came before the CA had accepted the order, so that the CA attempted no validation. */
  readonly isUnplaced?: boolean;
}

/** Extracts the type and detail from an ACME problem document. It tolerates whatever a proxy has sent in its place. */
export function readProblem(document: unknown): Pick<AcmeProblem, 'type' | 'detail'> {
  const { type, detail } = (document ?? {}) as Record<string, unknown>;
  return {
    type: typeof type === 'string' ? type.split(':').at(-1)! : '',
    detail: typeof detail === 'string' ? detail : '',
  };
}

/**
 * Parses Retry-After (seconds or a date) into milliseconds. The wait is at most a week, so that one wrong header cannot
 * end a name's renewals.
 */
export function parseRetryAfter(header: string, nowMs: number): number {
  const waitMs = /^\d+$/.test(header) ? Number(header) * 1000 : Date.parse(header) - nowMs;
  return waitMs > 0 ? Math.min(waitMs, WEEK_MS) : 0;
}

export function explainProblem({ stage, type, detail: raw }: AcmeProblem, usesDns = false): string {
  if (stage === 'record') return raw.slice(0, 3 * LONGEST_DETAIL).replaceAll(/\p{C}/gu, ' ');
  const detail = raw.slice(0, LONGEST_DETAIL).replaceAll(/\p{C}/gu, ' ');
  if (stage === 'exchange') return `the request to the CA failed: ${detail}`;
  if (type === 'rateLimited') return `a rate limit of the CA is reached: ${detail}`;
  if (type === 'accountDoesNotExist')
    return 'the CA does not know the account; an admin registers it again with `tepui acme configure`';
  if (type === 'caa') return `a CAA record of the name forbids this CA (${detail}); change that record`;
  if (stage === 'refusal') return `the CA refused the request: ${detail}`;
  if (usesDns)
    return `the CA did not find the TXT record (${detail}). An admin checks that the zone's command updates the name servers that the CA asks; see \`tepui dns-zones\``;
  const remedy = "Point all of the name's A and AAAA records at the load balancers";
  if (type === 'dns') return `the CA found no address for the name (${detail}). ${remedy}`;
  if (type === 'connection')
    return `the CA reached no load balancer at the name's address (${detail}). ${remedy}, and open port 80`;
  // Drop the server's answer that the CA quotes, since a private CA may reach servers that the service's owner cannot.
  if (type === 'unauthorized' || type === 'incorrectResponse')
    return `another server answered the CA's challenge (${detail.split('"')[0]!.trim()}). ${remedy}`;
  return `the CA could not validate the name (${detail}). ${remedy}`;
}
