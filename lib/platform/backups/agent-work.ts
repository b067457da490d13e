import { TepuiError, type AgentId } from '../../base/primitives/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import { agentName, type AgentView } from '../../consensus/state/index.js';
import type { Given, api } from '../../protocol/wire/index.js';
import { callVolumes, type VolumeParts } from '../orchestrator/volumes/index.js';

const LIMITS = { retryMs: 500, silenceMs: 120_000, stallMs: 2 * 3_600_000 } as const;

interface AgentWork {
  readonly agentId: string;
  readonly verb: 'BACK_UP' | 'PROBE_REPOSITORY';
  readonly call: Given<api.BackupCall>;
  readonly signal: AbortSignal;
  readonly progress?: (progress: api.BackupProgress) => Promise<unknown>;
}

/** Returns the agent that is to make a backup. Throws BACKUP_FAILED if it was removed or is unreachable. */
export function requireReachableAgent({ replica }: VolumeParts, agentId: string): AgentView {
  const agent = replica.stateMachine.agents.get(agentId as AgentId);
  if (agent === null || agent.status.kind === 'removed')
    throw new TepuiError(
      'BACKUP_FAILED',
      'its agent was removed. `tepui doctor` says which copy or backup can take over',
    );
  if (agent.status.kind === 'unreachable')
    throw new TepuiError(
      'BACKUP_FAILED',
      `agent ${agentName(agent)} is unreachable. If its host is lost, \`tepui doctor\` says which copy or backup can take over`,
    );
  return agent;
}

/**
 * Tells an agent to cancel a backup. Never rejects: an agent that misses the call stops after ten minutes without a
 * poll.
 */
export async function cancelAgentWork(
  parts: VolumeParts,
  agentId: string | undefined,
  id: string,
): Promise<void> {
  const agent = agentId === undefined ? null : parts.replica.stateMachine.agents.get(agentId as AgentId);
  if (agent?.status.kind === 'connected')
    await callVolumes(parts, agent, { verb: 'BACK_UP', backup: { id, cancel: true } }).catch(() => {});
}

/**
 * Starts a backup or a storage probe on an agent, and polls until it is done. Each poll repeats the request, so an agent
 * that has restarted begins the work again.
 */
export async function awaitAgentWork(parts: VolumeParts, work: AgentWork): Promise<api.BackupProgress> {
  const { clock, timers } = parts;
  const { verb, call, signal } = work;
  let heardMs = clock.monotonicMs();
  let advanced = { atMs: heardMs, bytes: 0 };
  for (;;) {
    signal.throwIfAborted();
    const agent = requireReachableAgent(parts, work.agentId);
    const failed = (why: string): TepuiError =>
      new TepuiError('BACKUP_FAILED', `agent ${agentName(agent)}: ${why}`);
    const answer = await callVolumes(parts, agent, { verb, backup: call }).catch(asTepuiError);
    if (answer instanceof TepuiError) {
      if (clock.monotonicMs() - heardMs > LIMITS.silenceMs) throw failed(answer.message);
      await new Promise<void>((resolve) => timers.after(LIMITS.retryMs, resolve));
      continue;
    }
    const progress = answer.backup!;
    if (progress.failure !== '') throw failed(progress.failure);
    if (progress.done) return progress;
    heardMs = clock.monotonicMs();
    if (progress.done_bytes !== advanced.bytes) advanced = { atMs: heardMs, bytes: progress.done_bytes };
    if (heardMs - advanced.atMs > LIMITS.stallMs) {
      await callVolumes(parts, agent, { verb, backup: { id: call.id, cancel: true } });
      throw failed('it has saved nothing for two hours. Check the storage and the disk');
    }
    await work.progress?.(progress);
  }
}
