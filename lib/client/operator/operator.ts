import {
  authService,
  mesosOperatorService,
  operatorService,
  schedulersService,
  type agent,
  type Given,
  type ServerStreaming,
  type Unary,
  type master,
} from '../../protocol/wire/index.js';
import { randomHex, type MemberId } from '../../base/primitives/index.js';
import { AgentRelayClient } from './agent-relay.js';
import { changeMembers } from './change-members.js';
import { clusterStatus, type ClusterStatus } from './cluster-status.js';
import { checkAddresses, systemPorts, type ClientPorts } from '../connection/connection.js';
import { Endpoints } from '../connection/endpoints.js';
import { EventFeed, type EventHandlers } from './events.js';
import type { ExecSession, ExecOptions } from './exec.js';
import { followStream, type FollowHandlers } from '../connection/follow-stream.js';
import type { PortForward, ForwardOptions } from './forward/port-forward.js';
import { Jobs } from './jobs.js';
import { Logs } from './logs/logs.js';
import { MemberConnections } from './member-connections.js';
import type { ListOptions, ListTasksOptions, OperatorOptions } from './options.js';
import {
  toAgentSummary,
  toSdkShape,
  type AgentSummary,
  type ChangeMembersReply,
  type FrameworkSummary,
  type ListReply,
  type RestoreReply,
  schedulerSummaryOf,
  type SchedulerSummary,
  type TaskSummary,
  type TransferLeadershipReply,
} from './replies.js';
import { wholeMs, type ChangeMembersRequest, type RestoreStep } from './requests.js';
import { operatorSubscription, type SubscriptionHandlers } from './subscription.js';
import { READ_TIMEOUT_MS, MasterRequests } from '../connection/requests.js';
import { sendRestoreStep } from './restore-step.js';
import { ScheduledTasks } from './scheduled-tasks.js';
import { Services } from './services.js';
import { isRead } from './sharing/calls.js';
import { drainCall, type DrainOptions } from './sharing/drain.js';
import { Quotas } from './sharing/quotas.js';
import { Reservations } from './sharing/reservations.js';
import { toExplainReply, toRoleStatus, type ExplainReply, type RoleStatus } from './sharing/roles.js';
import { Volumes } from './sharing/volumes.js';
import { Weights } from './sharing/weights.js';
import type { SnapshotSink } from '../connection/snapshot.js';
import { NamedVolumes } from './named-volumes.js';
import { TaskFiles } from './task-files.js';
import { VolumeData } from './volume-data.js';
import { VolumeTrash } from './volume-trash.js';

const { methods } = operatorService;
const STATUS_RETRY_MS = 200;

/**
 * The client for operators and tools. It inspects and changes a cluster, and connects at the first call. Call `close`
 * when you are done.
 *
 * A request that is safe to repeat, such as a read, goes to one master after another until `timeoutMs` has passed. Any
 * other request is repeated only while it is certain to have had no effect.
 *
 * A call rejects with a {@link TepuiError}. If its `certainty` is `not-done`, the call had no effect. If it is
 * `unknown`, the change may have taken effect, so read the state before you repeat the call.
 */
