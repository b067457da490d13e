import { userInfo } from 'node:os';
import { DEFAULT_USER_LABEL, type TepuiError } from '../../base/primitives/index.js';
import type {
  EventFailure,
  EventMessage,
  FrameworkInfo,
  InverseOffer,
  Labels,
  Offer,
  OfferConstraints,
  OfferFilters,
  OperationStatus,
  TaskStatus,
} from './mesos.js';
import type { ConnectionOptions } from '../connection/connection.js';
import type { Grant } from '../tree/types.js';

/** The options of a {@link Framework}. */
export interface FrameworkOptions extends ConnectionOptions {
  /** The name that operators see. It need not be unique. */
  readonly name: string;
  /** The roles for which the framework gets offers. Default: `['*']`. */
  readonly roles?: readonly string[];
  /**
   * The account under which a task runs if the task names no user and its agent runs as root. `nobody` stands for the
   * team's own user, unless the caller may run tasks as root. Default: the user of this process if a policy allows that
   * account, and otherwise the team's own user.
   */
  readonly user?: string;
  /**
   * Set to true to also get offers from agents that have `gpus`. As in Mesos, a framework without this option gets no
   * offers at all from those agents. Default: false.
   */
  readonly gpus?: boolean;
  /** Set to true to also get offers from agents outside the masters' region. Default: false. */
  readonly regionAware?: boolean;
  /** For each role, the constraints that an agent must meet to be offered. Default: no constraints. */
  readonly offerConstraints?: OfferConstraints;
  /** For each role, the smallest amounts of resources that are worth an offer to this framework. */
  readonly offerFilters?: Readonly<Record<string, OfferFilters>>;
  /**
   * Further Mesos capabilities, which add refined reservations, shared volumes or revocable resources to the offers.
   * The SDK always declares MULTI_ROLE, PARTITION_AWARE and TASK_KILLING_STATE.
   */
  readonly capabilities?: readonly ('RESERVATION_REFINEMENT' | 'SHARED_RESOURCES' | 'REVOCABLE_RESOURCES')[];
  /** The principal that owns the framework, as in Mesos's `FrameworkInfo.principal`. */
  readonly principal?: string;
  /** The host on which the scheduler runs, for operators to see. */
  readonly hostname?: string;
  /** The URL of the framework's own web UI, for operators to see. */
  readonly webuiUrl?: string;
  /** Free-form keys and values that the masters store with the framework. */
  readonly labels?: Labels;
  /**
   * How long the framework may stay disconnected, in ms. After this time the masters kill its tasks and remove it.
   * Default: 60,000.
   */
  readonly failoverTimeoutMs?: number;
  /**
   * The id that an earlier run of this program received in `saveId`. With it, this run takes over the framework and its
   * tasks. Default: a new random id.
   */
  readonly id?: string;
  /**
   * Stores the id of a new framework, so that a later run can pass it as `id`. The SDK calls it once, and awaits it
   * before the first subscription. If it throws, `start` rejects with INTERNAL. It is not called when `id` is given.
   */
  readonly saveId?: (id: string) => void | Promise<void>;
  /**
   * Who acknowledges status updates. With `automatic`, the default, the SDK acknowledges an update once its handler has
   * returned or resolved. With `manual`, the program must call `Framework.acknowledge` or
   * `Framework.acknowledgeOperation`.
   */
  readonly acknowledge?: 'automatic' | 'manual';
  /**
   * How long the SDK keeps trying a call, in ms. The call then rejects, with DEADLINE if it may have taken effect.
   * Default: 30,000.
   */
  readonly callTimeoutMs?: number;
  /**
   * Set to true to let calls carry a `transaction`. Default: true if `fence` is given, and otherwise false.
   */
  readonly transactions?: boolean;
  /**
   * The grant, from `Tree.campaign` or `Tree.lock`, that makes this replica the active one. Once the lock is gone, no
   * call takes effect, and the driver ends with LOCK_LOST.
   */
  readonly fence?: Pick<Grant, 'path' | 'token'>;
  /**
   * Set to true to make the masters release the lock of `fence` as soon as this process's connection closes, so that a
   * standby takes over from a crashed replica at once. Set it only if everything that the lock protects is fenced,
   * because a running replica may then lose the lock before it knows. Default: false.
   */
  readonly releaseFenceOnDisconnect?: boolean;
  readonly handlers: FrameworkHandlers;
}

/**
 * The callbacks through which a framework receives events. The SDK does not wait for an async handler before it
 * delivers the next event. If a handler throws or rejects, the SDK passes the error to `error`.
 */
