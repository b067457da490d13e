import {
  TepuiError,
  between,
  chance,
  isErrorCode,
  pick,
  type Random,
  type SessionId,
} from '../../../lib/base/primitives/index.js';
import type { OpenedSession } from '../../../lib/cluster/coordination/index.js';
import { quotaWrite } from '../../../lib/cluster/master/index.js';
import { encodeCommand } from '../../../lib/consensus/state/index.js';
import type { SchedulerReply, SchedulerRequest, mesos } from '../../../lib/protocol/wire/index.js';
import { isRepeatable } from '../../../lib/client/connection/refusals.js';
import { check } from '../violation.js';
import type { AgentPorts } from './agent.js';
import { Line } from './line.js';
import type { SimNode } from './node.js';
import { LIMITS, ROLE, tenantPlan } from './tenant.js';

type Refusal = Extract<SchedulerReply, { readonly kind: 'refused' }>['refusal'];

/** A call that is not answered yet: it is made again, under its number, on every new stream. */
interface Open {
  readonly call: mesos.Call;
  readonly offer: string | null;
  readonly tasks: readonly string[];
  /** How often it was made. */
  attempts: number;
  /** Some attempt was answered, though perhaps by a master that could not decide it. */
  heard: boolean;
}

const RECONNECT_MS = 300;
const SILENCE_MS = 7000;

/** A framework that launches small tasks, some of them twice with one offer, and acknowledges what it hears. */
export class SimFramework {
  readonly hostId: number;
  launched = 0;
  private readonly hasty: boolean;
  private readonly random: Random;
  private readonly ports: AgentPorts;
  private session: SessionId | null = null;
  private instance = 0;
  private sequence = 0;
  private id: string | null = null;
  private line: Line<SchedulerRequest, SchedulerReply> | null = null;
  private node: SimNode | null = null;
  private subscribed = false;
  private readonly open = new Map<number, Open>();
  /** Offers with which tasks were launched. */
  private readonly used = new Set<string>();
  private names = 0;
  private heardUs = 0;
  private stopped = false;
  private gone = false;

  constructor(hostId: number, hasty: boolean, random: Random, ports: AgentPorts) {
    this.hostId = hostId;
    this.hasty = hasty;
    this.random = random;
    this.ports = ports;
  }

  start(): void {
    if (this.ports.tenants === null) this.connect();
    else this.setQuota();
    this.look();
  }

  /** The master at which it is subscribed; null: none at present. */
  get at(): SimNode | null {
    return this.subscribed ? this.node : null;
  }

  /** Launches nothing more. */
  stop(): void {
    this.stopped = true;
  }

  /** Launches again, and forgets what it declined. */
  resume(): void {
    this.stopped = false;
    this.call({ type: 'REVIVE' }, null, []);
  }

  /** Its program ends, and nobody starts it again. */
  leave(): void {
    this.gone = true;
    this.line?.close();
    this.line = null;
    this.subscribed = false;
  }

  private connect(): void {
    const { calls } = this.ports;
    if (this.gone) return;
    if (this.session === null) return this.openSession();
    const node = pick(this.random, calls.nodes);
    this.node = node;
    this.heardUs = calls.schedule.now;
    this.subscribed = false;
    const listener = {
      message: (reply: SchedulerReply) => this.guarded(() => this.reply(reply)),
      closed: (why: string) => this.left(why),
    };
    this.ports.note('call', 0, node.number, 'subscribes');
    this.line = new Line(this.hostId, node, calls.wires, calls.schedule, listener, (listeners, sink) => {
      const connection = listeners.master.scheduler.connect({
        send: (reply) => {
          sink.send(reply);
          return true;
        },
        end: (error) => sink.end(error === null ? 'ended' : `${error.code}: ${error.message}`),
      });
      return { message: (request) => connection.request(request), closed: () => connection.closed() };
    });
    this.request(++this.sequence, {
      ...(this.id === null ? {} : { framework_id: { value: this.id } }),
      type: 'SUBSCRIBE',
      subscribe: {
        framework_info: {
          user: 'nobody',
          name: `f${this.hostId}`,
          failover_timeout: 3600,
          capabilities: [{ type: 'PARTITION_AWARE' }],
          ...(this.ports.tenants === null ? {} : { role: ROLE }),
          ...(this.id === null ? {} : { id: { value: this.id } }),
        },
      },
    });
  }

