import { TepuiError } from '../../../base/primitives/index.js';
import type { master } from '../../../protocol/wire/index.js';

/** The options of `Operator.drainAgent`. */
export interface DrainOptions {
  /** How long the tasks may keep running to finish by themselves before they are killed, in ms. Default: 0. */
  readonly deadlineMs?: number | undefined;
  /** The upper limit on the time between SIGTERM and SIGKILL, in ms. Default: each task's own grace period. */
  readonly maxGraceMs?: number | undefined;
  /** Set to true to remove the agent for good once it has no tasks. */
  readonly markGone?: boolean | undefined;
}

export function drainCall(
  agentId: string,
  { deadlineMs, maxGraceMs, markGone = false }: DrainOptions,
): master.Call {
  return {
    type: 'DRAIN_AGENT',
    drain_agent: {
      agent_id: { value: agentId },
      mark_gone: markGone,
      ...(deadlineMs === undefined ? {} : { deadline: durationOf(deadlineMs) }),
      ...(maxGraceMs === undefined ? {} : { max_grace_period: durationOf(maxGraceMs) }),
    },
  };
}

function durationOf(ms: number): { readonly seconds: string; readonly nanos: number } {
  const whole = Math.round(ms);
  if (!Number.isSafeInteger(whole))
    throw new TepuiError('INVALID_ARGUMENT', `${ms} ms is not a usable duration`);
  return { seconds: String(Math.trunc(whole / 1000)), nanos: (whole % 1000) * 1e6 };
}
