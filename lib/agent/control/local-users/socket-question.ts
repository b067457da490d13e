// The `diagnose` call with which a master asks an agent on the same host which sockets belong to the agent's tasks.
import type { LocalSocket } from '../../../base/tools/index.js';
import { socketsOfTasks } from './task-processes.js';

const PREFIX = '{"kind":"sockets",';

/** Builds the JSON that asks an agent which of these sockets its tasks hold. The answer is a JSON array of their inodes. */
export function socketQuestion(sockets: readonly LocalSocket[]): string {
  return JSON.stringify({ kind: 'sockets', sockets });
}

export function isSocketQuestion(question: string): boolean {
  return question.startsWith(PREFIX);
}

export async function answerSocketQuestion(question: string, dataDir: string): Promise<string> {
  const { sockets } = JSON.parse(question) as { sockets: LocalSocket[] };
  const held = await socketsOfTasks(sockets, async (directory) => directory === dataDir);
  return JSON.stringify([...held].map(({ inode }) => inode));
}
