import { TepuiError, randomHex } from '../../base/primitives/index.js';
import { toNanoseconds, type api } from '../../protocol/wire/index.js';
import { Acknowledgements, acknowledgeCall, acknowledgeOperationCall } from './acknowledgements.js';
import { closeSession } from '../connection/close-session.js';
import { checkAddresses, systemPorts, type ClientPorts } from '../connection/connection.js';
import { Deferred } from '../connection/deferred.js';
import { Endpoints } from '../connection/endpoints.js';
import { FrameworkEvents } from './events.js';
import { frameworkInfo, type FrameworkHandlers, type FrameworkOptions } from './options.js';
import type {
  Call,
  Filters,
  FrameworkInfo,
  OfferConstraints,
  OfferFilters,
  Operation,
  OperationStatus,
  TaskInfo,
  TaskStatus,
} from './mesos.js';
import { RefusedOffers } from './refused-offers.js';
import { FrameworkSubscription } from './subscription.js';
import { SuppressedRoles } from './suppressed-roles.js';
import { encodeOperations } from '../tree/operations.js';
import type { TransactionOperation } from '../tree/types.js';
import { UpdateHandler } from './updates.js';

/**
 * The result of a call that the masters accepted. `index` is the revision at which the call took effect, or 0 if the
 * call changed no replicated state.
 */
export interface Accepted {
  readonly index: number;
}

/** The option with which a call of a `Framework` also checks and writes znodes. */
export interface CallTransaction {
  /**
   * Operations as for `Tree.transaction`, without ephemeral znodes. The call and the operations take effect together, or
   * neither does. If an operation is refused, the error's `fields.operation` is its position. It needs the framework's
   * option `transactions` or `fence`.
   */
  readonly transaction?: readonly TransactionOperation[] | undefined;
}

/** The options of `Framework.kill`. With a `transaction`, the call rejects with TASK_ENDED if the task has ended. */
export interface KillOptions extends CallTransaction {
  /** The task's agent, as in Mesos's KILL call. The masters find the task without it. */
  readonly agentId?: string;
  /** The time between SIGTERM and SIGKILL, in ms. Default: the grace period of the task's kill policy. */
  readonly graceMs?: number;
}

type Stage = 'new' | 'live' | 'tearing down' | 'ended' | 'removed';

/**
 * The scheduler driver of one framework: it receives offers and status updates, and launches and kills tasks. Create it
 * with handlers, and then call `start`.
 *
 * The driver reconnects by itself, and keeps the framework's id. Calls that are made while it is disconnected wait.
 * Unanswered calls are sent again, and the masters carry out each call at most once.
 *
 * Of several drivers with one id, the one that started last wins. An earlier driver ends with FRAMEWORK_DISCONNECTED,
 * at the latest when it reconnects, and its calls have no further effect.
 *
 * A call resolves when its effect is committed. It rejects with a {@link TepuiError}, whose `certainty` says what to
 * do:
 * - `not-done`: the call had no effect and never will. Remove the cause and call again.
 * - `unknown`: the call may have taken effect. After a launch, call `reconcile` to find out. Calls such as `kill`,
 *   `suppress` and `revive` can simply be repeated.
 */
export class Framework {
  /**
   * The framework's id. For a new framework the driver chooses a random id itself, so that a repeated SUBSCRIBE cannot
   * register the framework twice.
   */
  readonly id: string;
  private readonly handlers: FrameworkHandlers;
  private readonly saveId: ((id: string) => void | Promise<void>) | null;
  private readonly endpoints: Endpoints;
  private readonly subscription: FrameworkSubscription;
  private readonly updates: UpdateHandler<TaskStatus>;
  private readonly operationUpdates: UpdateHandler<OperationStatus>;
  private readonly ports: ClientPorts;
  private info: FrameworkInfo;
  private readonly constraints: OfferConstraints | undefined;
  private readonly events: FrameworkEvents;
  private readonly refusedOffers: RefusedOffers;
  private readonly takesTransactions: boolean;
  private readonly suppressed: SuppressedRoles;
  /** Whether the framework has subscribed before, in this process or in an earlier run. */
  private everSubscribed: boolean;
  private subscriptionCount = 0;
  private pendingRoleUpdates = 0;
  /** Whether a SUBSCRIBE may have undone the last accepted `setRoles`. */
  private mayHaveOldRoles = false;
  private stage: Stage = 'new';
  private closedByProgram = false;
  private readonly acknowledgements: Acknowledgements;
  private readonly starting: Deferred<string> = new Deferred();
  private readonly ending: Deferred<TepuiError | null> = new Deferred();

