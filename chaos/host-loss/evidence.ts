export const CASE_NAMES = [
  'first-service',
  'silent-death',
  'frozen-agent',
  'cut-from-masters',
  'agent-restart',
  'drain',
  'one-way-partition',
  'lossy-network',
  'registry-death',
  'full-disk',
] as const;

export type CaseName = (typeof CASE_NAMES)[number];

/** The ways in which clients reach the application. */
export const ROUTES = {
  web: 'From an instance on each host to the three web servers, by name and virtual address',
  db: 'From an instance on each host to the one stateful instance, by name and virtual address',
  https: 'From outside to the web servers, through port 443 of the load balancers that are ready',
} as const;

/** `server` is the host's name, a slash, and an id of the process that answered. */
export type Outcome = { readonly server: string } | { readonly error: string };

export interface ClientRequest {
  readonly kind: 'request';
  /** The name of the client's host, or `outside`. */
  readonly client: string;
  readonly route: string;
  readonly fromNs: number;
  readonly tookMs: number;
  readonly outcome: Outcome;
}

/** A time in which requests on these routes may fail. */
export interface Excuse {
  readonly kind: 'excuse';
  readonly routes: readonly string[];
  readonly fromNs: number;
  readonly toNs: number;
}

/** Something that a case demands of the cluster. */
export interface Expectation {
  readonly kind: 'expectation';
  readonly case: CaseName;
  readonly claim: string;
  /** What happened instead; null if the claim held. */
  readonly problem: string | null;
  /** From the fault or its repair until the claim held; null for a claim that is not awaited. */
  readonly afterMs: number | null;
}

/** TCP repeats a lost SYN after a second, so a connection whose first attempt failed takes at least this long. */
const SLOW_MS = 1000;

export function gradeOf({ outcome, tookMs }: ClientRequest): 'prompt' | 'slow' | 'failed' {
  if ('error' in outcome) return 'failed';
  return tookMs < SLOW_MS ? 'prompt' : 'slow';
}

export function serverOf({ outcome }: ClientRequest): string | null {
  return 'server' in outcome ? outcome.server : null;
}

export function endNsOf({ fromNs, tookMs }: ClientRequest): number {
  return fromNs + tookMs * 1e6;
}

/** How long after `faultNs` the last slow or failed request began; 0 if there is none. */
export function disturbedMs(requests: readonly ClientRequest[], faultNs: number): number {
  const disturbed = requests.filter((request) => gradeOf(request) !== 'prompt');
  return Math.round(disturbed.reduce((last, { fromNs }) => Math.max(last, fromNs - faultNs), 0) / 1e6);
}
