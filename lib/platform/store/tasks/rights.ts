// Decides who may read and write the input and output files of tasks.
import { TepuiError, type AgentId, type FrameworkId, type TaskId } from '../../../base/primitives/index.js';
import { findFile, isHeldBy, teamOf, unknownFile } from '../../../cluster/master/index.js';
import { agentName, isTerminal, type StateMachine } from '../../../consensus/state/index.js';
import type { Caller } from '../../../protocol/net/index.js';
import { findStoredInputs, findTaskWork, type api } from '../../../protocol/wire/index.js';

/** Returns the agent's name in a certificate, or null if it has none. Throws if the certificate is not a valid agent's. */
export type AgentNamer = (certificate: NonNullable<Caller['certificate']>) => string | null;

export interface FileCaller extends Pick<Caller, 'access' | 'certificate'> {
  readonly attempt: api.FileAttempt | undefined;
  readonly nameAgent: AgentNamer;
}

/** Returns the team that will own the files that the caller uploads. Throws unless the caller may upload. */
export function writerTeam(state: StateMachine, caller: FileCaller): string {
  if (caller.attempt !== undefined) return readOwnTask(state, caller, caller.attempt, findTaskWork).team;
  caller.access.check('upload.write');
  return teamOf(caller.access) ?? '';
}

/** Returns a file's record, or throws unless the file exists and the caller may read it. */
export function readableFile(state: StateMachine, caller: FileCaller, sha256: string): api.StoredTaskFile {
  const { access, attempt } = caller;
  const file = findFile(state, sha256);
  if (attempt !== undefined) {
    const inputs = Object.values(readOwnTask(state, caller, attempt, findStoredInputs).inputs);
    if (file !== null && inputs.some((one) => one.sha256 === sha256)) return file;
  } else {
    if (!access.allows('upload.write')) access.check('sandbox.read');
    // A caller who may read every sandbox could read every input and output there anyway.
    if (file !== null && (isHeldBy(access, file) || access.allowsAll('sandbox.read'))) return file;
  }
  throw unknownFile(sha256);
}

/** Returns what `find` reads from a task's spec, or throws unless the calling agent runs that task. */
function readOwnTask<T>(
  { agents, tasks }: StateMachine,
  { access, certificate, nameAgent }: FileCaller,
  { agent_id, framework_id, task_id }: api.FileAttempt,
  find: (spec: Uint8Array) => T | null,
): T {
  access.check('agent.register');
  const name = certificate && nameAgent(certificate);
  const agent = agents.get(agent_id as AgentId);
  const task = tasks.get(framework_id as FrameworkId, task_id as TaskId);
  const isOwn = agent !== null && (name === null || name === agentName(agent)) && task?.agentId === agent_id;
  const found = isOwn && !isTerminal(task.state) ? find(task.spec) : null;
  if (found !== null) return found;
  throw new TepuiError(
    'UNKNOWN_TASK',
    'this agent runs no task with that id that may use the store of files',
  );
}
