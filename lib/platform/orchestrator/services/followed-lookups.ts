// Finds how much of each lookup a spec's templates can print, so that a change of the rest does not restart an instance.
import { containersOf, type LookupSpec, type ServiceSpec } from '../../../workloads/spec/index.js';

export interface FollowedLookup extends LookupSpec {
  /** Whether the templates print only `ip`, `port` or `address`. One endpoint then suffices for as long as it exists. */
  readonly isSingle: boolean;
  /** A key that is equal for lookups that get the same endpoints. */
  readonly key: string;
}

const MENTION = /\blookups\b(?:\.([\w-]+)(\.(?:ip|port|address)(?![\w-]))?)?/g;

/** Returns how the spec's templates use each lookup, by its name in `lookups`. */
export function followedLookups(spec: ServiceSpec): Map<string, FollowedLookup> {
  if (spec.lookups === undefined) return new Map();
  const templates = containersOf(spec).flatMap(({ files, envTemplates = {} }) => [
    ...files.flatMap(({ content, template }) => (template ? content : [])),
    ...Object.values(envTemplates),
  ]);
  const mentions = templates.flatMap((text) => [...text.matchAll(MENTION)]);
  return new Map(
    Object.entries(spec.lookups).map(([name, lookup]) => {
      // Count a mention without a name, as in `lookups[key]`, as a mention of every lookup.
      const own = mentions.filter(([, named = name]) => named === name);
      const isSingle = own.length > 0 && own.every(([, , field]) => field !== undefined);
      const { service, port = '', optional } = lookup;
      const key = `${service}:${port}${optional ? '?' : ''}${isSingle ? '#1' : ''}`;
      return [name, { ...lookup, isSingle, key }];
    }),
  );
}
