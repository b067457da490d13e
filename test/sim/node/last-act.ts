import { pick, type NodeId, type SeededRandom } from '../../../lib/base/primitives/index.js';
import type { ProposalOutcome } from '../../../lib/consensus/replica/index.js';
import {
  encodeCommand,
  isTerminal,
  type Command,
  type TaskView,
} from '../../../lib/consensus/state/index.js';
import { MS, SECOND } from '../schedule.js';
import { check } from '../violation.js';
import { DiskStalls } from './disk-stalls.js';
import { consensusOf } from './observe.js';
import type { SimNode } from './node.js';
import type { NodeOptions } from './options.js';
import type { Phases } from './partial-heal.js';
import { Probe } from './probe.js';
import { RESTORE, WholeState } from './whole-state.js';
import type { World } from './world.js';

/**
 * Situations that faults drawn one by one hardly ever make, or that the rest of a run could not go on from. Each run ends
 * with one of them: whatever is added here, the seeds keep all that comes before.
 */
export const ACTS = [
  'members far apart',
  'leader handed over past a halted voter',
  'addresses went round',
  'address of a member that is gone',
  'machine replaced while it was sent the state',
  'clock of a leader was ahead',
  'back to a snapshot',
  'disks stalled together',
  'disk of the leader hung',
] as const;

export type Act = (typeof ACTS)[number];

/** One way; an answer takes longer than a member waits before it asks again for a read (`readRetryMs`). */
const FAR_MS = 70;
const AHEAD_MS = 600_000;
/** By then, whatever was in flight to a host has arrived. */
const HANGS_US = 100 * MS;
/** The group has to come to itself within this long. */
const WITHIN_US = 40 * SECOND;
/** A call of an operator is given up after this long, and made again. */
const TIMEOUT_MS = 5000;

/** The end of a run: a group that is well goes through one more thing, and has to be well again. */
export class LastAct {
  private readonly world: World;
  private readonly options: NodeOptions;
  private readonly random: SeededRandom;
  private readonly phases: Phases;
  private readonly state: WholeState = new WholeState();

  constructor(world: World, options: NodeOptions, random: SeededRandom, phases: Phases) {
    this.world = world;
    this.options = options;
    this.random = random;
    this.phases = phases;
    const restores = options.znodes?.restores === true || options.schedulers?.drill === 'restore';
    if (options.act === 'back to a snapshot' || restores) world.oracle.follower = this.state;
  }

  async play(): Promise<void> {
    const { world, phases, options } = this;
    const { act } = options;
    if (act === null) return;
    phases.note('phase', `last act: ${act}`);
    world.wires.options = { ...world.wires.options, loss: 0, breaks: 0 };
    if (await this.perform(act)) world.marks.see(act);
  }

  /** Takes a snapshot, and restores it a few seconds later. */
  async rollBack(): Promise<void> {
    const { phases, state } = this;
    phases.note('phase', 'restore');
    await phases.runUntil(phases.schedule.now + 2 * SECOND);
    state.wantedNow = true;
    await this.answers();
    await phases.runUntil(phases.schedule.now + 2 * SECOND);
    await this.restored(state.snapshot!);
    await phases.runUntil(phases.schedule.now + 2 * SECOND);
  }

  /** False when this group has not what it takes. */
  private perform(act: Act): Promise<boolean> {
    switch (act) {
      case 'members far apart':
        return this.farApart();
      case 'leader handed over past a halted voter':
        return this.pastHaltedVoter();
      case 'addresses went round':
        return this.wentRound();
      case 'address of a member that is gone':
        return this.addressOfTheGone();
      case 'machine replaced while it was sent the state':
        return this.replaced();
      case 'clock of a leader was ahead':
        return this.clockWasAhead();
      case 'back to a snapshot':
        return this.backToSnapshot();
      case 'disks stalled together':
        return new DiskStalls(this.world, this.random, this.phases).together();
      case 'disk of the leader hung':
        return new DiskStalls(this.world, this.random, this.phases).ofLeader();
    }
  }

  private async farApart(): Promise<boolean> {
    const { wires } = this.world;
    wires.options = { ...wires.options, minMs: FAR_MS };
    await this.answers();
    return this.world.members.length > 1;
  }