  /**
   * Creates the driver without connecting. Throws INVALID_ARGUMENT for a malformed address or token, and TLS if the
   * token would be sent unencrypted. `ports` is for tests.
   */
  constructor(options: FrameworkOptions, ports: ClientPorts = systemPorts(options)) {
    checkAddresses(options.addresses);
    this.id = options.id ?? randomHex(ports.world.random, 16);
    this.handlers = options.handlers;
    this.saveId = options.saveId ?? null;
    this.everSubscribed = options.id !== undefined;
    this.ports = ports;
    this.refusedOffers = new RefusedOffers(ports.world.timers, (id, filters) => this.decline([id], filters));
    this.endpoints = new Endpoints(options.addresses, ports.dial, ports.world);
    const { timers } = ports.world;
    const { fence, releaseFenceOnDisconnect = false } = options;
    this.takesTransactions = options.transactions === true || fence !== undefined;
    this.updates = new UpdateHandler<TaskStatus>({
      timers,
      subjectOf: ({ task_id: id }) => id.value,
      reconcile: (id) => this.reconcile([id]),
      uuidOf: ({ uuid }) => uuid,
      automatic: options.acknowledge !== 'manual',
      handle: (status, index) => this.handlers.update?.(status, index),
      acknowledge: (status) => this.acknowledgements.send(acknowledgeCall(status)),
      failed: (error) => this.handlerFailed(error),
    });
    this.operationUpdates = new UpdateHandler<OperationStatus>({
      timers,
      subjectOf: ({ operation_id: id }) => id?.value ?? '',
      reconcile: (id) => this.reconcileOperations([id]),
      uuidOf: ({ uuid }) => uuid?.value,
      automatic: options.acknowledge !== 'manual',
      handle: (status, index) => this.handlers.operationUpdate?.(status, index),
      acknowledge: (status) => this.acknowledgements.send(acknowledgeOperationCall(status)),
      failed: (error) => this.handlerFailed(error),
    });
    this.events = new FrameworkEvents(this.handlers, {
      updates: this.updates,
      operationUpdates: this.operationUpdates,
      failed: (error) => this.handlerFailed(error),
    });
    this.info = frameworkInfo(options);
    this.constraints = options.offerConstraints;
    this.suppressed = new SuppressedRoles(this.info.roles ?? []);
    this.subscription = new FrameworkSubscription({
      transactions: this.takesTransactions,
      fence: fence && {
        contender: fence.path,
        token: fence.token,
        release_on_disconnect: releaseFenceOnDisconnect,
      },
      endpoints: this.endpoints,
      world: ports.world,
      info: () => this.info,
      constraints: options.offerConstraints,
      suppressed: () => this.suppressed.list,
      id: this.id,
      callTimeoutMs: options.callTimeoutMs ?? 30_000,
      subscribed: (index) => this.subscribed(index),
      event: (event, index) => this.events.dispatch(event, index),
      lost: (error) => {
        this.refusedOffers.clear();
        this.events.disconnected(error);
      },
      ended: (error) => this.end(error),
    });
    this.acknowledgements = new Acknowledgements(timers, (call, settle) => {
      this.subscription.session.submit({ call, transaction: undefined }, settle);
    });
    // Avoids an unhandled rejection if the program does not await `start`. `whenEnded` reports the failure too.
    this.starting.promise.catch(() => undefined);
  }

