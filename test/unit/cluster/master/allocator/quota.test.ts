import assert from 'node:assert/strict';
import { MASTER_LIMITS } from '../../../../../lib/cluster/master/index.js';
import {
  NO_RESOURCES,
  add,
  formatResources,
  fromMesos,
  quantities,
} from '../../../../../lib/base/resources/index.js';
import { World } from '../world.js';
import { quota, setQuota } from './quota-support.js';
import { Team, addAgent, reasons, resourcesOf } from './teams.js';

function total(team: Team): string {
  return formatResources(
    team.offers().reduce((sum, offer) => add(sum, quantities(resourcesOf(offer))), NO_RESOURCES),
  );
}

function cluster(agents: number, members = 1): World {
  // Every slice ends after one step, as in a large cluster.
  const world = new World({ members, limits: { allocator: { ...MASTER_LIMITS.allocator, sliceMs: 0 } } });
  for (let i = 1; i <= agents; i++) addAgent(world, `a${i}`, 'cpus:4;mem:400');
  return world;
}

describe('a quota limit', () => {
  it('shrinks an offer, and the rest of the agent goes to another role', () => {
    const world = cluster(0);
    setQuota(world, quota('a', {}, { cpus: 1.5, mem: 100 }));
    const teams = [new Team(world, 'F', 'a'), new Team(world, 'G', 'b')];
    addAgent(world, 'a1', 'cpus:4;mem:400;ports:[1-9]');
    assert.deepEqual(
      teams.map((team) => team.offered()),
      [['a1 cpus:1.5;mem:100;ports:[1-9]'], ['a1 cpus:2.5;mem:300']],
    );
  });

  it('covers the roles below, and counts reservations whether they are offered or not', () => {
    const world = cluster(2);
    addAgent(world, 'r', 'cpus(eng/db):2');
    setQuota(world, quota('eng', {}, { cpus: 5, mem: 0 }));
    assert.equal(total(new Team(world, 'F', 'eng/web')), 'cpus:3');
    assert.deepEqual(new Team(world, 'G', 'eng/db').offered(), ['r cpus(eng/db):2']);
  });

  it('does not split a GPU or a whole file system', () => {
    const world = cluster(0);
    const disk = { source: { type: 'MOUNT', mount: { root: '/mnt' } } } as const;
    const scalars = [
      ['cpus', 1],
      ['gpus', 2],
    ] as const;
    addAgent(
      world,
      'a1',
      fromMesos([
        ...scalars.map(([name, value]) => ({ name, type: 'SCALAR' as const, scalar: { value } })),
        { name: 'disk', type: 'SCALAR', scalar: { value: 100 }, disk },
      ]),
    );
    setQuota(world, quota('a', {}, { gpus: 1.5, disk: 50 }));
    assert.equal(total(new Team(world, 'F', 'a', { capabilities: ['GPU_RESOURCES'] })), 'cpus:1;gpus:1');
  });

  it('counts running tasks under the next leader', () => {
    const world = cluster(3, 3);
    setQuota(world, quota('a', {}, { cpus: 4, mem: 400 }));
    const team = new Team(world, 'F', 'a', { at: 3 });
    team.launch(team.offers()[0]!, 3, 100);
    world.group.elect(2);
    world.advance(500);
    assert.equal(total(team), 'cpus:1;mem:300');
  });

  it('holds while a new leader reads the state in many slices', () => {
    const world = cluster(20, 3);
    addAgent(world, 'read-last', 'cpus(a/db):3');
    setQuota(world, quota('a', {}, { cpus: 4, mem: 0 }));
    const team = new Team(world, 'F', 'a', { at: 3 });
    world.group.elect(2);
    world.advance(500);
    assert.equal(total(team), 'cpus:1');
    assert.match(team.offers()[0]!.id.value, /^2-/);
  });

  it('counts a launch in flight, also once its outcome is reported as unknown', () => {
    const world = cluster(2);
    setQuota(world, quota('a', {}, { cpus: 4, mem: 400 }));
    const team = new Team(world, 'F', 'a');
    team.scheduler.session = world.openSession();
    world.group.holding = true;
    assert.equal(team.tryLaunch(team.offers()[0]!, 4, 400), null);
    world.advance(200);
    assert.equal(total(team), '');
    world.group.giveUp();
    world.advance(200);
    assert.equal(total(team), '');
    world.group.release();
    world.settle();
    team.finishOldest();
    world.advance(31_000);
    assert.equal(total(team), 'cpus:4;mem:400');
  });

  it('lets a role have another agent when it gives one back', () => {
    const world = cluster(2);
    setQuota(world, quota('a', {}, { cpus: 4, mem: 400 }));
    const team = new Team(world, 'F', 'a');
    const [first] = team.agents();
    assert.equal(reasons(world, 'role', 'a')['the quota limit is reached'], 1);
    team.decline(team.offers()[0]!, 3600);
    world.advance(100);
    assert.deepEqual(team.agents(), [first === 'a1' ? 'a2' : 'a1']);
  });

  it('rescinds offers when it is lowered, and brings more when it is removed', () => {
    const world = cluster(3);
    const team = new Team(world, 'F', 'a');
    setQuota(world, quota('a', {}, { cpus: 6, mem: 600 }));
    assert.equal(total(team), 'cpus:6;mem:600');
    assert.equal(team.scheduler.events('RESCIND').length, 2);
    setQuota(world, { role: 'a' });
    assert.equal(total(team), 'cpus:12;mem:1200');
  });
});

describe('a quota guarantee', () => {
  it('is served before a role with a lower share', () => {
    const world = cluster(1);
    setQuota(world, quota('z', { cpus: 6 }));
    const guaranteed = new Team(world, 'F', 'z');
    const other = new Team(world, 'G', 'a');
    addAgent(world, 'a2', 'cpus:40;mem:400');
    assert.deepEqual([total(guaranteed), total(other)], ['cpus:44;mem:800', '']);
  });

  it('is held back from other roles while its role has no framework', () => {
    const world = cluster(3);
    const other = new Team(world, 'G', 'b');
    setQuota(world, quota('a', { cpus: 5, mem: 500 }));
    assert.equal(total(other), 'cpus:7;mem:700');
    assert.equal(reasons(world, 'framework', 'G')['held back for the quota guarantees of other roles'], 2);
    assert.equal(total(new Team(world, 'F', 'a/x')), 'cpus:5;mem:500');
  });

  it("is kept from its siblings under their parent's limit", () => {
    const world = cluster(3);
    setQuota(world, quota('eng', {}, { cpus: 5, mem: 0 }), quota('eng/db', { cpus: 2 }));
    assert.equal(total(new Team(world, 'F', 'eng/web')), 'cpus:3');
    assert.equal(total(new Team(world, 'G', 'eng/db')), 'cpus:2');
  });

  it('above the capacity still gets what there is', () => {
    const world = cluster(1);
    setQuota(world, quota('a', { cpus: 100, mem: 10_000 }), quota('b', { cpus: 100, mem: 10_000 }));
    assert.equal(total(new Team(world, 'F', 'a')), 'cpus:4;mem:400');
  });
});