  /** An entry breaks one voter, which then takes part and cannot lead. Whoever leads has to find another one. */
  private async pastHaltedVoter(): Promise<boolean> {
    const { world, phases } = this;
    const { leader, others } = this.voters();
    if (leader === null || others.length < 2) return false;
    const victim = pick(this.random, others);
    const { lives, life } = victim;
    const breaks = new Error('an entry that breaks apply');
    victim.breaks = breaks;
    life!.member!.stateMachine.apply = () => {
      throw breaks;
    };
    const probe = new Probe(leader);
    const isBack = (): boolean => victim.lives > lives && this.follows(victim);
    await phases.demand('L1', 'halted voter', () => probe.answered() && isBack(), WITHIN_US);
    // Some may have been tried in vain before: it begins anew when all have been.
    for (let attempt = 0; attempt < 2 * others.length && world.leader() === leader; attempt++) {
      leader.life?.host.deliver(() => leader.life?.member?.transferLeadership(null, () => undefined));
      await this.wait(1);
    }
    const isOther = (): boolean => world.leader() !== null && world.leader() !== leader;
    await phases.demand(
      'L2',
      `leader but ${leader.id}, which was to hand over`,
      isOther,
      this.world.timeoutUs * 5,
    );
    return true;
  }

  private async wentRound(): Promise<boolean> {
    const { world } = this;
    const { members } = world;
    // Each of two would look for the other at its own address.
    if (members.length < 3) return false;
    world.swapAddresses(members);
    await this.settles(members);
    return true;
  }

  /** Who looks for the one that is gone finds another one there, whose streams have to last all the same. */
  private async addressOfTheGone(): Promise<boolean> {
    const { world, phases } = this;
    const { leader, others } = this.voters();
    if (leader === null || others.length < 2) return false;
    const gone = pick(this.random, others);
    const moved = others[(others.indexOf(gone) + 1) % others.length]!;
    gone.barred = true;
    world.swapAddresses([gone, moved]);
    await this.settles(this.world.members.filter((node) => node !== gone));
    await phases.runUntil(phases.schedule.now + 3 * SECOND);
    const before = world.lostStreams;
    await phases.runUntil(phases.schedule.now + 8 * SECOND);
    check(
      world.lostStreams === before,
      'L3',
      () => `${world.lostStreams - before} streams were lost while nothing happened: ${world.picture()}`,
    );
    return true;
  }

  /**
   * Replaces a member's host, and replaces it again before it has received the state. The sender of the state is not
   * told that the first replacement is gone.
   */
  private async replaced(): Promise<boolean> {
    const { world, phases } = this;
    const { leader, others } = this.voters();
    if (leader === null || others.length < 2) return false;
    const victim = pick(this.random, others);
    const voters = world.atlas.allows(victim);
    if (voters === null) return false;
    const { last } = world.oracle;
    this.renew(victim, voters);
    const until = phases.schedule.now + WITHIN_US;
    while (!this.isSentState(victim)) {
      // The log held all of it.
      const applied = victim.life?.listeners?.member.status().appliedIndex ?? 0;
      if (applied >= last) return false;
      check(phases.schedule.now < until, 'L2', () => `${victim.id} is sent nothing: ${world.picture()}`);
      await phases.runUntil(phases.schedule.now + MS / 2);
    }
    // It hangs first, so that the transfer has begun there and does not end.
    victim.life?.host.stop();
    await phases.runUntil(phases.schedule.now + HANGS_US);
    this.renew(victim, voters);
    await this.settles(this.world.members);
    return true;
  }

  /** Entries are stamped with a time that has not come; then the clock is put right. */
  private async clockWasAhead(): Promise<boolean> {
    const { world, phases } = this;
    const { stateMachine } = world.oracle;
    const leader = world.leader();
    const atMs = stateMachine.clockMs;
    leader?.clock.step(AHEAD_MS);
    await this.answers();
    leader?.clock.step(-AHEAD_MS);
    await this.answers();
    const before = stateMachine.clockMs;
    if (before - atMs < AHEAD_MS / 2) return false;
    await phases.runUntil(phases.schedule.now + 5 * SECOND);
    await this.answers();
    const passedMs = stateMachine.clockMs - before;
    check(passedMs > 1000, 'time', () => `the time of the group went on by ${passedMs} ms in more than 5 s`);
    return true;
  }