  /**
   * Connects and subscribes, and resolves with the framework's id. By default it keeps trying for ever.
   *
   * Rejects if the masters refuse the framework, for example with FRAMEWORK_REMOVED for the id of a removed framework.
   * Rejects with NO_LEADER, UNREACHABLE or TLS if it has not subscribed within `timeoutMs`. After a rejection the
   * driver is closed, so create a new `Framework` to try again.
   */
  start(timeoutMs: number = Infinity): Promise<string> {
    if (this.stage !== 'new') return this.starting.promise;
    this.stage = 'live';
    void this.saveIdAndSubscribe();
    if (Number.isFinite(timeoutMs)) {
      const timer = this.ports.world.timers.after(timeoutMs, () => this.end(this.endpoints.outageError()));
      const cancel = (): void => timer.cancel();
      this.starting.promise.then(cancel, cancel);
    }
    return this.starting.promise;
  }

  /**
   * Launches up to 500 tasks on offers of one agent, all or none. The unused resources are declined with
   * `refuse_seconds`, as in `decline`. Resolves when the launch is committed. The `update` handler then reports the tasks' progress.
   *
   * After a `not-done` error, such as INVALID_OFFER or INSUFFICIENT_RESOURCES, no task was launched: use a later offer.
   * After an `unknown` error, call `reconcile` with the task ids. TASK_UNKNOWN means that a task was not launched.
   * After any error, the driver declines the offers a second later, in case the masters still hold them for the framework.
   */
  accept(
    offerIds: readonly string[],
    tasks: readonly TaskInfo[],
    options: Filters & CallTransaction = {},
  ): Promise<Accepted> {
    return this.acceptOperations(offerIds, [{ type: 'LAUNCH', launch: { task_infos: tasks } }], options);
  }

  /**
   * Applies Mesos offer operations, such as RESERVE, CREATE and LAUNCH, in one commit: all of them in order, or none.
   * An operation may use the resources that earlier operations in the list produced. The status of an operation that
   * has an `id` goes to the `operationUpdate` handler. After an `unknown` error, call `reconcileOperations`.
   */
  acceptOperations(
    offerIds: readonly string[],
    operations: readonly Operation[],
    { transaction, ...filters }: Filters & CallTransaction = {},
  ): Promise<Accepted> {
    const accept = { offer_ids: identifiers(offerIds), operations, filters };
    const accepted = this.call({ type: 'ACCEPT', accept }, transaction, offerIds);
    accepted.catch(() => {
      if (!this.isOver()) this.refusedOffers.add(offerIds, filters);
    });
    return accepted;
  }

  /**
   * Gives offers back unused. The framework is not offered the same resources again for `filters.refuse_seconds`, 5 s
   * by default, unless it calls `revive`.
   */
  decline(offerIds: readonly string[], filters: Filters = {}): Promise<Accepted> {
    const decline = { offer_ids: identifiers(offerIds), filters };
    return this.call({ type: 'DECLINE', decline }, undefined, offerIds);
  }

  /**
   * Reports to the operators that the framework will have left these agents when their maintenance begins. It kills no task.
   * The masters ask again after `filters.refuse_seconds`, 5 s by default, while the framework still uses an agent.
   */
  acceptInverseOffers(inverseOfferIds: readonly string[], filters: Filters = {}): Promise<Accepted> {
    const answer = this.answerTo(inverseOfferIds, filters);
    return this.call({ type: 'ACCEPT_INVERSE_OFFERS', accept_inverse_offers: answer });
  }

  /** Reports to the operators that the framework may not be able to leave these agents in time. See `acceptInverseOffers`. */
  declineInverseOffers(inverseOfferIds: readonly string[], filters: Filters = {}): Promise<Accepted> {
    const answer = this.answerTo(inverseOfferIds, filters);
    return this.call({ type: 'DECLINE_INVERSE_OFFERS', decline_inverse_offers: answer });
  }

  /**
   * Sends data to one of the framework's executors. Delivery is best effort, as in Mesos, so the message may be lost
   * although the call resolves. A string is sent as UTF-8.
   */
  message(agentId: string, executorId: string, data: Uint8Array | string): Promise<Accepted> {
    const bytes = typeof data === 'string' ? Buffer.from(data) : data;
    const message = { agent_id: { value: agentId }, executor_id: { value: executorId }, data: bytes };
    return this.call({ type: 'MESSAGE', message });
  }

