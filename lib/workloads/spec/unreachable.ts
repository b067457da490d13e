/** The default number of seconds after which an unreachable instance is replaced. */
export const DEFAULT_REPLACE_AFTER = 60;

interface Kind {
  readonly stateful: boolean;
  readonly instances: number | 'per-agent';
  readonly sharedVolumes: readonly unknown[];
}

/** Returns whether the service's instances are interchangeable, and bound to no agent. */
export function hasReplicas({ stateful, instances, sharedVolumes }: Kind): boolean {
  return !stateful && instances !== 'per-agent' && sharedVolumes.length === 0;
}
