import type { Clock, Logger, MemberId, Random, Timers, Timing } from '../../base/primitives/index.js';
import type { StateLimits } from '../state/index.js';
import type { DataDirectory } from '../storage/index.js';
import type { AdvertisedListeners, Transport, TransportHandlers } from '../transport/index.js';
import type { ReplicaLimits } from './limits.js';

export interface ReplicaOptions {
  readonly memberId: MemberId;
  /**
   * The peer addresses of all other founding members, by id. For an existing cluster, these are addresses at which to
   * look for its members.
   */
  readonly peers: ReadonlyMap<MemberId, string>;
  /**
   * Whether a member that is listed in `peers` is dialled only at that address. For networks in which the addresses
   * that members advertise are not reachable from here.
   */
  readonly peersOnly?: boolean;
  /**
   * For a new member of an existing cluster: the join token from `tepui members add`, and the addresses of members to
   * present it to.
   */
  readonly invitation?: { readonly token: string; readonly contacts: readonly string[] } | null;
  /**
   * The length of leader leases that this member sets for the cluster while it leads. 0 turns leases off, and null or
   * no value keeps the cluster's setting. It must not exceed an election timeout. `LEASE_CLOCK_BOUND` states what
   * leases assume about clocks.
   */
  readonly leaseMs?: number | null;
  /** The addresses of the listeners that this member advertises. */
  readonly listeners: AdvertisedListeners;
  readonly release: string;
  readonly pid: number;
  /**
   * Returns the size that the replicated state may currently reach on this member. 0 stops its growth, for example when
   * the disk is full.
   */
  readonly memoryBudgetBytes: () => number;
  /** The open data directory. The member closes it when it stops. */
  readonly disk: DataDirectory;
  readonly transport: (handlers: TransportHandlers) => Transport;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /**
   * Metrics for the duration of each synced log write, of sampled commits on the leader, of each run of applied
   * entries, and of each state flush.
   */
  readonly timings?: {
    readonly sync: Timing;
    readonly commit: Timing;
    readonly apply: Timing;
    readonly flush?: Timing;
  };
  readonly limits: ReplicaLimits;
  readonly stateLimits: StateLimits;
  readonly heartbeatTicks: number;
  /**
   * Called once if the process cannot continue, because storage failed or an invariant was violated. The member does
   * nothing after that.
   */
  readonly fatal: (error: unknown) => void;
}