export class Operator {
  /** The guarantees and limits of roles. */
  readonly quotas: Quotas = new Quotas((call) => this.call(call));
  /** The weights of roles in fair sharing. */
  readonly weights: Weights = new Weights((call) => this.call(call));
  /** The resources that agents reserve for roles. */
  readonly reservations: Reservations = new Reservations(
    (call) => this.call(call),
    (request) => this.invoke(authService.methods.whoAmI, request),
  );
  /**
   * Mesos's persistent volumes, addressed by agent and id. For the volumes of services and jobs, use `namedVolumes`.
   */
  readonly volumes: Volumes = new Volumes(
    (call) => this.call(call),
    (request) => this.invoke(authService.methods.whoAmI, request),
  );
  /** The volumes of services and jobs, addressed by name. */
  readonly namedVolumes: NamedVolumes = new NamedVolumes(
    (method, request, extraMs = 0) => this.invoke(method, request, this.timeoutMs + extraMs),
    () => this.services,
  );
  /** The tasks of schedulers. */
  readonly scheduledTasks: ScheduledTasks = new ScheduledTasks((...call) => this.requests.send(...call));
  /** The files of removed and replaced volumes. */
  readonly volumeTrash: VolumeTrash = new VolumeTrash((...call) => this.invoke(...call));
  /** Exports, imports, moves and failovers of volumes. */
  readonly volumeData: VolumeData = new VolumeData(
    (method, request, extraMs = 0) => this.invoke(method, request, this.timeoutMs + extraMs),
    () => this.ports.world.timers,
    () => randomHex(this.ports.world.random, 16),
  );
  /** The built-in orchestrator's jobs and their runs. */
  readonly jobs: Jobs = new Jobs(
    this,
    (ms) => this.requests.pause(ms),
    (frameworkId, taskId, endedOn, timeoutMs = this.timeoutMs) =>
      this.relay.askAgentOf(frameworkId, taskId, timeoutMs, endedOn),
  );
  /** The built-in orchestrator's services. `services.apply` also creates and changes jobs. */
  readonly services: Services = new Services(
    (method, request, waitMs = 0) =>
      this.invoke(method, request, this.timeoutMs + waitMs, Math.max(READ_TIMEOUT_MS, waitMs)),
    () => randomHex(this.ports.world.random, 16),
  );
  /** The merged output of services, jobs and tasks. */
  readonly logs: Logs = new Logs(
    this,
    () => this.ports.world.timers,
    ({ frameworkId, taskId, agentId, ended }) =>
      this.relay.askAgentOf(frameworkId, taskId, this.timeoutMs, ended ? agentId : ''),
  );
  private readonly ports: ClientPorts;
  private readonly endpoints: Endpoints;
  private readonly connections: MemberConnections;
  /** The option `timeoutMs`, or its default. */
  readonly timeoutMs: number;
  private readonly feeds: Set<{ stop(): void }> = new Set();
  private readonly requests: MasterRequests;
  private readonly relay: AgentRelayClient;

  /**
   * Creates the client without connecting. Throws INVALID_ARGUMENT for a malformed address or token, and TLS if the
   * token would be sent unencrypted. `ports` is for tests.
   */
  constructor(options: OperatorOptions, ports: ClientPorts = systemPorts(options)) {
    checkAddresses(options.addresses);
    this.ports = ports;
    this.timeoutMs = options.timeoutMs ?? 10_000;
    this.endpoints = new Endpoints(options.addresses, ports.dial, ports.world);
    this.requests = new MasterRequests(this.endpoints, ports.world, this.timeoutMs);
    this.relay = new AgentRelayClient(this.requests, ports.world, this.timeoutMs);
    this.connections = new MemberConnections(ports.dial);
  }

  /**
   * Asks all masters for their own status in parallel, and merges the replies. It needs no quorum, and takes at most
   * `timeoutMs`, 2,000 by default. Addresses that do not reply are listed in `unanswered`. Rejects only if no master
   * returns a status and at least one refuses the credentials.
   */
  status(timeoutMs: number = 2000): Promise<ClusterStatus> {
    return clusterStatus(this.endpoints.addresses, this.connections, this.ports.world, timeoutMs);
  }

  /**
   * Repeats `status` until the cluster has a leader, so that an election does not look like an outage. If there is
   * still no leader after the client's `timeoutMs`, it resolves with the last status.
   */
  async statusOnceLed(): Promise<ClusterStatus> {
    const { clock } = this.ports.world;
    const deadlineAt = clock.monotonicMs() + this.timeoutMs;
    for (;;) {
      const status = await this.status();
      if (status.leader !== null || clock.monotonicMs() + STATUS_RETRY_MS >= deadlineAt) return status;
      await this.requests.pause(STATUS_RETRY_MS);
    }
  }

