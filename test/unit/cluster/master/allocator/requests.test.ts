import assert from 'node:assert/strict';
import type { Requester } from '../../../../../lib/cluster/master/index.js';
import {
  formatResources,
  parseResources,
  type ResourceRequest,
} from '../../../../../lib/base/resources/index.js';
import { World, acceptedAt, taskInfo } from '../world.js';
import { quota, setQuota } from './quota-support.js';
import { Team, addAgent, explain } from './teams.js';

function request(resources: string, ...agentIds: string[]): ResourceRequest {
  return {
    role: 'mine',
    parts: agentIds.map((agentId) => ({ agentId, resources: parseResources(resources) })),
  };
}

/** Two agents, and a framework in the role `mine` that requests. */
class Rig {
  readonly world: World = new World();
  readonly own: Team = new Team(this.world, 'own', 'mine');
  readonly requester: Requester = this.world.master(1).requests.open(this.own.id, () => this.stirs++);
  stirs = 0;

  constructor() {
    for (const id of ['a', 'b']) addAgent(this.world, id, 'cpus:4;mem:400');
  }

  /** One round. Returns the offer ids of each request, or why it was refused. */
  ask(...requests: ResourceRequest[]): (readonly string[] | string)[] {
    this.requester.survey(['mine']);
    const answers = this.requester.obtain(['mine'], requests);
    this.world.settle();
    return answers.map((answer) => (answer.kind === 'granted' ? answer.offerIds : answer.reason));
  }

  isGranted(one: ResourceRequest): boolean {
    return typeof this.ask(one)[0] !== 'string';
  }
}

describe('a request for resources', () => {
  it('is granted as offers of exactly those resources, which are not sent', () => {
    const rig = new Rig();
    const [ids] = rig.ask(request('cpus:1;mem:100', 'a', 'b'));
    assert.deepEqual(rig.own.offers(), []);
    assert.deepEqual(new Team(rig.world, 'F', 'other').offered(), ['a cpus:3;mem:300', 'b cpus:3;mem:300']);
    const offer = {
      id: { value: ids![1]! },
      agent_id: { value: 'b' },
      framework_id: { value: 'own' },
      hostname: '',
    };
    acceptedAt(rig.own.scheduler.accept(offer, [taskInfo('t', 'b', 1, 100)]));
    const capacities = rig.requester
      .survey([])!
      .agents.map(([id, space]) => `${id} ${formatResources(space!.unused)}`);
    assert.deepEqual(capacities, ['b cpus:3;mem:300']);
    assert.match(explain(rig.world, 'framework', 'own').obstacle!, /requests resources/);
  });

  it('takes nothing and rescinds nothing unless all its agents can be had', () => {
    const rig = new Rig();
    const team = new Team(rig.world, 'F', 'other');
    team.launch(
      team.offers().find(({ agent_id }) => agent_id.value === 'b')!,
      3,
      100,
    );
    rig.world.advance(10_000);
    assert.deepEqual(
      rig.ask(request('cpus:2', 'a', 'b'), request('cpus:1', 'a', 'a'), request('cpus:1', 'c')),
      ['another task has just taken the resources', 'an agent is named twice', 'the agent was removed'],
    );
    assert.deepEqual(team.scheduler.events('RESCIND'), []);
    assert.equal(rig.world.master(1).offers().length, 2);
  });

  it('counts all its parts against the limit', () => {
    const rig = new Rig();
    setQuota(rig.world, quota('mine', {}, { cpus: 3 }));
    assert.deepEqual(rig.ask(request('cpus:2', 'a', 'b')), [
      'the quota limit of role mine allows no more cpus',
    ]);
    assert.deepEqual(
      rig.ask(request('cpus:2', 'a'), request('cpus:2', 'b')).map((answer) => typeof answer),
      ['object', 'string'],
    );
  });

  it('rescinds the offer of a framework with a larger share after a second, and only on its agent', () => {
    const rig = new Rig();
    const team = new Team(rig.world, 'F', 'other');
    rig.world.advance(900);
    assert.equal(rig.isGranted(request('cpus:1', 'a')), false);
    rig.world.advance(100);
    assert.equal(rig.isGranted(request('cpus:1', 'a')), true);
    assert.equal(team.scheduler.events('RESCIND').length, 1);
    assert.deepEqual(team.offered(), ['a cpus:3;mem:400', 'b cpus:4;mem:400']);
  });

  it('leaves a framework with a smaller share five seconds, but only once', () => {
    const rig = new Rig();
    rig.ask(request('cpus:4;mem:400', 'b'));
    assert.deepEqual(new Team(rig.world, 'F', 'other').agents(), ['a']);
    rig.world.advance(4900);
    assert.equal(rig.isGranted(request('cpus:1', 'a')), false);
    rig.world.advance(100);
    assert.equal(rig.isGranted(request('cpus:1', 'a')), true);
    assert.equal(rig.isGranted(request('cpus:1', 'a')), true);
  });

  it("rescinds an idle offer on another agent that takes up the role's limit", () => {
    const rig = new Rig();
    setQuota(rig.world, quota('mine', {}, { cpus: 4, mem: 400 }));
    const team = new Team(rig.world, 'F', 'mine');
    const free = team.agents()[0] === 'a' ? 'b' : 'a';
    assert.match(String(rig.ask(request('cpus:1', free))), /offers that are not answered yet/);
    rig.world.advance(5000);
    assert.equal(rig.isGranted(request('cpus:1', free)), true);
    assert.equal(team.scheduler.events('RESCIND').length, 1);
  });

  it('keeps a new agent for a waiting role that is first, until the requester has seen it or is late', () => {
    const rig = new Rig();
    const team = new Team(rig.world, 'F', 'other');
    rig.ask();
    addAgent(rig.world, 'c', 'cpus:4;mem:400');
    assert.deepEqual([rig.stirs, team.agents()], [1, ['a', 'b']]);
    rig.ask();
    assert.deepEqual(team.agents(), ['a', 'b', 'c']);
    addAgent(rig.world, 'd', 'cpus:4;mem:400');
    rig.world.advance(4900);
    assert.deepEqual(team.agents(), ['a', 'b', 'c']);
    rig.world.advance(200);
    assert.deepEqual(team.agents(), ['a', 'b', 'c', 'd']);
  });
});
