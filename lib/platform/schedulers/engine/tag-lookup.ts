// Asks agents which build an image's tag names. The masters themselves never contact a registry.
import { PROTOCOL_OF, TepuiError } from '../../../base/primitives/index.js';
import { agentReply, type api } from '../../../protocol/wire/index.js';
import type { SchedulerPorts } from './ports.js';

/** Agents differ in their logins and routes, so a round goes on until the registry has failed this many tries. */
const TRIES = 8;
const DIGEST = /^sha256:[\da-f]{64}$/;

/** What a tag means for a task. It is `unknown` without a tag, and while a master or every agent is too old to find out. */
export type TagAnswer =
  | { readonly kind: 'digest'; readonly digest: string }
  | { readonly kind: 'refused'; readonly why: string }
  | { readonly kind: 'unknown' };

export interface TagQuestion {
  readonly image: string;
  /** The roles whose logins may read the image. */
  readonly roles: readonly string[];
  /** The agents to ask first. The lookup puts the one that answers at the front. */
  readonly preferred: string[];
  /** Where in the list of agents the next round begins. */
  offset: number;
  /** Why the question has no answer yet, or empty. */
  trouble: string;
}

/** Asks agents in turn. Resolves with null if the registry has answered none of them. */
export async function lookUpTag(ports: SchedulerPorts, question: TagQuestion): Promise<TagAnswer | null> {
  const { image, roles, preferred } = question;
  const connected = ports.replica.stateMachine.agents
    .list()
    .filter(({ status }) => status.kind === 'connected');
  const able = connected
    .filter(({ protocol }) => protocol >= PROTOCOL_OF.tagLookups)
    .map(({ agentId }) => agentId);
  if (connected.length === 0) question.trouble = 'no agent is connected';
  if (able.length === 0) return connected.length === 0 ? null : { kind: 'unknown' };
  const start = question.offset % able.length;
  const first = able.filter((id) => preferred.includes(id));
  const failures: api.AgentReplyResolvedTag = {};
  let tries = 0;
  for (const agentId of new Set([...first, ...able.slice(start), ...able.slice(0, start)])) {
    question.offset++;
    for (const role of roles) {
      const resolved = await askAgent(ports, question, agentId, { image, role });
      if (DIGEST.test(resolved.digest ?? '')) {
        preferred[0] = agentId;
        return { kind: 'digest', digest: resolved.digest! };
      }
      Object.assign(failures, resolved);
      question.trouble = resolved.trouble ?? question.trouble;
      if (resolved.obstacle !== undefined) break;
      tries += 1 / roles.length;
    }
    if (tries >= TRIES) break;
  }
  if (failures.refusal === undefined && failures.trouble !== undefined) return null;
  return { kind: 'refused', why: failures.refusal ?? failures.obstacle ?? 'the agents sent no digest' };
}

async function askAgent(
  { relay }: SchedulerPorts,
  question: TagQuestion,
  agentId: string,
  resolveTag: api.AgentRequestResolveTag,
): Promise<api.AgentReplyResolvedTag> {
  try {
    for (;;) {
      const answer = await new Promise<Uint8Array | TepuiError>((resolve) =>
        relay.call({ agent_id: agentId, resolve_tag: resolveTag }, resolve),
      );
      if (answer instanceof TepuiError) throw answer;
      const { busy, resolved_tag: resolved = {} } = agentReply.decode(answer);
      if (!busy) return resolved;
      question.trouble ||= 'the registry is slow to answer';
    }
  } catch (error) {
    const { code, message } = error as TepuiError;
    return code === 'INVALID_ARGUMENT' ? { refusal: message } : { trouble: message };
  }
}