  /**
   * Lists the agents, including the disconnected and unreachable ones. Pass the reply's `index` to `events` to follow
   * later changes.
   */
  async agents({ consistency = 'LINEARIZABLE' }: ListOptions = {}): Promise<ListReply<AgentSummary>> {
    const { index, items } = await this.requests.send(methods.listAgents, { consistency }, true);
    return { index, items: items.map(toAgentSummary) };
  }

  /** Lists the frameworks that the caller may read. */
  async frameworks({ consistency = 'LINEARIZABLE' }: ListOptions = {}): Promise<ListReply<FrameworkSummary>> {
    return toSdkShape(await this.requests.send(methods.listFrameworks, { consistency }, true));
  }

  /**
   * Lists the tasks that the caller may read. By default it leaves out completed tasks, which have ended and whose
   * updates are all acknowledged.
   */
  async tasks({ consistency, frameworkId, agentId, completed }: ListTasksOptions = {}): Promise<
    ListReply<TaskSummary>
  > {
    const request = { consistency, framework_id: frameworkId, agent_id: agentId, completed };
    return toSdkShape(await this.requests.send(methods.listTasks, request, true));
  }

  /**
   * Asks the agent to kill a task, and resolves when the request is committed, before the task has ended. `graceMs` is
   * the time between SIGTERM and SIGKILL, at most 24 hours. If it is 0 or omitted, the task's own grace period applies.
   * Rejects with UNKNOWN_TASK if the masters do not know the task.
   */
  async killTask(frameworkId: string, taskId: string, graceMs?: number): Promise<{ readonly index: number }> {
    const request = {
      framework_id: frameworkId,
      task_id: taskId,
      grace_ms: wholeMs('graceMs', graceMs ?? 0),
    };
    return await this.requests.send(methods.killTask, request, false);
  }

  /**
   * Kills all tasks of a framework and removes the framework for good. Resolves when the teardown is committed, before
   * the tasks have ended.
   */
  teardownFramework(frameworkId: string): Promise<{ readonly index: number }> {
    return this.requests.send(methods.teardownFramework, { framework_id: frameworkId }, false);
  }

  /**
   * Lists the schedulers of the caller and its team, or all of them if the caller may read every framework. Finished ones
   * are included. `frameworkId` finds the scheduler of any framework that the caller may read. The list has at most 1,000
   * items, and `truncated` says whether there are more.
   */
  async schedulers(
    filter: { readonly name?: string; readonly frameworkId?: string } = {},
  ): Promise<ListReply<SchedulerSummary> & { readonly truncated: boolean }> {
    const request = { name: filter.name ?? '', framework_id: filter.frameworkId ?? '' };
    const { items, ...rest } = await this.invoke(schedulersService.methods.listSchedulers, request);
    return { ...rest, items: items.map(schedulerSummaryOf) };
  }

  /**
   * Ends a scheduler's replicas, kills its tasks and deletes its records, so that a later start runs everything again.
   * Resolves when the removal has begun. `principal` is the caller's by default. With the `czxid` from `schedulers`, a
   * newer scheduler of the same name is left alone. Without it, a missing scheduler rejects with UNKNOWN_SCHEDULER.
   */
  removeScheduler(
    name: string,
    options: { readonly principal?: string | undefined; readonly czxid?: number } = {},
  ): Promise<{ readonly index: number }> {
    const { principal, czxid = 0 } = options;
    const request = { name, principal, czxid };
    return this.requests.send(
      schedulersService.methods.removeScheduler,
      request,
      czxid !== 0 && 'changes-once',
    );
  }

  /**
   * Marks an agent as gone for good. Its tasks end as TASK_GONE_BY_OPERATOR, the masters forget its resources, and its
   * id cannot register again.
   */
  removeAgent(agentId: string): Promise<{ readonly index: number }> {
    return this.requests.send(methods.removeAgent, { agent_id: agentId }, false);
  }

  /**
   * Sends any call of Mesos's v1 operator API except SUBSCRIBE, and resolves with the response. A call that changes
   * something resolves with null once the change is committed.
   */
  async call(call: master.Call): Promise<master.Response | null> {
    const response = await this.requests.send(mesosOperatorService.methods.call, call, isRead(call));
    return response.type === 'UNKNOWN' ? null : response;
  }

