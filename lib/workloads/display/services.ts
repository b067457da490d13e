interface ServiceCounts {
  readonly state: string;
  readonly desired: number;
  readonly ready: number;
  readonly unknown: number;
  readonly finished?: number | undefined;
}

/**
 * Returns the state of a service as the CLI and the UI show it. It is more precise than the API and the metrics, which
 * say `degraded` even if no instance is ready, and `crash-looping` even if all are ready again.
 */
export function shownServiceState({ state, desired, ready, unknown, finished }: ServiceCounts): string {
  if (state === 'stopped' && finished !== undefined) return 'finished';
  if (state === 'crash-looping' && ready >= desired) return 'recovering';
  if (state !== 'degraded' || desired === 0 || ready > 0) return state;
  return unknown > 0 ? 'unknown' : 'down';
}

/** Returns the number of ready instances, capped at the desired number. A deployment can run more for a while. */
export function shownReady({ ready, desired }: Pick<ServiceCounts, 'ready' | 'desired'>): number {
  return Math.min(ready, desired);
}

/**
 * Returns advice for a task that failed to pull its image or fetch a file, and null for other failures. Mesos has one
 * reason code for every failed launch, so the cause is read from the agent's message.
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
