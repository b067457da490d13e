// The only code that recognises the package `lb`. Its stored specs have no key that identifies them, so the agent
// matches their command, at each launch and for each task in its log. All other code reads `TaskToRun.isBalancer`.
import type { TaskToRun } from '../common/types.js';

/** Matches the command line that every version of the package has. */
const COMMAND = /^exec "\$TEPUI_PROGRAM" lb /m;

/**
 * Sets `isBalancer`. Anyone can copy the command, so it counts only if the launch may be root and privileged, and so
 * could take any priority anyway.
 */
export function withBalancerMark(task: TaskToRun): TaskToRun {
  const { authorized, command } = task;
  const isUnrestricted = authorized !== undefined && authorized.grant.root && authorized.grant.privileged;
  return isUnrestricted && 'value' in command && COMMAND.test(command.value)
    ? { ...task, isBalancer: true }
    : task;
}