  /** To one in which tasks are launched that have begun since, and ended in part: none begins again, and all end. */
  private async backToSnapshot(): Promise<boolean> {
    const { world, phases, state } = this;
    if (world.frameworks.length === 0) return false;
    state.wanted = true;
    for (const framework of world.frameworks) framework.resume();
    const until = phases.schedule.now + WITHIN_US;
    while (state.snapshot === null || this.openTasks().some(({ sequence }) => sequence === 0)) {
      if (state.snapshot !== null) for (const framework of world.frameworks) framework.stop();
      if (phases.schedule.now > until) return false;
      await phases.runUntil(phases.schedule.now + 5 * MS);
    }
    for (const framework of world.frameworks) framework.leave();
    await this.restored(state.snapshot);
    const isOver = (): boolean =>
      this.openTasks().length === 0 && world.agents.every((agent) => agent.open === 0 && agent.at !== null);
    await phases.demand('L5', 'end of every task after a restore', isOver, 2 * WITHIN_US);
    return true;
  }

  // ------------------------------------------------------------------------------------------- what it takes

  private wait(timeouts: number): Promise<void> {
    return this.phases.runUntil(this.phases.schedule.now + timeouts * this.world.timeoutUs);
  }

  private voters(): { readonly leader: SimNode | null; readonly others: readonly SimNode[] } {
    const { world } = this;
    const [leader, voters] = [world.leader(), world.voters() ?? []];
    const others = this.world.members.filter((node) => node !== leader && voters.includes(node.directory!));
    return { leader, others };
  }

  /** Everybody answers a new write, and a read. */
  private answers(members: readonly SimNode[] = this.world.members): Promise<void> {
    const probes = members.map((node) => new Probe(node));
    const isAnswered = (): boolean => probes.every((probe) => probe.answered());
    return this.phases.demand('L2', 'answer to a write and a read everywhere', isAnswered, WITHIN_US);
  }

  private async settles(members: readonly SimNode[]): Promise<void> {
    const { phases, world } = this;
    await phases.demand('L1', 'leader', () => world.leader() !== null, WITHIN_US);
    await this.answers(members);
    if (members.length === this.world.members.length)
      await phases.demand('L2', 'equal members', () => phases.settled(), WITHIN_US);
  }

  private follows({ life }: SimNode): boolean {
    const member = life?.member ?? null;
    return life?.listeners !== null && member?.leadership().kind === 'following';
  }

  /** The member's host vanishes without notice, and a new one with an empty disk takes its place. */
  private renew(node: SimNode, voters: readonly NodeId[]): void {
    const { world } = this;
    world.crash(node, 'power');
    world.damage(node, voters, ['wiped-folder'], this.random);
    node.directory = null;
    node.port++;
    world.start(node);
  }

  private isSentState({ directory }: SimNode): boolean {
    const member = this.world.leader()?.life?.member ?? null;
    const peers = member === null ? [] : (consensusOf(member)?.raft.view.peers() ?? []);
    return peers.some(({ id, state }) => id === directory && state === 'snapshot');
  }

  private openTasks(): readonly TaskView[] {
    const { agents, tasks } = this.world.oracle.stateMachine;
    return agents
      .list()
      .flatMap(({ agentId }) => tasks.ofAgent(agentId))
      .filter(({ state }) => !isTerminal(state));
  }

  private restored(snapshot: readonly Command[]): Promise<void> {
    let isBack = false;
    const restored = this.restore(snapshot).then(() => (isBack = true));
    restored.catch((error: unknown) => this.world.fail(error));
    return this.phases.demand('L7', 'end of the restore', () => isBack, WITHIN_US);
  }

  private async restore(snapshot: readonly Command[]): Promise<void> {
    for (const step of snapshot) await this.run(step);
    while (await this.run({ kind: 'restore-settle', restore: RESTORE }));
    await this.run({ kind: 'restore-commit', restore: RESTORE });
  }

  /** Has the group run `command`, through whoever leads; returns whether it changed anything. */
  private async run(command: Command): Promise<boolean> {
    const { calls, operator, oracle } = this.world;
    for (;;) {
      const to = this.world.leader()?.number ?? 0;
      const reply = await calls.ask<ProposalOutcome>(operator.hostId, to, TIMEOUT_MS, ({ member }, done) =>
        member.propose(encodeCommand(command), done),
      );
      // Its answer may have ended with the history that it was asked in.
      if (command.kind === 'restore-commit' && oracle.stateMachine.restores.history > 0) return true;
      const result = reply.kind === 'answer' && reply.value.kind === 'applied' ? reply.value.result : null;
      if (result?.ok === true) return result.value.kind === 'effect' && result.value.changed;
      // Disks may have been full a moment ago.
      check(
        result === null || result.code === 'GROWTH_REFUSED',
        'restore',
        () => `${command.kind} is refused: ${JSON.stringify(result)}`,
      );
      await calls.sleep(10);
    }
  }
}
