// A task supervisor of 0.6.0 or earlier outlives the upgrade, and would start a team's task outside its view.
import { orElse } from '../../base/primitives/index.js';
import { makeDirectories } from '../common/confined/index.js';
import { RUN_VARIABLE } from '../common/environment.js';
import { TASK_TMP } from '../common/names.js';
import { withOwnHelper } from '../tasks/supervisor/exec/command.js';
import { throughHostTools } from '../tasks/supervisor/exec/host-tools.js';
import type { SpawnOrder } from '../tasks/supervisor/port.js';
import { fitsToolStart } from '../tasks/supervisor/spawn.js';

/** Rewrites an order with a view, so that the supervisor starts a wrapper as root, which enters the view and takes the user. */
export function enteringOwnView(order: SpawnOrder): SpawnOrder {
  const { view, uid, gid, noNewPrivs: _, ...rest } = order;
  if (view === undefined || uid === undefined || gid === undefined) return order;
  const owner = { uid, gid };
  // If the sandbox cannot be written, the supervisor reports that.
  orElse(undefined, () => makeDirectories(order.sandbox, TASK_TMP, owner));
  if (!fitsToolStart(order)) return withOwnHelper(order);
  // The supervisor applies the cgroups and the mark.
  const { mark: _mark, cgroups: _cgroups, ...own } = order;
  return { ...rest, ...throughHostTools(own, [RUN_VARIABLE]), owner, groups: [] };
}