  /** Asks the agent to shut an executor down, which ends its tasks. The `update` and `failure` handlers report that. */
  shutdown(agentId: string, executorId: string): Promise<Accepted> {
    const shutdown = { agent_id: { value: agentId }, executor_id: { value: executorId } };
    return this.call({ type: 'SHUTDOWN', shutdown });
  }

  /**
   * Asks the agent to kill a task. Resolves when the request is committed, after which it survives failovers and
   * reconnections. The `update` handler reports when the task has ended. Rejects with UNKNOWN_TASK if the masters do
   * not know the task.
   */
  kill(taskId: string, options: KillOptions = {}): Promise<Accepted> {
    const { agentId, graceMs, transaction } = options;
    const kill = {
      task_id: { value: taskId },
      ...(agentId === undefined ? {} : { agent_id: { value: agentId } }),
      ...(graceMs === undefined ? {} : { kill_policy: { grace_period: toNanoseconds(graceMs) } }),
    };
    return this.call({ type: 'KILL', kill }, transaction);
  }

  /**
   * Acknowledges a status update, so that the masters send the task's next update. Call it only with the option
   * `acknowledge: 'manual'`. It does nothing for an update without a `uuid`, such as a reply to `reconcile`.
   *
   * Rejects with UNKNOWN_UPDATE if the update is not the task's oldest unacknowledged update. If it rejects with a
   * timeout or another temporary error, the driver keeps sending the acknowledgement, so that the task's later updates
   * do not stall. The program need not call it again, but may.
   *
   * With a `transaction`, the update must have a `uuid`, and the driver does not keep sending. After a rejection, the
   * program must call it again. UNKNOWN_UPDATE then means that an earlier call has taken effect.
   */
  async acknowledge(status: TaskStatus, { transaction }: CallTransaction = {}): Promise<Accepted> {
    const call = acknowledgeCall(status);
    if (transaction === undefined) return this.acknowledgeManually(this.updates, status, call);
    if (call === null) {
      const message = `this status of task ${status.task_id.value} has no uuid, so it has no acknowledgement that could carry a transaction; use Tree.transaction`;
      throw new TepuiError('INVALID_ARGUMENT', message);
    }
    const accepted = await this.call(call, transaction);
    this.updates.acknowledged(status);
    return accepted;
  }

  /** Acknowledges the status of an operation, as `acknowledge` does for a task. */
  acknowledgeOperation(status: OperationStatus): Promise<Accepted> {
    return this.acknowledgeManually(this.operationUpdates, status, acknowledgeOperationCall(status));
  }

  /**
   * Asks the masters to send the status of each of these operations, at most 2,000, to the `operationUpdate` handler.
   * Without `operationIds`, they send every status that is not yet acknowledged.
   */
  reconcileOperations(operationIds: readonly string[] = []): Promise<Accepted> {
    const operations = operationIds.map((value) => ({ operation_id: { value } }));
    return this.call({ type: 'RECONCILE_OPERATIONS', reconcile_operations: { operations } });
  }

  /**
   * Asks the masters to send the current state of each of these tasks to the `update` handler. Without `taskIds`, they
   * report all tasks that have not ended. A task that the masters do not know is reported as TASK_UNKNOWN. The promise
   * may resolve before the updates arrive.
   */
  reconcile(taskIds: readonly string[] = []): Promise<Accepted> {
    const tasks = taskIds.map((value) => ({ task_id: { value } }));
    return this.call({ type: 'RECONCILE', reconcile: { tasks } });
  }

  /**
   * Stops offers for these roles until `revive` is called, also across reconnections. Without `roles`, it applies to
   * all of the framework's roles. Call it while there is nothing to launch.
   */
  suppress(roles: readonly string[] = []): Promise<Accepted> {
    return this.changeRoles({ type: 'SUPPRESS', suppress: { roles } }, roles);
  }

