/** The tags under which a service's repository keeps its builds. */
import { createHash } from 'node:crypto';
import { imageReferenceOf } from '../../../base/primitives/index.js';

/** The last push. */
export const LATEST = 'latest';
/** The last push too. Without this tag, the CLI of 0.6.0 would take `LATEST` for the build of any name. */
export const LATEST_NAMED = 'tepui-latest';

/**
 * For a name as `localImageName` spells it. The hash keeps `app-blue:1` and `app-green:1` apart. The registry package's
 * `prune` deletes only tags of this form.
 */
export function registryTag(name: string): string {
  return `${(imageReferenceOf(name)?.tag ?? LATEST).slice(0, 100)}-tepui-${shortHash(name)}`;
}

/** The names that differ from `name` only in their tag, and that have one of these registry tags. */
export function builtNames(name: string, tags: readonly string[]): string[] {
  const untagged = name.slice(0, name.lastIndexOf(':'));
  return tags
    .map((tag) => `${untagged}:${tag.replace(/-tepui-\w+$/, '')}`)
    .filter((one, i) => registryTag(one) === tags[i])
    .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
}

function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 8);
}
