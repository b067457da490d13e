/**
 * Maps `network_mode: service:NAME`. The service stays a separate service, and joins the network namespace of an
 * instance of NAME.
 */
import { appendAt } from '../../../../base/primitives/index.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';
import { asLabel, referenceTo } from './names.js';
import { copyOverrides, overrideValue } from './overrides.js';
import { stopOldInstanceFirst } from './ports.js';
import { allowsVolumes } from './volumes/project-volumes.js';

const PREFIX = 'service:';

/**
 * Follows `network_mode: service:NAME` to the service that owns the network, which may be this one. The loader has
 * refused cycles and unknown names.
 */
export function networkOwner(frame: ComposeFrame, workload: ComposeWorkload): ComposeWorkload {
  const { network_mode: mode = '' } = workload.service;
  const next = mode.startsWith(PREFIX) ? frame.workloads.get(mode.slice(PREFIX.length)) : undefined;
  return next === undefined ? workload : networkOwner(frame, next);
}

/** Links each service that shares a network to the network's owner. This pass must run after the volumes are drafted. */
export function mapSharedNetworks(frame: ComposeFrame): void {
  const usersByOwner = new Map<ComposeWorkload, ComposeWorkload[]>();
  for (const user of frame.workloads.values()) {
    if (user.draft.get('networkOf') === undefined) continue;
    const [owner, at] = [networkOwner(frame, user), [...user.at, 'network_mode']];
    const fault = sharingFault(owner, user);
    if (fault !== undefined) {
      frame.error(at, fault);
      continue;
    }
    appendAt(usersByOwner, owner, user);
    owner.draft.add('networkUsers', referenceTo(user), at);
    for (const host of owner.service.extra_hosts ?? []) user.draft.add('extraHosts', host, at);
    // Stop old instances first. Two versions of the joining service would compete for a port, and a second instance of
    // the owner would get traffic without that service beside it.
    if (user.kind === 'service') for (const one of [owner, user]) stopOldInstanceFirst(one, at);
  }
  for (const [owner, users] of usersByOwner) keepWithVolumes(frame, owner, users);
}

function roleOf({ overrides, kind, draft }: ComposeWorkload): unknown {
  return overrideValue(overrides, kind, 'role') ?? draft.get('role');
}

function sharingFault(owner: ComposeWorkload, user: ComposeWorkload): string | undefined {
  if (owner.kind === 'job')
    return `${owner.key} runs as a job, whose network ends with it. Name a service that keeps running`;
  if (owner.draft.get('network') !== 'cluster')
    return `${owner.key} is not in the cluster network. Remove its network_mode or x-tepui.network`;
  return roleOf(owner) === roleOf(user) ? undefined : `${owner.key} has another role. Give both one role`;
}

/**
 * Mounts one empty shared volume in a network's owner, and in those services sharing the network that have volumes.
 * That places the owner on the host of their volumes, and moves it with them.
 */
function keepWithVolumes(
  frame: ComposeFrame,
  owner: ComposeWorkload,
  users: readonly ComposeWorkload[],
): void {
  const tied = users.filter(({ draft }) => draft.get('sharedVolumes') !== undefined);
  if (tied.length === 0 || !allowsVolumes(owner)) return;
  const at = [...tied[0]!.at, 'network_mode'];
  const name = `${frame.group}/volumes/networks/${asLabel(owner.key)}`;
  for (const { draft } of [owner, ...tied])
    draft.add('sharedVolumes', { from: name, path: 'shared-network', readOnly: true }, at);
  frame.extras.push({
    at,
    content: { kind: 'volume', name, role: roleOf(owner), ...copyOverrides(frame.project, {}) },
  });
}
