/**
 * Returns a spec without the key `oncePerApply` of jobs, which has no effect. Release 0.6.0 and earlier ones stored and
 * sent it for each job of a Compose file, and users' files may have it.
 */
export function withoutRemovedKeys<T extends object>(spec: T): T {
  if (!('oncePerApply' in spec)) return spec;
  const { oncePerApply: _, ...rest } = spec;
  return rest as T;
}
