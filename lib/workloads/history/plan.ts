import type { StoreAddress, StoreState } from './store.js';

/** Maps the name of each access log on a load balancer to its service's name and access-control targets. */
export type RouteOwners = Readonly<Record<string, { readonly name: string; readonly targets: string }>>;

/** Tells an agent which stores to send logs and metrics to. A master sends it as JSON, with credentials only for inserts. */
export interface HistoryPlan {
  /** Identifies the plan's content. It is empty while history is off. */
  readonly digest: string;
  /** The time of the answer on the master's monotonic clock, which `StoreState.seenMs` also uses. */
  readonly nowMs: number;
  readonly stores: readonly { readonly address: StoreAddress; readonly state: StoreState }[];
  /** The owners of the access logs. Absent if the agent has them already. */
  readonly routes?: RouteOwners;
}