  /** Before it subscribes, so that the limits hold from its first offer. */
  private setQuota(): void {
    const { calls } = this.ports;
    const limits = { cpus: { value: LIMITS.cpus }, disk: { value: LIMITS.disk } };
    const to = pick(this.random, calls.nodes).number;
    const asked = calls.ask<boolean>(this.hostId, to, 2000, ({ member }, done) => {
      const command = quotaWrite(member.stateMachine, [{ role: ROLE, limits }], true);
      member.propose(encodeCommand(command), (outcome) =>
        done(outcome.kind === 'applied' && outcome.result.ok),
      );
    });
    void asked.then((reply) => {
      const isSet = reply.kind === 'answer' && reply.value;
      calls.after(RECONNECT_MS, () => (isSet ? this.connect() : this.setQuota()));
    });
  }

  private openSession(): void {
    const { calls } = this.ports;
    const to = pick(this.random, calls.nodes).number;
    const asked = calls.ask<OpenedSession | null>(this.hostId, to, 2000, (listeners, done) =>
      listeners.coordination.openSession(600_000, (answer) =>
        done(answer.kind === 'done' ? answer.value : null),
      ),
    );
    void asked.then((reply) => {
      if (reply.kind === 'answer' && reply.value !== null) {
        this.session = reply.value.session;
        // Only the hasty framework names its instance, so that both kinds of clients are simulated.
        if (this.hasty) this.instance ||= reply.value.index;
      }
      calls.after(this.session === null ? RECONNECT_MS : 0, () => this.connect());
    });
  }

  private left(why: string): void {
    this.ports.note('answer', 0, 0, `left: ${why}`);
    this.line = null;
    this.subscribed = false;
    this.ports.calls.after(RECONNECT_MS, () => this.connect());
  }

  private request(sequence: number, call: mesos.Call): void {
    const framework = this.id === null ? {} : { framework_id: { value: this.id } };
    const { session, instance, line } = this;
    line?.send({
      session: session!,
      instance,
      sequence,
      call: { ...framework, ...call },
      acknowledgedBelow: 0,
    });
  }

  private reply(reply: SchedulerReply): void {
    this.heardUs = this.ports.calls.schedule.now;
    if (reply.kind === 'event') return this.event(reply.event);
    const open = this.open.get(reply.sequence);
    if (open === undefined) return;
    open.heard = true;
    if (open.call.type === 'KILL') this.killed(open.call.kill.task_id.value, reply);
    if (reply.kind === 'refused' && this.isUndecided(open, reply.refusal)) return this.again(reply.sequence);
    this.open.delete(reply.sequence);
    this.ports.note('answer', reply.sequence, 0, reply.kind === 'accepted' ? 'accepted' : reply.refusal.code);
    if (open.offer !== null) this.launches(open, reply.kind === 'accepted');
  }

  /** A refusal is about one attempt. If no leader has decided that attempt, it says nothing about earlier ones. */
  private isUndecided({ attempts }: Open, refusal: Refusal): boolean {
    const { code, message, outcomeUnknown } = refusal;
    if (outcomeUnknown || attempts === 1) return outcomeUnknown;
    return (
      code === 'FRAMEWORK_DISCONNECTED' || (isErrorCode(code) && isRepeatable(new TepuiError(code, message)))
    );
  }

  private killed(task: string, reply: Exclude<SchedulerReply, { readonly kind: 'event' }>): void {
    if (reply.kind === 'refused' && reply.refusal.code === 'UNKNOWN_TASK') this.mustBeDecided(task);
    else if (reply.kind === 'accepted') this.ports.mark('task killed right behind its launch');
  }

  /**
   * A request right behind a launch is handled after it, so the task must not be called unknown before the launch is
   * answered.
   */
  private mustBeDecided(task: string): void {
    const launch = [...this.open.values()].find(({ tasks }) => tasks.includes(task));
    check(
      launch === undefined || launch.heard || launch.attempts > 1,
      'S29',
      () => `${task} is called unknown before its launch, which was asked for first, is answered`,
    );
  }

  private again(sequence: number): void {
    this.ports.calls.after(RECONNECT_MS, () => this.attempt(sequence));
  }

