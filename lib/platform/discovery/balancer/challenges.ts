// The load balancer's part in ACME: it answers HTTP-01 challenges, and tells the masters for which hosts it does so.
import type { api } from '../../../protocol/wire/index.js';
import { declaredRoutes, type BalancerRoute } from './routes.js';

export const CHALLENGE_PATH = '/.well-known/acme-challenge/';
export const CHALLENGE_BACKEND = 'tepui-acme';

/**
 * The delay before an announcement is repeated, by its outcome. A successful one is repeated too, since a restore of the
 * state may lose it. The delays are long where the audit log records each call.
 */
const REPEAT_MS = { done: 600_000, denied: 60_000, failed: 2000 } as const;
const HOSTS_PER_CALL = 1000;

export interface Challenges {
  /** The thumbprint of the ACME account's key. Empty while the cluster has no account. */
  readonly thumbprint: string;
  readonly hosts: readonly string[];
  /** The hosts that have no certificate yet, and that this load balancer is ready to serve. */
  readonly waiting: readonly string[];
}

/** Returns the hosts with `lb.acme`, from every version that the service runs. */
export function acmeHosts(service: api.DiscoveredService): Set<string> {
  return new Set(declaredRoutes(service).flatMap(({ tls, hosts }) => (tls?.acme === undefined ? [] : hosts)));
}

/**
 * Lists the hosts whose ACME challenges HAProxy answers, or returns undefined if no route has `lb.acme`. The hosts of
 * routes that are not served count too, or their challenges could reach another team's catch-all route.
 */
export function planChallenges(
  faults: ReadonlyMap<BalancerRoute, string | null>,
  hasHttps: boolean,
): Challenges | undefined {
  const routes = [...faults.keys()].filter(({ tls, isSafe }) => tls?.acme !== undefined && isSafe);
  if (routes.length === 0) return undefined;
  const given = routes[0]!.tls!.acme!.thumbprint;
  const thumbprint = /^[\w-]+$/.test(given) ? given : '';
  const waiting = routes.filter((route) => route.tls!.version === 0 && faults.get(route) === null);
  const hostsIn = (some: readonly BalancerRoute[]): string[] => [...new Set(some.map(({ host }) => host))];
  return {
    thumbprint,
    hosts: hostsIn(routes),
    waiting: hasHttps && thumbprint !== '' ? hostsIn(waiting) : [],
  };
}

/** Returns the backend that answers challenges. The answer repeats the token, so only base64url characters are accepted. */
export function challengeBackend({ thumbprint }: Challenges): string[] {
  const answer = `status 200 content-type text/plain lf-string %[path,field(-1,/)].${thumbprint}`;
  return [
    `backend ${CHALLENGE_BACKEND}`,
    'mode http',
    ...(thumbprint === ''
      ? []
      : [`http-request return ${answer} if { path_reg '^${CHALLENGE_PATH}[A-Za-z0-9_-]+$' }`]),
    'http-request return status 404',
  ];
}

/** Tells the masters, in the background, which hosts wait for their first certificate. */
export class Announcer {
  private readonly send: (hosts: readonly string[]) => Promise<unknown>;
  private readonly warn: (message: string) => void;
  private last = { hosts: '', repeatAtMs: 0, fault: '' };
  private isSending = false;

  constructor(send: Announcer['send'], warn: Announcer['warn']) {
    this.send = send;
    this.warn = warn;
  }

  /**
   * Announces the hosts if they have changed or a repeat is due. Call it regularly with what HAProxy has loaded. Never
   * rejects.
   */
  async update(waiting: readonly string[]): Promise<void> {
    const hosts = waiting.join();
    if (this.isSending || (hosts === this.last.hosts && performance.now() < this.last.repeatAtMs)) return;
    this.isSending = true;
    try {
      for (let at = 0; at < waiting.length; at += HOSTS_PER_CALL)
        await this.send(waiting.slice(at, at + HOSTS_PER_CALL));
      this.last = { hosts, repeatAtMs: performance.now() + REPEAT_MS.done, fault: '' };
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (message !== this.last.fault) this.warn(`cannot ask for the certificates of lb.acme: ${message}`);
      const waitMs = code === 'PERMISSION_DENIED' ? REPEAT_MS.denied : REPEAT_MS.failed;
      this.last = { hosts, repeatAtMs: performance.now() + waitMs, fault: message };
    }
    this.isSending = false;
  }
}
