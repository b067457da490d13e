import { isRecord } from '../../../../../base/documents/index.js';
import type { ComposeFrame } from '../frame.js';
import { copiesKey } from '../overrides.js';

/**
 * Refuses `copies` for a volume that is mounted together with an anchor, the empty volume that pins services to their
 * host paths. A drain or a failover would move the anchor along with that volume, away from the host's data.
 */
export function refuseAnchoredCopies(frame: ComposeFrame, anchors: ReadonlySet<string>): void {
  const mounted = [...frame.workloads.values()].map(({ draft }) =>
    (draft.get('sharedVolumes') ?? []).map(({ from }) => from),
  );
  const tied = new Set(anchors);
  for (const name of tied)
    for (const other of mounted.filter((names) => names.includes(name)).flat()) tied.add(other);
  for (const { at, content } of frame.extras)
    if (isRecord(content) && copiesKey(content) > 1 && tied.has(String(content['name'])))
      frame.error(
        at,
        'cannot have copies, since it is mounted together with an absolute path that stays on one host. Replace that path with a volume, or make this a named volume with `x-tepui: {copies: 1}`',
      );
}
