import type { api } from '../../../protocol/wire/index.js';
import type { Delivery } from '../engine/core.js';
import type { TaskFacts } from '../engine/world.js';

/** The values that a task gets right before its start, if its agent has prepared it and holds it until a release. */
export interface TaskRelease {
  /**
   * The task's address as its peers were told it, or null in the host's network. If the task has another address by now, as after
   * its agent restarted, it fails instead of starting.
   */
  readonly address: string | null;
  /** Environment variables that replace those of the launch. */
  readonly env: Readonly<Record<string, string>>;
  readonly mpi?: api.MpiRelease | undefined;
  /** Files that replace those of the launch. */
  readonly files: readonly {
    readonly path: string;
    readonly content: string;
    readonly executable: boolean;
  }[];
}

/**
 * Returns the agent call that starts a task which was launched with `LaunchIdentity.held`. Returns none unless the task is
 * `prepared`, so a step can ask for it until the task runs. An error thrown by `release` appears in `World.delivery` under the
 * task's id.
 */
export function releaseTask(task: TaskFacts, release: () => TaskRelease): Delivery[] {
  if (task.prepared === undefined) return [];
  const rewrites: Delivery['rewrites'] = () => {
    const { address, env, files, mpi } = release();
    return [
      {
        task_id: task.id,
        revision: 0,
        files: files.map(({ path, content, executable }) => ({
          path,
          content: Buffer.from(content),
          executable,
        })),
        secrets: false,
        signal: '',
        release: { address: address ?? '', env, ...(mpi && { mpi }) },
      },
    ];
  };
  return [{ instanceId: task.id, id: `release ${task.prepared.sequence}`, agentId: task.agentId, rewrites }];
}
