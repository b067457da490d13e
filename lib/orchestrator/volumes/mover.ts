import type { AgentId, Logger, TimerHandle } from '../../base/index.js';
import { commit } from '../../replica/index.js';
import { destroyVolumes, toMesos, unreserve } from '../../resources/index.js';
import { RestoreRun, wantsRun, type RunParts } from '../backups/restore/run.js';
import { NAMESPACE, encodeRecord, splitOwner, type Owner } from '../engine/records.js';
import { takesTasks } from '../engine/world.js';
import { PROTOCOL_OF_COPIES, movesOf } from './core/move-records.js';
import { ServiceRecords, type Release } from '../services/records.js';
import { holdingOf } from './core/reservations.js';
import { borrowersIn } from './core/users.js';
import { askEach, callVolumes } from './agent-calls.js';
import { MoveCopy, wantsCopy } from './copy.js';
import { volumesOn } from './inventory.js';

const RETRY_MS = 2_000;
/** More wait their turn. Each holds one chunk, and they share the masters' connections with consensus. */
const MOST_AT_ONCE = 8;

/** The leader's work on volumes that takes no offers: restores, the copies of moves, inspecting those that were given up, and deleting released volumes on drained agents. */
export class VolumeMover {
  private readonly parts: RunParts;
  private readonly logger: Logger;
  /** By reservation. */
  private readonly busy: Set<string> = new Set();
  /** They have no limit here, since one may wait for the others. Each agent queues its downloads. */
  private readonly restoring: Set<string> = new Set();
  private readonly again: Set<Owner> = new Set();
  private timer: TimerHandle | null = null;
  private stopped = false;

  constructor(parts: RunParts, logger: Logger) {
    this.parts = parts;
    this.logger = logger;
  }

  /** Returns its stop. */
  start(): () => void {
    const { replica, view, timers } = this.parts;
    const stops = [
      view.listen((owners) => this.review(owners)),
      replica.listen({ leadership: () => timers.soon(() => this.review(null)) }),
    ];
    return () => {
      this.stopped = true;
      this.timer?.cancel();
      for (const stop of stops) stop();
    };
  }

  private review(owners: Iterable<Owner> | null): void {
    if (this.stopped) return;
    const { kind, term } = this.parts.replica.leadership();
    if (kind !== 'leading') return;
    const world = this.parts.view.world();
    for (const owner of owners ?? world.owners()) {
      const { kind, name } = splitOwner(owner);
      if (kind !== 'service') continue;
      const records = new ServiceRecords(world, name);
      for (const move of movesOf(world, records).filter(wantsCopy))
        this.run(owner, move.target!, () => new MoveCopy(this.parts, name, move, term).run());
      for (const move of movesOf(world, records).filter(wantsRun))
        this.track(this.restoring, owner, move.target!, () =>
          new RestoreRun(this.parts, name, move, term, () => this.stopped).run(),
        );
      for (const release of records.releases()) {
        const agent = world.agent(release.agentId);
        const isHeld = [...records.instances(), ...borrowersIn(world)].some(
          ({ reservation }) => reservation === release.reservation,
        );
        if (agent?.status !== 'connected' || release.hold === 'kept') continue;
        if (release.hold === 'abandoned')
          this.run(owner, release, () => this.inspect(records, release, term));
        else if (!takesTasks(agent) && !isHeld && holdingOf(world, release).all.length > 0)
          this.run(owner, release, () => this.discard(release));
      }
    }
  }

  private run(owner: Owner, place: Release, work: () => Promise<unknown>): void {
    if (this.busy.size >= MOST_AT_ONCE) this.later(owner);
    else this.track(this.busy, owner, place, work);
  }

  private track(
    running: Set<string>,
    owner: Owner,
    { reservation }: Release,
    work: () => Promise<unknown>,
  ): void {
    if (running.has(reservation)) return;
    running.add(reservation);
    void work()
      .catch((error: unknown) =>
        this.logger.warn({ owner, why: String(error) }, 'work on a volume is tried again'),
      )
      .finally(() => {
        running.delete(reservation);
        this.later(owner);
      });
  }

  private later(owner: Owner): void {
    if (this.stopped) return;
    this.again.add(owner);
    this.timer ??= this.parts.timers.after(RETRY_MS, () => {
      const owners = [...this.again];
      this.timer = null;
      this.again.clear();
      this.review(owners);
    });
  }

  /** Lifts the hold on the target of a move that was given up if its volumes are empty and unused, and keeps them if they have files. */
  private async inspect(records: ServiceRecords, release: Release, term: number): Promise<void> {
    const { replica, view } = this.parts;
    const key = records.keyOf('release', release.reservation);
    const record = view.world().record<Release>(key);
    const agent = replica.machine.agents.get(release.agentId as AgentId);
    if (record?.value.hold !== 'abandoned' || agent === null) return;
    // An older agent has never been given a copy.
    const volumes = agent.protocol < PROTOCOL_OF_COPIES ? [] : volumesOn(agent);
    const areEmpty = async (exact: boolean): Promise<boolean> => {
      const own = volumes.filter(({ reservation }) => reservation === release.reservation);
      const answers = await askEach(own, ({ name }) =>
        callVolumes(this.parts, agent, { verb: 'INSPECT', volume: name, exact }),
      );
      return answers.every(({ empty }) => empty);
    };
    const hasFiles = !(await areEmpty(true));
    // A task or the copy may still write.
    if (!hasFiles && !(await areEmpty(false))) return;
    const value = encodeRecord({ ...release, hold: hasFiles ? 'kept' : undefined });
    const writes = [{ namespace: NAMESPACE, key, expectedVersion: record.version, value }];
    await commit(replica, { kind: 'records-write', term, writes });
    if (hasFiles)
      this.logger.warn({ ...release }, 'a move was given up; its new volumes have files and are kept');
  }

  private discard(release: Release): Promise<number> {
    const { all, volumes } = holdingOf(this.parts.view.world(), release);
    const conversion = volumes.length > 0 ? destroyVolumes(toMesos(volumes)) : unreserve(toMesos(all));
    return commit(this.parts.replica, {
      kind: 'agent-convert',
      agentId: release.agentId as AgentId,
      conversions: [conversion],
    });
  }
}