export interface FrameworkHandlers {
  /**
   * Called after the first subscription and after every reconnection. Offers from an earlier connection are no longer
   * valid, and the SDK has already called `rescind` for each of them.
   */
  subscribed?(event: SubscribedEvent): void;
  /**
   * Called with new offers. Accept or decline each offer soon, because other frameworks cannot use its resources
   * meanwhile. The leader rescinds an offer that stays unanswered past the offer timeout.
   */
  offers?(offers: readonly Offer[]): void | Promise<void>;
  /**
   * Called when an offer can no longer be used, because the leader withdrew it or the connection was lost. Drop the
   * offer: it need not be declined.
   */
  rescind?(offerId: string): void;
  /**
   * Called with a task's status update. `index` is the master's revision when it sent the event. A task's next update
   * arrives only after this update is acknowledged.
   *
   * This process handles each update once, even if the masters send it again. If the handler throws, the update is not
   * acknowledged, and the SDK calls the handler again after a delay that grows from 100 ms to 30 s. The task's later
   * updates wait until then. For a status without a `uuid`, the next call has the task's status at that time.
   */
  update?(status: TaskStatus, index: number): void | Promise<void>;
  /**
   * Called with the status of an operation that has an `id`. The status is delivered and acknowledged as for `update`.
   */
  operationUpdate?(status: OperationStatus, index: number): void | Promise<void>;
  /**
   * Called when agents that run the framework's tasks or hold its offers are due for maintenance. Answer with
   * `acceptInverseOffers` if the framework can leave an agent in time, and with `declineInverseOffers` if not. Operators
   * see the answers, which do not stop the maintenance. Unanswered inverse offers come again after a reconnection.
   */
  inverseOffers?(offers: readonly InverseOffer[]): void | Promise<void>;
  /**
   * Called when an unanswered inverse offer no longer needs an answer, because the schedule has changed or the
   * connection was lost.
   */
  rescindInverseOffer?(inverseOfferId: string): void;
  /** Called with a message from one of the framework's executors. Delivery is best effort, as in Mesos. */
  message?(message: EventMessage): void | Promise<void>;
  /**
   * Called when an agent becomes unreachable or is removed, or, if `executor_id` is set, when an executor exits. The
   * affected tasks get their own status updates.
   */
  failure?(failure: EventFailure): void;
  /**
   * Called when the connection is lost. The SDK reconnects by itself, and then calls `subscribed`. Calls that are made
   * meanwhile wait for the new connection.
   */
  disconnected?(reason: TepuiError): void;
  /**
   * Called with an error that one of the other handlers threw or rejected with. Without this handler, the SDK throws
   * the error as an uncaught exception.
   */
  error?(error: unknown): void;
}

/** The argument of `FrameworkHandlers.subscribed`. */
export interface SubscribedEvent {
  readonly frameworkId: string;
  /**
   * False only at the first subscription of a new framework. True after a reconnection, and whenever the option `id`
   * was given.
   */
  readonly resumed: boolean;
  /** The master's revision when it confirmed the subscription. */
  readonly index: number;
}

/** The Mesos capabilities that the SDK declares for every framework. */
const CAPABILITIES = ['MULTI_ROLE', 'PARTITION_AWARE', 'TASK_KILLING_STATE'] as const;

export const DEFAULT_FAILOVER_TIMEOUT_MS = 60_000;

export function frameworkInfo(options: FrameworkOptions): FrameworkInfo {
  const labels =
    options.user === undefined
      ? { labels: [...(options.labels?.labels ?? []), { key: DEFAULT_USER_LABEL }] }
      : options.labels;
  return {
    user: options.user ?? ownUser(),
    name: options.name,
    roles: options.roles ?? ['*'],
    failover_timeout: (options.failoverTimeoutMs ?? DEFAULT_FAILOVER_TIMEOUT_MS) / 1000,
    checkpoint: true,
    capabilities: [
      ...CAPABILITIES,
      ...(options.capabilities ?? []),
      ...(options.gpus === true ? (['GPU_RESOURCES'] as const) : []),
      ...(options.regionAware === true ? (['REGION_AWARE'] as const) : []),
    ].map((type) => ({ type })),
    ...(options.offerFilters === undefined ? {} : { offer_filters: options.offerFilters }),
    ...(options.principal === undefined ? {} : { principal: options.principal }),
    ...(options.hostname === undefined ? {} : { hostname: options.hostname }),
    ...(options.webuiUrl === undefined ? {} : { webui_url: options.webuiUrl }),
    ...(labels === undefined ? {} : { labels }),
  };
}

export function ownUser(): string {
  try {
    return userInfo().username;
  } catch {
    // A container may run under a uid that has no user name.
    return String(process.getuid?.() ?? 'nobody');
  }
}
