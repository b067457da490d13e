// Connects the hand-over to the parts of a running agent.
import { ORCHESTRATOR_ID } from '../../../base/primitives/index.js';
import type { AgentOptions } from '../../options.js';
import type { AgentParts } from '../../wiring/parts.js';
import { taskProcess } from '../../tasks/processes/names.js';
import type { AgentSession } from '../session/session.js';
import type { TaskToRun } from '../../common/types.js';
import type { HandOverPorts } from './hand-over.js';

const RANKS = { balancer: Number.MAX_SAFE_INTEGER - 1, executors: Number.MAX_SAFE_INTEGER } as const;
const EXECUTOR_GRACE_MS = 3_000;

export function handOverPorts(
  { clock, timers, logger }: AgentOptions,
  parts: AgentParts,
  session: AgentSession,
): HandOverPorts {
  const { shutdownNotices, checkpoint, outbox, copySets, table } = parts;
  return {
    clock,
    timers,
    logger,
    masters: {
      announce: (signal) => shutdownNotices.announce(signal),
      async reported() {
        await new Promise<void>((resolve) => checkpoint.flushed(resolve));
        if (session.isRegistered) await new Promise<void>((resolve) => outbox.empty(resolve));
      },
    },
    copies: {
      announce: (signal) => copySets.announceShutdown(signal),
      seal: (signal) => copySets.seal(signal),
      stay: (signal) => copySets.stayForOthers(signal),
    },
    closeTasks: () => [
      ...table.closeForShutdown().map((task) => ({
        rank: stopRank(parts, task),
        keepsData: keepsData(parts, task),
        graceMs: task.killGraceMs,
        stop: (graceMs: number) => table.stopForShutdown(task, graceMs),
      })),
      // Executors stop last: an executor may outlive its tasks, and a pod's executor holds the pod's volumes.
      {
        rank: RANKS.executors,
        graceMs: EXECUTOR_GRACE_MS,
        stop(graceMs) {
          table.executors.shutDownAll(graceMs);
          return new Promise((resolve) => table.executors.allExited(resolve));
        },
      },
    ],
  };
}

function keepsData({ containers }: AgentParts, task: TaskToRun): boolean {
  const container = containers.get(taskProcess(task));
  if (container?.isBalancer === true) return false;
  const mounts = container?.task?.container?.volumes ?? [];
  return (
    task.volumes !== undefined ||
    (task.pod?.volumes.length ?? 0) > 0 ||
    mounts.some(({ mode }) => mode === 'RW')
  );
}

/** Returns a task's stop rank. Among tasks that the masters have not ranked, those with volumes stop later. */
function stopRank({ containers, shutdownNotices }: AgentParts, task: TaskToRun): number {
  if (containers.get(taskProcess(task))?.isBalancer === true) return RANKS.balancer;
  const known = task.frameworkId === ORCHESTRATOR_ID ? shutdownNotices.rankOf(task.taskId) : undefined;
  return known ?? Number(task.volumes !== undefined);
}
