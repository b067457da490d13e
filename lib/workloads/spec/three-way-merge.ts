// Merges an update in Marathon's or Chronos's format into a spec, and keeps what those formats cannot express.
import { isRecord } from '../../base/documents/index.js';
import { canonicalJson } from './canonical.js';

function same(a: unknown, b: unknown): boolean {
  return canonicalJson(a) === canonicalJson(b);
}

function named(list: unknown, item: unknown): unknown {
  if (!Array.isArray(list) || !isRecord(item) || item['name'] === undefined) return undefined;
  return list.find((one) => isRecord(one) && one['name'] === item['name']);
}

/** Applies to `current` the changes from `shown`, which the client has read, to `sent`, which it has sent back. */
export function threeWayMerge(current: unknown, shown: unknown, sent: unknown): unknown {
  if (same(shown, sent)) return current;
  if (Array.isArray(sent))
    return sent.map((item) => threeWayMerge(named(current, item), named(shown, item), item));
  if (!isRecord(current) || !isRecord(shown) || !isRecord(sent)) return sent;
  const own = (from: Record<string, unknown>, key: string): unknown =>
    Object.hasOwn(from, key) ? from[key] : undefined;
  // Replace a container's `command` and `args` together, since a client sees a list in either key as `args`.
  const start = ({ command, args }: Record<string, unknown>): object => ({ command, args });
  const restarted = 'cpus' in sent && !same(start(shown), start(sent));
  const entries = Object.keys({ ...current, ...sent }).map((key) => {
    const replaced = restarted && (key === 'command' || key === 'args');
    return [key, replaced ? sent[key] : threeWayMerge(own(current, key), own(shown, key), own(sent, key))];
  });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}
