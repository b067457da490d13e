// The default readiness check of a service, which tests whether its routed ports accept connections.
import type { api } from '../../../protocol/wire/index.js';
import type { CheckTarget } from './probes.js';
import { acceptsTcp } from './results.js';

/** The names of the ports that are known to be open, or that accept a connection now. */
export async function findOpenPorts(
  { ports }: api.TaskLaunchPortCheck,
  known: readonly string[],
  target: CheckTarget,
  signal: AbortSignal,
): Promise<string[]> {
  const areOpen = await Promise.all(
    ports.map(async ({ name, port }) => known.includes(name) || acceptsTcp(target, { port }, signal)),
  );
  return ports.filter((_, i) => areOpen[i]).map(({ name }) => name);
}

export function passesPortCheck({ ports }: api.TaskLaunchPortCheck, open: readonly string[]): boolean {
  return open.length > 0 && ports.every(({ name, required }) => !required || open.includes(name));
}
