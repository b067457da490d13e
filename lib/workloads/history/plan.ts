import type { StoreAddress, StoreState } from './store.js';

/** The services with routes, by the name under which load balancers file their access logs. */
export type RouteOwners = Readonly<Record<string, { readonly name: string; readonly targets: string }>>;

/** A master's answer to an agent's question `history`, as JSON. Its credentials allow only inserts. */
export interface HistoryPlan {
  /** Identifies the plan's content. It is empty while history is off. */
  readonly digest: string;
  /** The time of the answer on the master's monotonic clock, which `StoreState.seenMs` also uses. */
  readonly nowMs: number;
  readonly stores: readonly { readonly address: StoreAddress; readonly state: StoreState }[];
  /** The owners of the access logs. Absent if the agent has them already. */
  readonly routes?: RouteOwners;
}