  /**
   * Resumes offers for these roles, and clears the filters that earlier calls of `decline` and `accept` set. Without
   * `roles`, it applies to all of the framework's roles.
   */
  revive(roles: readonly string[] = []): Promise<Accepted> {
    return this.changeRoles({ type: 'REVIVE', revive: { roles } }, roles);
  }

  /**
   * Replaces the framework's roles and its `offerFilters`. Omitting `offerFilters` removes the present filters. Tasks
   * in a role that is dropped keep running.
   */
  async setRoles(
    roles: readonly string[],
    offerFilters: Readonly<Record<string, OfferFilters>> = {},
  ): Promise<Accepted> {
    const info = { ...this.info, roles, offer_filters: offerFilters };
    const { subscriptionCount } = this;
    this.pendingRoleUpdates++;
    try {
      const accepted = await this.updateFramework(info);
      this.info = info;
      this.suppressed.setRoles(roles);
      this.mayHaveOldRoles = this.subscriptionCount !== subscriptionCount;
      return accepted;
    } finally {
      if (--this.pendingRoleUpdates === 0 && this.mayHaveOldRoles) await this.restoreRoles();
    }
  }

  /**
   * Kills all of the framework's tasks, removes the framework for good, and closes the driver. The id cannot subscribe
   * again. If the call rejects, the driver stays usable and the call can be repeated.
   */
  async teardown({ transaction }: CallTransaction = {}): Promise<Accepted> {
    if (this.stage === 'live') this.stage = 'tearing down';
    try {
      const accepted = await this.call({ type: 'TEARDOWN' }, transaction);
      this.end(null);
      return accepted;
    } catch (error) {
      // The reply was lost, but the masters now report the framework as removed, so the teardown has succeeded.
      // That says nothing about a transaction, because an operator may have removed the framework.
      if (this.isAt('removed') && transaction === undefined) return { index: 0 };
      if (this.isAt('tearing down')) this.stage = 'live';
      throw error;
    }
  }

  /**
   * Disconnects without removing the framework. Its tasks keep running for `failoverTimeoutMs`, during which a new
   * `Framework` with the same `id` can take them over. Unanswered calls reject with SHUTTING_DOWN, or with
   * OUTCOME_UNKNOWN if they may have taken effect.
   */
  async close(): Promise<void> {
    this.end(null);
    await this.ending.promise;
  }

  /**
   * Resolves when the driver has closed, and never rejects. The result is null after `close` or `teardown`. Otherwise
   * it is the error that ended the driver, such as FRAMEWORK_REMOVED, or FRAMEWORK_DISCONNECTED if another scheduler
   * subscribed with the same id.
   */
  whenEnded(): Promise<TepuiError | null> {
    return this.ending.promise;
  }

  private updateFramework(info: FrameworkInfo): Promise<Accepted> {
    return this.call({
      type: 'UPDATE_FRAMEWORK',
      update_framework: {
        framework_info: { ...info, id: { value: this.id } },
        suppressed_roles: this.suppressed.list.filter((role) => info.roles?.includes(role)),
        ...(this.constraints && { offer_constraints: this.constraints }),
      },
    });
  }

  /**
   * Sends the roles again, as a new call. A SUBSCRIBE with the former roles undoes an update whose reply was lost, and the
   * masters then answer the repeated update without running it. That SUBSCRIBE cannot carry the new roles, because the
   * masters would refuse the whole framework if one of them were forbidden.
   */
  private async restoreRoles(): Promise<void> {
    this.mayHaveOldRoles = false;
    await this.updateFramework(this.info).catch((cause: TepuiError) => {
      throw new TepuiError('OUTCOME_UNKNOWN', `the roles may not have changed: ${cause.message}`, { cause });
    });
  }

  private call(
    call: Call,
    operations?: readonly TransactionOperation[],
    usedOfferIds: readonly string[] = [],
  ): Promise<Accepted> {
    return new Promise((resolve, reject) => {
      const transaction = operations === undefined ? undefined : this.encodeTransaction(operations);
      this.events.offersAnswered(usedOfferIds);
      this.refusedOffers.delete(usedOfferIds);
      this.subscription.session.submit({ call, transaction }, (error, index) => {
        if (error === null) resolve({ index: index ?? 0 });
        else reject(error);
      });
    });
  }

