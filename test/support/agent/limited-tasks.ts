import type { LaunchOrder } from '../../../lib/agent/common/link.js';
import type { StatusUpdate } from '../../../lib/agent/common/types.js';
import { parseResources, toMesos } from '../../../lib/base/resources/index.js';
import type { mesos } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../eventually.js';
import type { AgentRig } from './agent-process.js';
import { launch } from './launches.js';

export const WAIT_MS = 60_000;

export function resources(text: string): readonly mesos.Resource[] {
  return toMesos(parseResources(text));
}

/** Launches a shell command with resources in Mesos's syntax. */
export function run(
  rig: AgentRig,
  id: string,
  size: string,
  value: string,
  more: Partial<mesos.TaskInfo> = {},
): LaunchOrder {
  return launch(rig.master, id, { task: { resources: resources(size), command: { value }, ...more } });
}

export async function ending(rig: AgentRig, { task }: LaunchOrder): Promise<StatusUpdate> {
  await eventually(() => rig.master.hasEnded(task), WAIT_MS, `${task.taskId} ends`);
  return rig.master.lastOf(task)!;
}

/** Waits for the status update with this restart `count`. `down` says whether the process is down or runs again. */
export function restarted(
  rig: AgentRig,
  { task }: LaunchOrder,
  count: number,
  down = false,
): Promise<StatusUpdate> {
  const matches = ({ restarts }: StatusUpdate): boolean =>
    restarts?.count === count && restarts.down === down;
  return eventually(
    () => rig.master.updatesOf(task).find(matches),
    WAIT_MS,
    `restart ${count} of ${task.taskId}`,
  );
}

/** Waits until a file of the task's sandbox has this many lines, and returns them. */
export function linesOf(rig: AgentRig, id: string, count: number, file = 'stdout'): Promise<string[]> {
  return eventually(
    () => {
      const lines = rig.read(id, file).split('\n').slice(0, -1);
      return lines.length >= count && lines;
    },
    WAIT_MS,
    `${id} writes ${count} lines to ${file}`,
  );
}

/** Waits until the task has written whole lines to a file of its sandbox, and returns them. */
export async function written(rig: AgentRig, id: string, file = 'stdout'): Promise<string> {
  await eventually(() => rig.read(id, file).endsWith('\n'), WAIT_MS, `${id} writes ${file}`);
  return rig.read(id, file).trim();
}

/**
 * A command that daemonizes like `redis-server --daemonize yes`: with a new session, no parent and an empty
 * environment.
 */
export const DAEMON = `(env -i setsid /bin/sh -c 'echo $$ > pid; exec /bin/sleep 600' &)`;
