import assert from 'node:assert/strict';
import { must, type AgentId, type FrameworkId } from '../../../../../lib/base/primitives/index.js';
import type { Explanation, ExplainTarget } from '../../../../../lib/cluster/master/index.js';
import {
  formatResources,
  fromMesos,
  parseResources,
  type Resources,
} from '../../../../../lib/base/resources/index.js';
import { TASK_STATE } from '../../../../../lib/consensus/state/index.js';
import { mesosCodecs, type SchedulerReply, type mesos } from '../../../../../lib/protocol/wire/index.js';
import { acceptedAt, keepAlive, taskInfo, type FakeScheduler, type World } from '../world.js';
import { scalarMap } from './quota-support.js';

export interface TeamOptions {
  readonly at?: number;
  readonly capabilities?: readonly mesos.FrameworkCapabilityType[];
  readonly groups?: readonly (readonly mesos.AttributeConstraint[])[];
  readonly minimum?: readonly Readonly<Record<string, number>>[];
}

/** A framework in one role, whose id is its name, and which keeps track of the offers it has answered. */
export class Team {
  readonly id: FrameworkId;
  readonly role: string;
  readonly scheduler: FakeScheduler;
  readonly tasks: string[] = [];
  private readonly world: World;
  private readonly answered: Set<string> = new Set();
  private launched = 0;

  constructor(world: World, name: string, role: string, options: TeamOptions = {}) {
    this.world = world;
    this.id = name as FrameworkId;
    this.role = role;
    this.scheduler = world.connect(options.at);
    this.scheduler.frameworkId = this.id;
    this.scheduler.request({
      type: 'SUBSCRIBE',
      framework_id: { value: name },
      subscribe: this.subscription(options),
    });
    world.settle();
  }

  update(options: TeamOptions): SchedulerReply | null {
    return this.scheduler.ask({ type: 'UPDATE_FRAMEWORK', update_framework: this.subscription(options) });
  }

  offers(): mesos.Offer[] {
    return this.scheduler.offers().filter(({ id }) => !this.answered.has(id.value));
  }

  /** Each outstanding offer as `agent resources`, sorted. */
  offered(): string[] {
    return this.offers()
      .map((offer) => `${offer.agent_id.value} ${formatResources(resourcesOf(offer))}`)
      .sort();
  }

  agents(): string[] {
    return this.offers()
      .map(({ agent_id }) => agent_id.value)
      .sort();
  }

  decline(offer: mesos.Offer, refuseSeconds: number): void {
    this.answered.add(offer.id.value);
    acceptedAt(this.scheduler.decline(offer, refuseSeconds));
  }

  /** The rest of the offer is given back without a filter. Returns the reply. */
  tryLaunch(offer: mesos.Offer, cpus: number, mem: number): SchedulerReply | null {
    const task = `t${++this.launched}`;
    this.answered.add(offer.id.value);
    this.tasks.push(task);
    return this.scheduler.accept(offer, [taskInfo(task, offer.agent_id.value, cpus, mem)], 0);
  }

  launch(offer: mesos.Offer, cpus: number, mem: number): void {
    acceptedAt(this.tryLaunch(offer, cpus, mem));
  }

  finishOldest(): void {
    const task = this.tasks.shift();
    if (task !== undefined) assert.ok(this.world.report(this.id, task, 1, TASK_STATE.FINISHED).ok);
  }

  private subscription({ capabilities = [], groups, minimum }: TeamOptions): mesos.CallSubscribe {
    const { id, role } = this;
    const quantities = minimum?.map((units) => ({ quantities: scalarMap(units) }));
    return {
      framework_info: {
        id: { value: id },
        user: 'nobody',
        name: id,
        failover_timeout: 3600,
        roles: [role],
        capabilities: (['MULTI_ROLE', ...capabilities] as const).map((type) => ({ type })),
        ...(quantities && { offer_filters: { [role]: { min_allocatable_resources: { quantities } } } }),
      },
      ...(groups && {
        offer_constraints: {
          role_constraints: { [role]: { groups: groups.map((all) => ({ attribute_constraints: all })) } },
        },
      }),
    };
  }
}

export function resourcesOf(offer: mesos.Offer): Resources {
  return fromMesos(offer.resources ?? []);
}

/** An agent that stays connected to the last master. */
export function addAgent(
  world: World,
  name: string,
  resources: string | Resources,
  info: Pick<mesos.AgentInfo, 'attributes' | 'domain'> = {},
  protocol: number = 1,
): AgentId {
  const at = world.masters.length;
  const agentId = name as AgentId;
  const hostname = `${name}.test`;
  const result = world.commit({
    kind: 'agent-register',
    commandVersion: 2,
    protocol,
    agentId,
    hostname,
    bootId: 'boot',
    resources: typeof resources === 'string' ? parseResources(resources) : resources,
    attributes: (info.attributes ?? []).map(({ name: key, text }) => ({
      name: key,
      value: text?.value ?? '1',
    })),
    spec: mesosCodecs.agentInfo.encode({ hostname, ...info }),
    connection: { member: world.group.member(at).node, stream: world.master(at).streams.next() },
  });
  assert.ok(result.ok, JSON.stringify(result));
  keepAlive(world, [name], at);
  return agentId;
}

export function explain(
  world: World,
  kind: ExplainTarget['kind'],
  name: string,
  at: number = 1,
): Explanation {
  let explanation: Explanation | null = null;
  world.master(at).explain({ kind, name }, (answer) => {
    assert.ok('reasons' in answer, JSON.stringify(answer));
    explanation = answer;
  });
  world.settle();
  return must<Explanation>(explanation, 'an answer');
}

export function reasons(world: World, kind: ExplainTarget['kind'], name: string): Record<string, number> {
  return Object.fromEntries(explain(world, kind, name).reasons.map(({ reason, count }) => [reason, count]));
}
