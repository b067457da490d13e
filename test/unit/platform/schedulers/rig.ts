import assert from 'node:assert/strict';
import { SeededRandom, TurnBudget, type FrameworkId } from '../../../../lib/base/primitives/index.js';
import type { ClientPorts } from '../../../../lib/client/connection/connection.js';
import { Scheduler, type SchedulerNotice } from '../../../../lib/client/index.js';
import { CoordinationService, ZnodeServices } from '../../../../lib/cluster/coordination/index.js';
import { ACCESS_NAMESPACES, encodeReport } from '../../../../lib/cluster/master/index.js';
import { znodeCallerOf } from '../../../../lib/interfaces/api/index.js';
import { SchedulersService } from '../../../../lib/platform/schedulers/index.js';
import { masterTransaction } from '../../../../lib/platform/schedulers/znodes.js';
import { OPEN_ACL, TASK_STATE } from '../../../../lib/consensus/state/index.js';
import { schedulerHandlers } from '../../../../lib/interfaces/api/grpc/scheduler.js';
import { serve } from '../../../../lib/interfaces/api/services.js';
import {
  agentReply,
  schedulerService,
  schedulersService,
  type api,
} from '../../../../lib/protocol/wire/index.js';
import { SimConnection, type OpenLine } from '../../../sim/node/znodes/connection.js';
import { ZnodeListener } from '../../../sim/node/znodes/listener.js';
import { quiet } from '../../../support/quiet.js';
import { World, type SchedulerWorldOptions } from '../../cluster/master/world.js';

/** Masters in virtual time, with the real service and engine of schedulers. Clients talk to the first master. */
export class SchedulerRig extends World {
  readonly handlers: ReturnType<SchedulersService['handlers']>;
  readonly notices: SchedulerNotice[] = [];
  /** How long the replies of a method take, by its path. */
  readonly replyDelaysMs: Map<string, number> = new Map();
  /** The paths of the methods whose requests are lost. */
  readonly lostMethods: Set<string> = new Set();
  /** What the agents answer for each `TAG`, or `AGENT TAG`. They never answer for a tag that is missing. */
  readonly registry: Map<string, api.AgentReplyResolvedTag> = new Map();
  /** The agent and the tag of each lookup. */
  readonly lookups: string[] = [];
  /** The masters have the seeds from 1 up, and would draw the same framework ids. */
  private readonly random = new SeededRandom(1_000);
  private readonly listener: ZnodeListener;

  constructor(options: SchedulerWorldOptions = {}) {
    super(options);
    const { random } = this;
    const [replica, { time }, { liveness, scheduler }] = [this.group.member(1), this.group, this.master(1)];
    const ports = { replica, clock: time, timers: time, random };
    const znodes = new ZnodeServices({
      ...ports,
      budget: new TurnBudget(ports),
      accessNamespaces: ACCESS_NAMESPACES,
      liveness,
      electionMs: 300,
      report: (sessions) => replica.reportLiveness(encodeReport({ agents: [], frameworks: [], sessions })),
    });
    znodes.start();
    const services = this.masters.map(
      (master, i) =>
        new SchedulersService({
          ...ports,
          replica: this.group.member(i + 1),
          master,
          relay: { call: (request, done) => this.relayed(request, done) },
          logger: quiet,
          budget: new TurnBudget(ports),
          treeCallerOf: (caller) => znodeCallerOf(caller, undefined),
          readFile: () => Promise.reject(new Error('the rig stores no files')),
        }),
    );
    for (const service of services) service.start();
    this.handlers = services[0]!.handlers();
    this.listener = new ZnodeListener(replica, znodes, new CoordinationService(replica, random));
    this.listener.add(serve(schedulerService, schedulerHandlers(scheduler)));
    this.listener.add(serve(schedulersService, this.handlers));
  }

  /** The ports of a client that talks to this master. */
  get clientPorts(): ClientPorts {
    const { time } = this.group;
    const host = {
      after: time.after.bind(time),
      soon: time.soon.bind(time),
      deliver: (run: () => void) => run(),
    };
    const ports = { host, stallMs: () => 0, sent: () => {}, received: () => {} };
    return {
      dial: (address) => new SimConnection(address, this.openLine, ports),
      world: { clock: time, timers: time, random: this.random },
    };
  }

  /** Resolves once the replica is the active one. */
  start(name: string = 's'): Promise<Scheduler> {
    return this.awaited(
      Scheduler.start(
        { name, addresses: ['m1:1'], user: 'nobody', onNotice: (notice) => this.notices.push(notice) },
        this.clientPorts,
      ),
    );
  }

  /** Lets time pass until the promise has settled. */
  async awaited<T>(promise: Promise<T> | T): Promise<T> {
    let isSettled = false;
    const settled = (): boolean => (isSettled = true);
    Promise.resolve(promise).then(settled, settled);
    await this.group.time.until('the promise settles', () => isSettled);
    return promise;
  }

  pass(ms: number): Promise<void> {
    return this.awaited(new Promise<void>((resolve) => this.group.time.after(ms, resolve)));
  }

  /** Waits for the launch of an attempt, and lets it succeed. */
  async succeed({ frameworkId }: Scheduler, taskId: string): Promise<void> {
    const id = frameworkId as FrameworkId;
    const isLaunched = (): boolean =>
      this.stateMachine.tasks.namesOf(id, () => true).some((one) => one.taskId === taskId);
    await this.group.time.until(`${taskId} is launched`, isLaunched);
    this.report(id, taskId, 1, TASK_STATE.FINISHED);
  }

  /** Creates or sets a znode, as the principal that owns it could. */
  put(path: string, data: Uint8Array): void {
    const create = {
      op: 'create-with-parents',
      fromDepth: 1,
      acl: OPEN_ACL,
      mode: 'persistent',
      ttlMs: 0,
    } as const;
    const op = this.has(path) ? ({ op: 'set', version: -1 } as const) : create;
    assert.ok(this.commit(masterTransaction([{ ...op, path, data }])).ok);
  }

  has(path: string): boolean {
    return this.stateMachine.tree.exists(path) !== null;
  }

  private relayed(request: Omit<api.AgentRequest, 'without_root'>, done: (reply: Uint8Array) => void): void {
    const { image } = request.resolve_tag!;
    const resolved = this.registry.get(`${request.agent_id} ${image}`) ?? this.registry.get(image);
    this.lookups.push(`${request.agent_id} ${image}`);
    const reply = agentReply.encode({
      busy: resolved === undefined,
      ...(resolved && { resolved_tag: resolved }),
    });
    this.group.time.after(resolved === undefined ? 1_000 : 20, () => done(reply));
  }

  private readonly openLine: OpenLine = (method, listener) => {
    const { time } = this.group;
    const reply = (deliver: () => void): void =>
      void time.after(this.replyDelaysMs.get(method.path) ?? 0, deliver);
    const far = this.listener.accept(method, '127.0.0.1:1', {
      send: (message) => reply(() => listener.message(message)),
      end: (why) => reply(() => listener.closed(why)),
    });
    return {
      send: (message) => time.soon(() => this.lostMethods.has(method.path) || far.message(message)),
      close: () => {
        if (!this.lostMethods.has(method.path)) time.soon(() => far.closed());
      },
    };
  };
}
