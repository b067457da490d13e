/** Asks agents, one after another, for the VOLUME paths and the health check's start period of a spec's image. */
import { TepuiError } from '../../base/primitives/index.js';
import type { Spec } from './parse.js';

interface UnreadImage {
  readonly failure: string;
  /** Present if the master refused to ask an agent. It would refuse the spec for the same cause. */
  readonly refusal?: TepuiError;
}

export type ImageInspection =
  { readonly paths: readonly string[]; readonly startSeconds: number } | UnreadImage;

type ListImageVolumes = (request: { image: string; role: string; user: string; attempt: number }) => Promise<{
  readonly done: boolean;
  readonly paths: readonly string[];
  readonly failure: string;
  readonly has_more_agents: boolean;
  readonly start_period_seconds: number;
}>;

const LIMITS = { agents: 3, calls: 12 } as const;

export async function inspectImage(
  { image = '', role, user = '', constraints }: Spec,
  list: ListImageVolumes,
): Promise<ImageInspection> {
  // With constraints, try all agents, since perhaps only those that meet the constraints can reach the registry.
  const mostAgents = constraints.length === 0 ? LIMITS.agents : Infinity;
  let attempt = 0;
  try {
    for (let call = 0; call < LIMITS.calls + attempt; call++) {
      const reply = await list({ image, role, user, attempt });
      if (!reply.done) continue;
      if (reply.failure === '') return { paths: reply.paths, startSeconds: reply.start_period_seconds };
      if (!reply.has_more_agents || ++attempt === mostAgents) return { failure: reply.failure };
    }
    return { failure: 'the registry did not answer' };
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    if (!['PERMISSION_DENIED', 'INVALID_ARGUMENT'].includes(error.code)) throw error;
    return { failure: error.message, refusal: error };
  }
}

export function unreadImageText(name: string, failure: string): string {
  return `${name}: cannot read the image's VOLUME lines: ${failure}`;
}

/** Returns the error for a workload that cannot be applied without its image's VOLUME paths. */
export function unreadImageError(name: string, { failure, refusal }: UnreadImage): TepuiError {
  if (refusal !== undefined) return new TepuiError(refusal.code, `${name}: ${failure}`);
  const remedy =
    'Without them its data could be lost, so try again when an agent can read the image. If the image has no VOLUME, or the file mounts each, write `x-tepui: {stateful: false}` instead';
  return new TepuiError('USAGE', `${unreadImageText(name, failure)}. ${remedy}`);
}