  private attempt(sequence: number): void {
    const open = this.open.get(sequence);
    if (open === undefined || !this.subscribed) return;
    open.attempts++;
    this.request(sequence, open.call);
  }

  private launches({ offer, tasks }: Open, accepted: boolean): void {
    for (const task of tasks) {
      check(
        this.ports.ledger.wasLaunched(this.id!, task) === accepted,
        'S29',
        () => `the launch of ${task} was ${accepted ? 'accepted' : 'refused'}, the history says otherwise`,
      );
    }
    if (!accepted) return;
    this.launched += tasks.length;
    check(!this.used.has(offer!), 'S29', () => `offer ${offer} is used twice`);
    this.used.add(offer!);
  }

  private event(event: mesos.Event): void {
    switch (event.type) {
      case 'SUBSCRIBED':
        this.id = event.subscribed.framework_id.value;
        this.subscribed = true;
        for (const sequence of this.open.keys()) this.attempt(sequence);
        return;
      case 'OFFERS':
        for (const offer of event.offers.offers ?? []) this.offered(offer);
        return;
      case 'UPDATE':
        return this.updated(event.update.status);
      default:
        return;
    }
  }

  private offered(offer: mesos.Offer): void {
    if (this.stopped || chance(this.random, 0.3)) {
      const decline = { offer_ids: [offer.id], filters: { refuse_seconds: this.stopped ? 600 : 2 } };
      return this.call({ type: 'DECLINE', decline }, null, []);
    }
    this.accept(offer);
    if (this.hasty && chance(this.random, 0.4)) this.regret();
    // A program that makes the mistake of using an offer twice must not succeed.
    if (chance(this.random, 0.2)) this.accept(offer);
  }

  private accept(offer: mesos.Offer): void {
    const names = Array.from({ length: between(this.random, 1, 3) }, () => `t${++this.names}`);
    const plan = this.ports.tenants && tenantPlan(this.random, offer);
    const task_infos = names.map((name, i) => task(name, offer, i === 0 ? plan?.volumes : []));
    this.call(
      {
        type: 'ACCEPT',
        accept: {
          offer_ids: [offer.id],
          operations: [...(plan?.operations ?? []), { type: 'LAUNCH', launch: { task_infos } }],
          filters: { refuse_seconds: 1 },
        },
      },
      offer.id.value,
      names,
    );
  }

  /** Changes its mind about the last task, or wants to know what became of it. */
  private regret(): void {
    const task_id = { value: `t${this.names}` };
    if (chance(this.random, 0.5)) this.call({ type: 'KILL', kill: { task_id } }, null, []);
    else this.call({ type: 'RECONCILE', reconcile: { tasks: [{ task_id }] } }, null, []);
  }

  private updated(status: mesos.TaskStatus): void {
    const { uuid, task_id, agent_id } = status;
    if (status.state === 'TASK_UNKNOWN') this.mustBeDecided(task_id.value);
    if (uuid === undefined || agent_id === undefined) return;
    this.call({ type: 'ACKNOWLEDGE', acknowledge: { task_id, agent_id, uuid } }, null, []);
  }

  private call(call: mesos.Call, offer: string | null, tasks: readonly string[]): void {
    const sequence = ++this.sequence;
    this.open.set(sequence, { call, offer, tasks, attempts: 0, heard: false });
    this.ports.note('call', sequence, tasks.length, call.type);
    this.attempt(sequence);
  }

  private look(): void {
    const { calls } = this.ports;
    calls.after(1000, () => this.look(), true);
    if (this.line === null || this.gone || calls.schedule.now - this.heardUs < SILENCE_MS * 1000) return;
    this.line.close();
    this.left('it is silent');
  }

  private guarded(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.ports.fail(error);
    }
  }
}

function task(name: string, offer: mesos.Offer, volumes: readonly mesos.Resource[] = []): mesos.TaskInfo {
  const scalar = (resource: string, value: number): mesos.Resource => {
    return { name: resource, type: 'SCALAR', scalar: { value } };
  };
  return {
    name,
    task_id: { value: name },
    agent_id: offer.agent_id,
    resources: [scalar('cpus', 0.5), scalar('mem', 64), ...volumes],
    command: { value: 'true' },
  };
}
