import { toMesos } from '../../../base/resources/index.js';
import { scalarsOf } from '../calls/state.js';
import type { AgentParts } from '../../wiring/parts.js';

/** Returns the counters of the agent's parts since its process started, under Mesos's names. */
export function partMetrics(parts: AgentParts, recoveryMs: number | null): Record<string, number> {
  const { table, containers, sandboxes, fetcher, oversubscription } = parts;
  const ended = (key: string): number => table.endings.get(key) ?? 0;
  const custom = table.executors.allLive();
  const terminating = custom.filter(({ record }) => record.shuttingDown);
  const registering = custom.filter(({ record, hasSubscribed }) => !record.shuttingDown && !hasSubscribed);
  const unready = new Set([...terminating, ...registering].map(({ record }) => record.containerId));
  const revocable = scalarsOf(toMesos(oversubscription.estimate ?? []));
  const fetches = fetcher.statistics?.();
  return {
    ...Object.fromEntries(
      ['FINISHED', 'FAILED', 'KILLED', 'GONE'].map((state) => [
        `slave/tasks_${state.toLowerCase()}`,
        ended(state),
      ]),
    ),
    // A framework that is not partition-aware gets TASK_LOST for a dropped task.
    'slave/tasks_lost': ended('LOST') + ended('DROPPED'),
    'slave/container_launch_errors': ended('CONTAINER_LAUNCH_FAILED'),
    'slave/executors_registering': registering.length,
    'slave/executors_running': containers.running().filter(({ id }) => !unready.has(id)).length,
    'slave/executors_terminating': terminating.length,
    'slave/executors_terminated': containers.counts.destroyed,
    'slave/executors_preempted': oversubscription.evictions,
    'slave/valid_framework_messages': table.executors.messages.valid,
    'slave/invalid_framework_messages': table.executors.messages.invalid,
    'slave/executor_directory_max_allowed_age_secs': sandboxes.allowedAgeMs() / 1000,
    ...(recoveryMs !== null && { 'slave/recovery_time_secs': recoveryMs / 1000 }),
    ...Object.fromEntries(
      Object.entries(revocable).map(([name, total]) => [`slave/${name}_revocable_total`, total]),
    ),
    'containerizer/mesos/container_destroy_errors': containers.counts.destroyErrors,
    ...(fetches && {
      'containerizer/fetcher/task_fetches_succeeded': fetches.succeeded,
      'containerizer/fetcher/task_fetches_failed': fetches.failed,
      'containerizer/fetcher/cache_size_total_bytes': fetches.cacheLimitBytes,
      'containerizer/fetcher/cache_size_used_bytes': fetches.cacheBytes,
    }),
    'gc/path_removals_pending': sandboxes.kept,
    'gc/path_removals_succeeded': sandboxes.deletions.succeeded,
    'gc/path_removals_failed': sandboxes.deletions.failed,
  };
}