  /**
   * Follows the event stream of Mesos's v1 operator API, and reconnects whenever necessary. Returns a function that
   * ends the subscription.
   */
  subscribe(handlers: SubscriptionHandlers): () => void {
    return this.follow(operatorSubscription(this.endpoints, this.ports.world, handlers));
  }

  /**
   * Lists every role that has a weight, a quota, a reservation or a framework. A parent role comes before its children.
   */
  async roles(): Promise<ListReply<RoleStatus>> {
    const { index, items } = await this.requests.send(mesosOperatorService.methods.listRoles, {}, true);
    return { index, items: items.map(toRoleStatus) };
  }

  /**
   * Explains why the leader makes no more offers to a framework or role, or of an agent. `name` is the framework's id,
   * the role or the agent's id.
   */
  async explain(kind: 'framework' | 'role' | 'agent', name: string): Promise<ExplainReply> {
    return toExplainReply(
      await this.requests.send(mesosOperatorService.methods.explain, { kind, name }, true),
    );
  }

  /**
   * Stops offering the agent's resources and kills its tasks. Resolves when the drain has begun. The drain is complete
   * when `agents` shows the agent's `mode` as `drained`.
   */
  async drainAgent(agentId: string, options: DrainOptions = {}): Promise<void> {
    await this.call(drainCall(agentId, options));
  }

  /** Stops offering the agent's resources. Its tasks keep running. */
  async deactivateAgent(agentId: string): Promise<void> {
    await this.call({ type: 'DEACTIVATE_AGENT', deactivate_agent: { agent_id: { value: agentId } } });
  }

