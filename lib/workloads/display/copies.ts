// Describes the copies of a volume for the CLI, the web UI and the doctor.

/** Formats a copy's age. The age is rounded up, because it bounds the period of writes that a failover loses. */
export function describeCopyAge(ageMs: number): string {
  const seconds = Math.max(1, Math.ceil(ageMs / 1000));
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.ceil(seconds / 60)} min` : `${Math.ceil(seconds / 3600)} h`;
}

export function describeCopy(agentName: string, state: string, ageMs: number | undefined): string {
  if (state === 'current' && ageMs === 0) return `${agentName} (sealed)`;
  const facts = [
    state === 'current' ? [] : state,
    ageMs === undefined ? [] : `${describeCopyAge(ageMs)} old`,
  ].flat();
  return `${agentName} (${facts.join(', ')})`;
}
