/**
 * Maps labels and annotations. Those with a value from `.env` or the shell are listed in `FILLED_LABEL`, so that their
 * values are hidden from callers who may only read the spec.
 */
import { FILLED_LABEL } from '../../../../base/primitives/index.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';

export function mapLabels(frame: ComposeFrame, workload: ComposeWorkload): void {
  const { labels, annotations, deploy } = workload.service;
  put(frame, workload, 'labels', [[['labels'], labels]]);
  put(frame, workload, 'annotations', [
    [['deploy', 'labels'], deploy?.labels],
    [['annotations'], annotations],
  ]);
}

type Section = readonly [path: readonly string[], values: Readonly<Record<string, string>> | undefined];

function put(
  frame: ComposeFrame,
  { at, draft, kind, name: workload }: ComposeWorkload,
  key: 'labels' | 'annotations',
  sections: readonly Section[],
): void {
  const filled = new Map<string, string>();
  for (const [path, values = {}] of sections)
    for (const [name, value] of Object.entries(values)) {
      draft.put(key, name, value, [...at, ...path, name]);
      if (frame.loaded.isFilled([...at, ...path, name])) filled.set(name, value);
    }
  // A job runs again when its spec changes, so a deployed job gets `FILLED_LABEL` only when one of the values changes.
  const stored = kind === 'job' ? frame.answers.deployed?.get(workload)?.[key] : undefined;
  const isKept =
    stored !== undefined &&
    !(FILLED_LABEL in stored) &&
    [...filled].every(([name, value]) => stored[name] === value);
  if (filled.size > 0 && !isKept) draft.put(key, FILLED_LABEL, JSON.stringify([...filled.keys()].sort()), at);
}
