// The warning for an apply that takes a service or job from another manager: the tool or set of specs that maintains it.
import type { Problem } from '../../../workloads/spec/index.js';

function describeManager(manager: string): string {
  return manager === '' ? 'no manager' : `manager ${JSON.stringify(manager)}`;
}

export function takeoverWarning(before: string, after: string): Problem {
  const prune = after === '' ? 'a prune without a manager' : `a prune by ${JSON.stringify(after)}`;
  const keep = before.startsWith('package:')
    ? 'change it with `tepui upgrade`'
    : `apply it ${before === '' ? 'without --manager' : `with --manager ${JSON.stringify(before)}`}`;
  return {
    path: [],
    text: `it passes from ${describeManager(before)} to ${describeManager(after)}, so ${prune} can delete it. If that is not meant, ${keep}, or give yours another name`,
  };
}