  /** Resumes the offers of a deactivated or drained agent, or cancels a drain before its deadline. */
  async reactivateAgent(agentId: string): Promise<void> {
    await this.call({ type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id: { value: agentId } } });
  }

  /**
   * Changes the masters' membership or the autopilot policy, and resolves with both once the change is committed. The
   * kind `show` only reads them.
   *
   * Rejects with QUORUM_AT_RISK if too few reachable voters would remain, and with CHANGE_PENDING while another change
   * is in progress. After OUTCOME_UNKNOWN, use `show` to find out what happened.
   */
  changeMembers(change: ChangeMembersRequest): Promise<ChangeMembersReply> {
    return changeMembers(this.requests, this.ports.world.clock, this.timeoutMs, change);
  }

  /**
   * Performs one step of restoring the running cluster from a snapshot. `restore` is an id of 32 random hexadecimal
   * digits, the same for all steps. `RestoreRequest` in operator.proto gives the order of the steps.
   *
   * Each step is safe to repeat, so the SDK tries one master after another. If `commit` gets no definite reply, the
   * call rejects with OUTCOME_UNKNOWN. Then repeat the step, or check `restored` in `status`.
   */
  restoreStep(restore: string, step: RestoreStep): Promise<RestoreReply> {
    return sendRestoreStep(this.requests, restore, step);
  }

  /**
   * Adds the gRPC addresses that the masters advertise to the addresses that this client tries. It takes them from
   * `status`, or asks the masters if `status` is omitted.
   */
  async learnMasters(
    status?: ClusterStatus | { readonly members: readonly { readonly grpc: string }[] },
  ): Promise<void> {
    this.endpoints.add((status ?? (await this.status())).members.flatMap(({ grpc }) => grpc ?? []));
  }

  /**
   * Returns a reader for a task's output and sandbox. `timeoutMs` is how long each read is retried while the masters or
   * the agent do not reply. Default: the client's `timeoutMs`.
   */
  taskFiles(frameworkId: string, taskId: string, timeoutMs: number = this.timeoutMs): TaskFiles {
    return new TaskFiles(this.relay.askAgentOf(frameworkId, taskId, timeoutMs));
  }

  /**
   * Starts a command inside a running task, as the task's user. Read the session's `output` promptly, or the agent
   * kills the command after 30 s.
   */
  exec(frameworkId: string, taskId: string, options: ExecOptions): Promise<ExecSession> {
    return this.relay.exec(frameworkId, taskId, options);
  }

  /**
   * Listens on a local port, and forwards its connections through the masters to a port of a service or task. Resolves
   * once it is listening. Call `close` on the result to stop.
   */
  portForward(options: ForwardOptions): Promise<PortForward> {
    return this.relay.portForward(options, this.services);
  }

  /**
   * Sends a call of Mesos's v1 agent API through a master. Resolves with the response, or with null if the call has
   * none. A WAIT call that is not answered within a second rejects with DEADLINE, so repeat it to keep waiting.
   */
  callAgent(agentId: string, call: agent.Call): Promise<agent.Response | null> {
    return this.relay.callAgent(agentId, call);
  }

  /**
   * Transfers the leadership to the master with the id `to`, by default to the most up-to-date voter (Raft thesis
   * §3.10). Resolves with the leader and the term as the answering master sees them afterwards.
   */
  async transferLeadership(to?: string): Promise<TransferLeadershipReply> {
    const { leader, term } = await this.requests.send(methods.transferLeadership, { to }, false);
    return { leader: (leader as MemberId) || null, term };
  }

  /**
   * Follows the changes of agents, frameworks and tasks after revision `afterIndex`, or from now on if it is 0. Each
   * event is delivered once and in order, also across reconnections. Returns a function that ends the subscription.
   *
   * To mirror the state, list it first and pass the list's `index` as `afterIndex`.
   */
  events(afterIndex: number, handlers: EventHandlers): () => void {
    return this.follow(new EventFeed(this.endpoints, this.ports.world, afterIndex, handlers));
  }

  /**
   * Streams a snapshot file of the cluster's state to `sink`, from any master that is serving. If the transfer breaks,
   * it starts again from the beginning, with a new call of `sink.begin`. The file's own content shows whether it is
   * complete: see docs/operations/restore.md.
   */
  async saveSnapshot(sink: SnapshotSink, { consistency = 'LINEARIZABLE' }: ListOptions = {}): Promise<void> {
    await this.requests.saveSnapshot(sink, consistency);
  }

  /**
   * Calls any unary method of a Tepui gRPC service, such as `discoveryService.methods.list`. Omitted request fields
   * have their protobuf defaults. `timeoutMs` limits the whole call.
   *
   * A method that is safe to repeat goes to the next master after `attemptMs` without a reply. `attemptMs` is 3,000 by
   * default, and doubles after each such attempt.
   */
  async invoke<Request, Reply>(
    method: Unary<Request, Reply>,
    request: Given<Request>,
    timeoutMs: number = this.timeoutMs,
    attemptMs: number = READ_TIMEOUT_MS,
  ): Promise<Reply> {
    const changesNothing = method.readOnly === true || (request as { dry_run?: boolean }).dry_run === true;
    return await this.requests.send(
      method,
      request,
      method.repeatable === true && (changesNothing || 'changes-once'),
      timeoutMs,
      attemptMs,
    );
  }

  /**
   * Follows any server-streaming method of a Tepui gRPC service, and reopens the stream at the next master whenever it
   * breaks. Returns a function that ends the stream.
   */
  watch<Request, Reply>(
    method: ServerStreaming<Request, Reply>,
    handlers: FollowHandlers<Request, Reply>,
  ): () => void {
    return this.follow(followStream(this.endpoints, this.ports.world, method, handlers));
  }

  /**
   * Closes all connections and ends all subscriptions. A request in progress rejects, with SHUTTING_DOWN if it is
   * certain to have had no effect.
   */
  close(): void {
    this.requests.close();
    for (const feed of this.feeds) feed.stop();
    this.endpoints.close();
    this.connections.close();
  }

  private follow(feed: { start(): void; stop(): void }): () => void {
    this.feeds.add(feed);
    feed.start();
    return () => {
      this.feeds.delete(feed);
      feed.stop();
    };
  }
}
