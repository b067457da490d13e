import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import type { SystemdHost } from '../servers/host.js';
import type { Notice } from './evidence.js';
import { KINDS, losesQuorum, type PlannedEvent, type Step } from './kinds.js';
import type { World } from './world.js';

const NOTICE_LIMIT_MS = 150_000;
const FAILOVER_LIMIT_MS = 90_000;
/** How long a fault stays after its notification, so that a false "resolved" can arrive. */
const LINGER_SECONDS = 8;
/** Without a quorum, nothing is notified and nothing fails over. */
const NO_QUORUM_SECONDS = 40;

/** Makes an event happen, and undoes what an operator or a provider would. */
export type Action = (stage: Stage, host: SystemdHost, event: PlannedEvent) => Promise<void>;

/** What the events of one step share. */
export class Stage {
  readonly world: World;
  readonly number: number;
  readonly step: Step;
  readonly victims = new Set<string>();
  readonly problems: string[] = [];
  readonly remedies: string[] = [];

  constructor(world: World, number: number, step: Step) {
    this.world = world;
    this.number = number;
    this.step = step;
  }

  /** A command must succeed at once, unless the other event of the step takes away something that it may need. */
  sh(command: string, host?: SystemdHost): Promise<string> {
    return this.persist(() => this.world.terminal.sh(command, host));
  }

  persist<T>(attempt: () => Promise<T>): Promise<T> {
    const isHindered =
      this.step.length > 1 &&
      this.step.some(({ event }) => !KINDS[event].planned || KINDS[event].takes?.includes('host'));
    return isHindered ? this.world.until('the command succeeds', attempt) : attempt();
  }

  /** Gives the operator and the clients the present hosts and CA. */
  async reconnect(): Promise<void> {
    await this.persist(() => this.world.cluster.reconnect());
    await this.persist(() => this.world.clients.reconfigure());
  }

  /** Records a failure as a violation, and goes on. */
  async expect(work: Promise<unknown>): Promise<void> {
    await work.catch(({ message }: Error) => this.problems.push(message));
  }

  wait(seconds: number): Promise<void> {
    return pause(seconds * 1000, undefined, { signal: this.world.signal });
  }

  /** Lets a fault last so long, or else until it is notified and the other hosts serve. */
  async hold(seconds: number | undefined, reportsIt: (notice: Notice) => boolean): Promise<void> {
    if (seconds !== undefined || losesQuorum(this.step)) return this.wait(seconds ?? NO_QUORUM_SECONDS);
    const { world } = this;
    const reports = (): string[] =>
      world.pager
        .open()
        .filter(reportsIt)
        .map(({ id }) => id);
    const spared = (): string[] =>
      world.cluster.members.map(({ name }) => name).filter((name) => !this.victims.has(name));
    // An earlier problem can still be open, so the fault first gets time to show.
    await this.wait(20);
    await this.expect(
      world.until(
        'the fault is notified',
        () => assert.ok(reports().length > 0, 'no message names it'),
        NOTICE_LIMIT_MS,
      ),
    );
    const [ids, fromNs] = [reports(), world.history.now()];
    await this.wait(LINGER_SECONDS);
    await this.expect(
      world.until('the other hosts serve', () => world.clients.assertServed(spared()), FAILOVER_LIMIT_MS),
    );
    world.history.add({
      type: 'evidence',
      data: { kind: 'notified', ids, fromNs, toNs: world.history.now() },
    });
  }
}
