interface ServiceCounts {
  readonly state: string;
  readonly desired: number;
  readonly ready: number;
  readonly unknown: number;
  readonly finished?: number | undefined;
}

/**
 * The state of a service for people. The API and the metrics say `degraded` even if no instance is ready, and
 * `crash-looping` even if all are ready again.
 */
export function shownServiceState({ state, desired, ready, unknown, finished }: ServiceCounts): string {
  if (state === 'stopped' && finished !== undefined) return 'finished';
  if (state === 'crash-looping' && ready >= desired) return 'recovering';
  if (state !== 'degraded' || desired === 0 || ready > 0) return state;
  return unknown > 0 ? 'unknown' : 'down';
}

/** How many of the desired instances are ready. During a deployment, old and new ones together can be more. */
export function shownReady({ ready, desired }: Pick<ServiceCounts, 'ready' | 'desired'>): number {
  return Math.min(ready, desired);
}

/**
 * What to check if a task failed for lack of its image or of a file to fetch; null for other failures. Mesos has one
 * reason for every failed launch, so only the agent's message has the cause.
 */
export function downloadRemedy(message: string): string | null {
  if (/\bcannot pull \S+: /i.test(message))
    return 'Check that the registry is up, that the agents can reach it and log in, and that it has the image.';
  if (/\bcannot fetch \S+: /i.test(message))
    return "Check that the file's server is up, that the agents can reach it, and that it has the file.";
  return null;
}

export function replacedVariablesNote(names: readonly string[]): string {
  return `Tepui has replaced the image's ${names.join(', ')}; to keep what the image sets, write \`portVariables: false\``;
}