  private async acknowledgeManually<Status>(
    updates: UpdateHandler<Status>,
    status: Status,
    call: Call | null,
  ): Promise<Accepted> {
    if (call === null) return { index: 0 };
    updates.acknowledged(status);
    try {
      return await this.call(call);
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      const isRetried = updates.isRetried(status);
      // The driver's retry has overtaken the program's own.
      if (isRetried && error.code === 'UNKNOWN_UPDATE') return { index: 0 };
      if (!isRetried && this.acknowledgements.retry(call, error)) updates.retrying(status);
      throw error;
    }
  }

  /**
   * Sends SUPPRESS or REVIVE. The change is recorded before the reply arrives, because each SUBSCRIBE replaces the
   * suppressed roles. If the reply is lost and the driver resubscribes, the masters answer the repeated call without
   * running it again.
   */
  private async changeRoles(call: Call, roles: readonly string[]): Promise<Accepted> {
    const end = this.suppressed.change(call.type === 'SUPPRESS', roles);
    try {
      const accepted = await this.call(call);
      end(true);
      return accepted;
    } catch (error) {
      end(!(error instanceof TepuiError && error.certainty === 'not-done'));
      throw error;
    }
  }

  private encodeTransaction(operations: readonly TransactionOperation[]): api.Transaction {
    if (!this.takesTransactions)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        'a transaction needs a Framework with the option transactions: true',
      );
    // The encoder leaves out the fields that are absent here.
    return { operations: encodeOperations(operations) as api.Operation[], znode_session: '' };
  }

  private answerTo(inverseOfferIds: readonly string[], filters: Filters) {
    this.events.inverseOffersAnswered(inverseOfferIds);
    return { inverse_offer_ids: identifiers(inverseOfferIds), filters };
  }

  /**
   * Saves the id before the first SUBSCRIBE. Otherwise a crash could lose the id, and no later run could take over the
   * tasks.
   */
  private async saveIdAndSubscribe(): Promise<void> {
    try {
      if (!this.everSubscribed) await this.saveId?.(this.id);
      if (!this.isOver()) this.subscription.start();
    } catch (cause) {
      this.end(new TepuiError('INTERNAL', 'the framework id could not be saved', { cause }));
    }
  }

  private subscribed(index: number): void {
    const event = { frameworkId: this.id, resumed: this.everSubscribed, index };
    this.everSubscribed = true;
    this.subscriptionCount++;
    this.starting.resolve(this.id);
    this.events.subscribed(event);
  }

  private handlerFailed(error: unknown): void {
    // A handler's calls are expected to fail while the program tears down or closes the framework, so ignore those
    // errors.
    if (error instanceof TepuiError && (this.closedByProgram || this.isAt('tearing down'))) return;
    if (this.handlers.error !== undefined) this.handlers.error(error);
    else
      queueMicrotask(() => {
        throw error;
      });
  }

  private isAt(stage: Stage): boolean {
    return this.stage === stage;
  }

  private isOver(): boolean {
    return this.stage === 'ended' || this.stage === 'removed';
  }

  private end(error: TepuiError | null): void {
    if (this.isOver()) return;
    const removed = error?.code === 'FRAMEWORK_REMOVED';
    const reason = removed && this.stage === 'tearing down' ? null : error;
    this.stage = removed ? 'removed' : 'ended';
    this.closedByProgram = reason === null;
    this.subscription.stop();
    this.acknowledgements.stop();
    this.refusedOffers.clear();
    this.updates.stop();
    this.operationUpdates.stop();
    const session = this.subscription.session.close();
    this.starting.reject(error ?? new TepuiError('SHUTTING_DOWN', 'the framework was closed'));
    void closeSession(this.endpoints, session).then(() => this.ending.resolve(reason));
  }
}

function identifiers(values: readonly string[]): { readonly value: string }[] {
  return values.map((value) => ({ value }));
}
