// Finds out which of the sockets on a master's host belong to tasks of its cluster.
import { readFile } from 'node:fs/promises';
import { hasSandboxIn, socketQuestion, socketsOfTasks } from '../../agent/control/local-users/index.js';
import { TepuiError, utf8Decode } from '../../base/primitives/index.js';
import type { LocalSocket } from '../../base/tools/index.js';
import type { AgentService } from '../../cluster/master/agents/index.js';
import type { StateMachine } from '../../consensus/state/index.js';
import { agentReply } from '../../protocol/wire/index.js';

export interface TaskSocketSource {
  readonly stateMachine: StateMachine;
  readonly relay: Pick<AgentService['relay'], 'call'>;
}

/**
 * Root looks for itself, which works while an agent restarts too. Any other user cannot see which process holds a socket,
 * and asks the agents.
 */
export async function findTaskSockets(
  { stateMachine, relay }: TaskSocketSource,
  sockets: readonly LocalSocket[],
): Promise<Set<LocalSocket>> {
  if (sockets.length === 0 || process.platform !== 'linux') return new Set();
  const { agents, tasks } = stateMachine;
  const busy = agents.list().filter(({ agentId }) => tasks.countOfAgent(agentId) > 0);
  if (busy.length === 0) return new Set();
  if (process.geteuid?.() === 0)
    return socketsOfTasks(sockets, async (dataDir) => {
      for (const { agentId } of busy) if (await hasSandboxIn(dataDir, tasks.ofAgent(agentId))) return true;
      return false;
    });
  const ownBootId = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();
  const asked = busy.filter(({ bootId }) => bootId === ownBootId);
  const inodes = new Set(
    (await Promise.all(asked.map(({ agentId }) => askAgent(relay, agentId, sockets)))).flat(),
  );
  return new Set(sockets.filter(({ inode }) => inodes.has(inode)));
}

/** Resolves with no inode if the agent does not answer. */
async function askAgent(
  relay: TaskSocketSource['relay'],
  agentId: string,
  sockets: readonly LocalSocket[],
): Promise<string[]> {
  const answer = await new Promise<Uint8Array | TepuiError>((resolve) =>
    relay.call({ agent_id: agentId, diagnose: socketQuestion(sockets) }, resolve),
  );
  if (answer instanceof TepuiError) return [];
  return JSON.parse(utf8Decode(agentReply.decode(answer).output!.data)) as string[];
}
