// Assigns waiting tasks to offers, with the SDK's placer.
import { binPacking, spreading } from '../../../client/index.js';
import {
  Placer,
  describeWait,
  hostsOf,
  placementOf,
  type Assignment,
  type Bin,
  type ExtendedPlacementRequest,
  type PlacedTask,
  type PlacementRule,
} from '../../../client/placement/index.js';
import { toMilliseconds, type mesos } from '../../../protocol/wire/index.js';
import type { StoredTask } from '../records.js';
import { placementRequestOf } from '../spec.js';
import type { CommitDraft } from './draft.js';
import type { Needs } from './fit-tree.js';
import type { TaskKind, WaitingTask, WaitingIndex } from './waiting.js';

/** The limits of one round, which bound its time and the size of its commit. */
const TASKS_PER_ROUND = 128;
const BYTES_PER_ROUND = 256 * 1024;
const FAILURES_PER_ROUND = 200;

export type TaskRequest = ExtendedPlacementRequest & {
  readonly task: StoredTask;
  readonly durationMs: number;
  /** Whether the task must stay off the agents on which it has failed, because another agent could take it. */
  readonly avoidsFailures: boolean;
};

export interface RoundInput {
  readonly draft: CommitDraft;
  readonly waiting: WaitingIndex;
  readonly offers: readonly mesos.Offer[];
  readonly running: readonly PlacedTask[];
  /** How many more tasks may run. */
  readonly capacity: number;
  readonly hasTime: () => boolean;
  readonly hasUntriedAgent: (task: StoredTask) => boolean;
}

export interface RoundResult {
  readonly assignments: readonly Assignment<TaskRequest>[];
  /** The groups of similar tasks in which a task was small enough for an offer, but was refused for another reason. */
  readonly failed: readonly TaskKind[];
  /** Whether the round stopped at one of its limits, so that more tasks may still fit. */
  readonly isIncomplete: boolean;
}

/** Places waiting tasks on the offers by priority and then by age, and removes the placed tasks from `waiting`. */
export function placeWaiting(input: RoundInput): RoundResult {
  const { draft, waiting, offers, running } = input;
  const hosts = hostsOf(offers, running);
  const freeMs = timesUntilMaintenance(offers, draft.nowMs);
  const fitness = draft.head.settings.fitness.map(({ name, resources, weight }) => ({
    score: (name === 'binPacking' ? binPacking : spreading)(...(resources as [string, ...string[]])),
    weight,
  }));
  const placer = new Placer(hosts, { running, fitness, rules: [agentRule(freeMs)] });
  const bins = [...hosts.values()].flatMap((host) => [...host.bins.values()]);
  const holds = ({ left, agent }: Bin, [cpus, mem, disk, durationMs]: Needs): boolean =>
    cpus <= left.cpus &&
    mem <= left.mem &&
    disk <= (left.others.get('disk') ?? 0) &&
    durationMs <= (freeMs.get(agent.id) ?? Infinity);
  const fitsAny = (some: readonly Bin[]) => (needs: Needs) => some.some((bin) => holds(bin, needs));
  /** Maps each group of tasks that has failed in this round to the bins (the offers' resources) that have not refused it. */
  const untried = new Map<TaskKind, readonly Bin[]>();
  const fitsKind = (kind: TaskKind): ReturnType<typeof fitsAny> | null => {
    const left = untried.get(kind) ?? bins;
    return left.length === 0 ? null : fitsAny(left);
  };
  let [capacity, bytes] = [Math.min(input.capacity, TASKS_PER_ROUND), 0];
  let next: WaitingTask | null;
  let isIncomplete = false;
  while (!isIncomplete && (next = waiting.next(fitsAny(bins), fitsKind)) !== null) {
    const { id, kind, needs } = next;
    // Skip a task that this commit changes. It returns to the index with its new record.
    const task = draft.touched.has(id) ? null : draft.read(id, ['WAITING'])!;
    const choice = task && placer.place(requestFor(task, next, input));
    if (choice !== null && choice.bin === undefined) {
      kind.refusal = describeWait(choice);
      untried.set(
        kind,
        (untried.get(kind) ?? bins).filter((bin) => !holds(bin, needs)),
      );
    } else {
      waiting.delete(id);
      kind.movedMs = draft.nowMs;
      kind.refusal = '';
      capacity -= Number(task !== null);
      bytes += task?.bytes ?? 0;
    }
    isIncomplete =
      capacity === 0 || bytes >= BYTES_PER_ROUND || untried.size >= FAILURES_PER_ROUND || !input.hasTime();
  }
  return {
    assignments: placementOf<TaskRequest>(hosts).assignments,
    failed: [...untried.keys()],
    isIncomplete,
  };
}

function requestFor(task: StoredTask, { needs }: WaitingTask, { hasUntriedAgent }: RoundInput): TaskRequest {
  const { spec, failed_on: failedOn } = task.record;
  const avoid = new Map<string, number>();
  for (const agentId of failedOn) avoid.set(agentId, (avoid.get(agentId) ?? 0) + 1);
  const avoidsFailures = avoid.size > 0 && hasUntriedAgent(task);
  return Object.assign(placementRequestOf(spec), { task, durationMs: needs[3], avoid, avoidsFailures });
}

function agentRule(freeMs: ReadonlyMap<string, number>): PlacementRule {
  return (request, { agent }) => {
    const { durationMs, avoid, avoidsFailures } = request as TaskRequest;
    if ((freeMs.get(agent.id) ?? Infinity) < durationMs) return 'maintenance is due';
    if (avoidsFailures && avoid!.has(agent.id)) return 'it has failed there, and waits for another agent';
    return null;
  };
}

/** Maps the id of each offered agent with a maintenance window to the ms until that window begins. */
function timesUntilMaintenance(offers: readonly mesos.Offer[], nowMs: number): Map<string, number> {
  const freeMs = new Map<string, number>();
  for (const { agent_id: agent, unavailability } of offers) {
    if (unavailability === undefined) continue;
    const { start, duration } = unavailability;
    const startMs = toMilliseconds(start);
    if (duration === undefined || startMs + toMilliseconds(duration) > nowMs)
      freeMs.set(agent.value, startMs - nowMs);
  }
  return freeMs;
}
