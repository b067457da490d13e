export const APPLICATION_CASES = [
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

export const DATABASE_CASES = ['database-death', 'database-partition'] as const;

export type ApplicationCase = (typeof APPLICATION_CASES)[number];
export type DatabaseCase = (typeof DATABASE_CASES)[number];
export type CaseName = ApplicationCase | DatabaseCase;

export const CASE_NAMES: readonly CaseName[] = [...APPLICATION_CASES, ...DATABASE_CASES];

/** A plain PostgreSQL on a volume with copies, and the package `postgres`. */
export const DATABASE_KINDS = ['volume', 'package'] as const;

export type DatabaseKind = (typeof DATABASE_KINDS)[number];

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

/** What the loss of its primary's host did to a database. Moments count from the fault. */
export interface Failover {
  readonly kind: 'failover';
  readonly number: number;
  readonly case: CaseName;
  readonly database: DatabaseKind;
  readonly from: string;
  readonly to: string;
  /** The longest wait of a writer on another host, until after the old host's return. */
  readonly pauseMs: number;
  /** The new primary's first acknowledgement. */
  readonly resumedMs: number;
  /** When each missing row was acknowledged, in order. */
  readonly lostAtMs: readonly number[];
  /** Rows of this period may be missing. It begins with the copy that Tepui showed just before the fault. */
  readonly window: { readonly fromMs: number; readonly toMs: number } | null;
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
