import { TepuiError, type Logger } from '../../../base/primitives/index.js';
import { LeaderTimer } from '../../../cluster/master/index.js';
import { commit, listenersOf } from '../../../consensus/replica/index.js';
import { changeWrites, isRebuilding, readRebuild, type PackagedRegistry } from './records.js';
import { relocateRegistry, type RegistryParts } from './registries.js';
import { stepRebuild } from './step.js';

const STEP_MS = 1_000;
const CHANGES_PER_STEP = 100;

/** Drives a rebuild on the leader. It has no timer unless a rebuild is under way. */
export class RebuildLoop {
  private readonly parts: RegistryParts;
  private readonly logger: Logger;
  private readonly timer: LeaderTimer;
  private lastJoin = { agents: 0, atMs: 0 };

  constructor(parts: RegistryParts, logger: Logger) {
    this.parts = parts;
    this.logger = logger;
    this.timer = new LeaderTimer(parts, (term) => this.tick(term));
  }

  /** Starts the loop, and returns a function that stops it. */
  start(): () => void {
    const review = (): void => this.review();
    const forget = this.parts.replica.listen({ reset: review });
    const stop = this.timer.start(review);
    return () => {
      forget();
      stop();
    };
  }

  private review(): void {
    if (isRebuilding(this.parts.replica.stateMachine)) this.timer.every(STEP_MS);
    else this.timer.cancel();
  }

  private async tick(term: number): Promise<void> {
    this.review();
    if (!this.timer.isSet) return;
    try {
      await this.step(term);
    } catch (error) {
      if (!(error instanceof TepuiError && error.code === 'BAD_VERSION'))
        this.logger.warn({ err: error }, 'a step of the rebuild is tried again');
    }
  }

  private async step(term: number): Promise<void> {
    const { replica, view, clock } = this.parts;
    const awaitedRegistries: PackagedRegistry[] = [];
    for (const registry of readRebuild(replica.stateMachine)?.registries ?? [])
      if (!(await relocateRegistry(this.parts, registry))) awaitedRegistries.push(registry);
    const [state, world, status] = [readRebuild(replica.stateMachine), view.world(), replica.status()];
    if (state === null) return;
    const agents = world.agents().length;
    if (agents !== this.lastJoin.agents) this.lastJoin = { agents, atMs: clock.monotonicMs() };
    const commits = stepRebuild(state, world, {
      awaitedRegistries,
      masters: { grpc: listenersOf(status, 'grpc').join(), zk: listenersOf(status, 'zk').join() },
      nowMs: clock.wallMs(),
      sinceLastJoinMs: clock.monotonicMs() - this.lastJoin.atMs,
    })
      .slice(0, CHANGES_PER_STEP)
      .map((change) =>
        commit(replica, { kind: 'records-write', term, writes: changeWrites(replica.stateMachine, change) }),
      );
    await Promise.all(commits);
  }
}
