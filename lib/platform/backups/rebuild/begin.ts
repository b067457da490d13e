// Edits the saved records for `tepui init --from-backup`, so that no service or job runs until the rebuild starts it.
import { isLost, splitOwner, type Owner, type World, type Write } from '../../orchestrator/engine/index.js';
import { JobDraft, desiredOf, setPaused } from '../../orchestrator/jobs/index.js';
import { ServiceRecords } from '../../orchestrator/services/index.js';
import { declarationOf, liveSpec } from '../../orchestrator/volumes/index.js';
import { nameOfAgent } from './agents.js';
import {
  MAIN_KEY,
  heldKey,
  lostKey,
  type RebuildCommit,
  type HeldWorkload,
  type LostHolder,
  type MasterAddresses,
  type Rebuild,
  type RebuildState,
} from './records.js';

export interface RebuildStart extends Pick<Rebuild, 'backupMs' | 'registries'> {
  readonly lost: readonly LostHolder[];
  /** Maps each service to the masters' addresses that its package has written into its spec. */
  readonly masters: ReadonlyMap<Owner, MasterAddresses>;
  /** A rebuild that was under way when the state was saved. */
  readonly earlier: RebuildState | null;
  readonly nowMs: number;
}

/** Returns the writes that stop all services and jobs, and record the rebuild. `world` must still have the old agents. */
export function beginRebuild(world: World, beginning: RebuildStart): RebuildCommit {
  const { backupMs, registries, lost, masters, earlier, nowMs } = beginning;
  const main: Rebuild = { backupMs, registries, oldAgents: oldAgents(world, beginning) };
  const rebuild: Write[] = [
    { key: MAIN_KEY, value: main },
    ...lost.map((value) => ({ key: lostKey(value.holder), value })),
  ];
  const orchestrator: Write[] = [];
  const stillHeld = new Set(earlier?.held.flatMap(({ owner, resumes }) => (resumes ? owner : [])));
  for (const owner of world.owners()) {
    const { kind, name } = splitOwner(owner);
    orchestrator.push(...world.parts(owner, 'move/').map(({ key }) => ({ key, value: null })));
    if (liveSpec(world, owner) === null) continue;
    const { writes, wasActive } = (kind === 'job' ? pauseJob : stopService)(world, name, nowMs);
    orchestrator.push(...writes);
    const held: HeldWorkload = {
      owner,
      resumes: wasActive || stillHeld.has(owner),
      masters: masters.get(owner),
    };
    if (held.resumes || held.masters !== undefined) rebuild.push({ key: heldKey(owner), value: held });
  }
  return { rebuild, orchestrator };
}

interface Halted {
  readonly writes: readonly Write[];
  readonly wasActive: boolean;
}

function stopService(world: World, name: string, nowMs: number): Halted {
  const records = new ServiceRecords(world, name);
  const desired = records.desired()!;
  if (desired.stopped !== undefined || declarationOf(world, name) !== null)
    return { writes: [], wasActive: false };
  const value = { ...desired, stopped: { sinceMs: nowMs, byRebuild: true }, after: undefined };
  return { writes: [{ key: records.key, value }], wasActive: true };
}

function pauseJob(world: World, name: string, nowMs: number): Halted {
  const draft = new JobDraft(world, desiredOf(world, name)!, nowMs);
  const wasActive = !draft.isPaused;
  draft.stop(
    draft.openRuns(),
    'the cluster was rebuilt from a backup, and the old one may have finished this run',
  );
  setPaused(draft, true);
  return { writes: draft.writes(), wasActive };
}

/** Lists the old agents that new agents must replace. An agent that was lost before the backup counts only if it had volumes. */
function oldAgents(world: World, { lost, earlier }: RebuildStart): Rebuild['oldAgents'] {
  if (earlier !== null && earlier.successors === undefined) return earlier.oldAgents;
  const withVolumes = new Set(lost.map(({ oldAgentId }) => oldAgentId));
  return world
    .agents()
    .filter((agent) => withVolumes.has(agent.id) || !isLost(agent))
    .map((agent) => ({ id: agent.id, name: nameOfAgent(agent) }))
    .sort(
      (a, b) => Number(withVolumes.has(b.id)) - Number(withVolumes.has(a.id)) || a.name.localeCompare(b.name),
    );
}
