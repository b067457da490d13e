import { between, pick, type Random } from '../../../lib/base/primitives/index.js';
import { MS, SECOND } from '../schedule.js';
import { check } from '../violation.js';
import type { SimNode } from './node.js';
import type { Phases } from './partial-heal.js';
import { Probe } from './probe.js';
import type { World } from './world.js';

const STALL_US = 2 * SECOND;
const PERIOD_US = 10 * SECOND;
const WITHIN_US = 40 * SECOND;

/** Stalls the disks of a healthy group, and checks that its leader changes only if that helps. */
export class DiskStalls {
  private readonly world: World;
  private readonly random: Random;
  private readonly phases: Phases;
  /** The shortest election timeout. */
  private readonly electionUs: number;

  constructor(world: World, random: Random, phases: Phases) {
    this.world = world;
    this.random = random;
    this.phases = phases;
    this.electionUs = world.timeoutUs / 2;
  }

  /**
   * Stalls so many disks that no quorum is left, for 2 s in every 10 s. One run in eight goes on for five minutes. The
   * disks stall up to a quarter of an election timeout apart, and recover up to half of one apart.
   */
  async together(): Promise<boolean> {
    const { world, phases, random } = this;
    const leader = await this.calmLeader();
    const { term } = leader.life!.member!.status();
    const others = this.otherVoters(leader);
    for (let stalls = between(random, 1, 8) === 1 ? 30 : 3; stalls > 0; stalls--) {
      const spared = pick(random, [0, 0, Math.floor((others.length - 1) / 2)]);
      const lastsUs = pick(random, [STALL_US, STALL_US, STALL_US, 3 * STALL_US]);
      for (const { disk } of [leader, ...others.slice(Math.max(0, spared))]) {
        phases.schedule.after(between(random, 0, this.electionUs / 4), () => disk.hang());
        phases.schedule.after(lastsUs + between(random, 0, this.electionUs / 2), () => disk.release());
      }
      phases.schedule.after(between(random, 0, this.electionUs / 4), () => new Probe(leader).answered());
      await phases.runUntil(phases.schedule.now + PERIOD_US);
      check(
        world.leader() === leader && leader.life?.member?.status().term === term,
        'leader-stays',
        () => `${leader.id} led term ${term} until most disks stalled together: ${world.picture()}`,
      );
    }
    return true;
  }

  /** Hangs the leader's disk under a write. A new leader must answer a write within three election timeouts. */
  async ofLeader(): Promise<boolean> {
    const { world, phases } = this;
    const leader = await this.calmLeader();
    if (this.otherVoters(leader).length < 2) return false;
    leader.disk.hang();
    new Probe(leader).answered();
    const deadline = phases.schedule.now + 3 * this.electionUs;
    let probe: Probe | null = null;
    while (probe?.answered() !== true) {
      check(
        phases.schedule.now < deadline,
        'leader-leaves',
        () =>
          `no new leader serves 3 election timeouts after the disk of ${leader.id} hung: ${world.picture()}`,
      );
      await phases.runUntil(phases.schedule.now + MS);
      const next = world.leader();
      if (next !== null && next !== leader) probe ??= new Probe(next);
    }
    leader.disk.release();
    return true;
  }

  /** Makes the network and the disks as fast as in one data centre, so that only the stalls take time. */
  private async calmLeader(): Promise<SimNode> {
    const { world, phases } = this;
    world.wires.options = { ...world.wires.options, minMs: 0.05, meanMs: 0.5 };
    world.wires.slow.fill(1);
    for (const { disk } of world.nodes) disk.calm(1);
    await phases.runUntil(phases.schedule.now + 3 * SECOND);
    await phases.demand('L2', 'equal members', () => world.leader() !== null && phases.settled(), WITHIN_US);
    return world.leader()!;
  }

  private otherVoters(leader: SimNode): SimNode[] {
    const voters = this.world.voters() ?? [];
    return this.world.members.filter((node) => node !== leader && voters.includes(node.directory!));
  }
}
