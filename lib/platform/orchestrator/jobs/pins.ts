// Pins the image tag of a run to one digest, which the agent of the run's first task reports. The job's later runs inherit it.
import type { JobSpec } from '../../../workloads/spec/index.js';
import type { World } from '../engine/world.js';
import { inherited, isPullFailure, tagsOf } from '../services/pins.js';
import type { JobDraft } from './draft.js';
import type { JobState, JobTaskRecord, RunRecord, TaskImage } from './records.js';

/** Returns where the run's next task gets its image, or undefined if the spec names no tag. */
export function chooseImage(spec: JobSpec, state: JobState, run: RunRecord): TaskImage | undefined {
  const [tag] = tagsOf(spec);
  if (tag === undefined) return undefined;
  const own = digestOf(run.pins, tag);
  if (own !== undefined) return { tag, source: 'pin', digest: own };
  if (spec.pull === 'always') return { tag, source: 'registry' };
  const digest = digestOf(inherited(spec, state.build?.pins ?? {}), tag);
  if (digest === undefined && run.number === 1) return { tag, source: 'cache' };
  const fallback = run.fallsBackTo === undefined && ({ hasFallback: true } as const);
  // If the earlier runs' build is unknown or gone, an agent's cache may hold an older one. The registry does not.
  const asks = fallback ? digest === undefined || state.asksRegistry : run.fallsBackTo === 'registry';
  if (asks) return { tag, source: 'registry', ...fallback };
  return digest === undefined ? { tag, source: 'cache' } : { tag, source: 'pin', digest, ...fallback };
}

/** Returns how many tasks the run may launch now, so that no two of them resolve the tag. `tasks` has the run's records. */
export function launchLimit(
  world: World,
  run: RunRecord,
  tasks: readonly JobTaskRecord[],
  image: TaskImage | undefined,
): number {
  if (image === undefined || digestOf(run.pins, image.tag) !== undefined) return Infinity;
  const live = tasks.flatMap(({ taskIds }) => taskIds.map((id) => world.task(id)));
  if (live.length === 0) return image.source === 'pin' ? Infinity : 1;
  // An agent that has started a task without reporting a digest does not know one, so no pin will come.
  return live.some((task) => task?.state === 'TASK_RUNNING' && task.imageDigest === undefined) ? Infinity : 0;
}

/** Stores in the run and the job's state the digest that a task's agent has reported, or that its pull failed. Returns the run. */
export function notePull(draft: JobDraft, world: World, run: RunRecord, record: JobTaskRecord): RunRecord {
  const { image, taskIds, version } = record;
  const task = taskIds.length === 0 ? null : world.task(taskIds[0]!);
  const tag = image?.tag ?? (version === draft.desired.version ? tagsOf(draft.spec)[0] : undefined);
  if (task === null || tag === undefined) return run;
  if (task.imageDigest === undefined) {
    if (image === undefined || image.source === 'cache' || !isPullFailure(task.message)) return run;
    draft.set({ asksRegistry: true });
    const fallsBackTo = image.source === 'pin' ? 'registry' : 'earlier';
    return image.hasFallback && run.fallsBackTo === undefined
      ? draft.update(run.number, { fallsBackTo })
      : run;
  }
  if (digestOf(run.pins, tag) !== undefined) return run;
  const pins = { [tag]: task.imageDigest };
  if (run.number >= (draft.state.build?.run ?? 0)) draft.set({ build: { run: run.number, pins } });
  if (image?.source === 'registry') draft.set({ asksRegistry: undefined });
  return draft.update(run.number, { pins: { ...run.pins, ...pins } });
}

/** Whether the task's agent has reported another digest than the run's. */
export function hasOtherBuild(world: World, run: RunRecord, { image, taskIds }: JobTaskRecord): boolean {
  const pinned = image && digestOf(run.pins, image.tag);
  return pinned !== undefined && taskIds.some((id) => (world.task(id)?.imageDigest ?? pinned) !== pinned);
}

function digestOf(pins: RunRecord['pins'], tag: string): string | undefined {
  return pins !== undefined && Object.hasOwn(pins, tag) ? pins[tag] : undefined;
}
