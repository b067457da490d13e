// An agent has no tokens or policies, so it asks its master to authorize each request to its HTTP listener.
import { checkIfVisible, isAction, type Target } from '../../../protocol/auth/index.js';
import {
  TepuiError,
  type AgentId,
  type ExecutorId,
  type FrameworkId,
  type TaskId,
} from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { ExecutorView, StateMachine } from '../../../consensus/state/index.js';
import {
  type AgentAccessQuestion,
  type AgentAnswer,
  type TaskOrExecutor,
} from '../../../protocol/wire/index.js';
import type { Authority } from './authority.js';
import { executorFilter, executorTarget, frameworkTarget, mayExecAsRoot, taskTarget } from './targets.js';

/**
 * Authorizes a request to an agent's HTTP listener, and rejects with the refusal if it is not allowed. Otherwise
 * resolves with one flag for each entry of `listed`, which says whether the client may see that task or executor.
 */
export async function checkAgentClient(
  authority: Authority,
  replica: Replica,
  agentId: AgentId,
  question: AgentAccessQuestion,
): Promise<Pick<AgentAnswer, 'visible' | 'withoutRoot'>> {
  const { action, authorization, address, route, strict, subject, listed, again } = question;
  if (!isAction(action))
    throw new TepuiError('UNSUPPORTED', 'this master does not know the action; upgrade it');
  const { access, finish } = await authority.admit({
    credentials: {
      authorization: authorization || null,
      certificate: null,
      peer: `${address} at agent ${agentId}:0`,
    },
    action: 'agent.call',
    route,
    stream: true,
    strict,
  });
  try {
    const target = subject === null ? undefined : targetOf(replica.stateMachine, agentId, subject);
    if (target === undefined) {
      if (!again || !access.allows(action)) access.check(action);
    } else if ((!again || !access.allows(action, target)) && !checkIfVisible(access, action, target)) {
      // The agent asks about a path or container that it does not have too, and that refusal must read the same.
      throw new TepuiError(
        'PERMISSION_DENIED',
        `${access.principal.name} has no policy that allows ${action} for that task`,
      );
    }
    const seesAll = access.allowsAll('task.read');
    const seesExecutor = executorFilter(access, replica.stateMachine);
    const sees = (one: TaskOrExecutor): boolean => {
      const executor = findExecutor(replica.stateMachine, agentId, one);
      if (executor !== null) return seesExecutor(executor);
      return access.allows('task.read', targetOf(replica.stateMachine, agentId, one));
    };
    const visible = Uint8Array.from(listed, (one) => Number(seesAll || sees(one)));
    const withoutRoot = action === 'task.exec' && target !== undefined && !mayExecAsRoot(access, target);
    return { visible, ...(withoutRoot && { withoutRoot }) };
  } finally {
    void finish({ error: null });
  }
}

/**
 * Returns the policy target for a task or executor on the agent. A sandbox can outlive the masters' record of its task,
 * so an unknown task is treated as privileged and as running as root.
 */
function targetOf(stateMachine: StateMachine, agentId: AgentId, subject: TaskOrExecutor): Target {
  const frameworkId = subject.frameworkId as FrameworkId;
  const task = stateMachine.tasks.get(frameworkId, subject.taskId as TaskId);
  if (task?.agentId === agentId) return taskTarget(stateMachine, task);
  const executor = findExecutor(stateMachine, agentId, subject);
  if (executor !== null) return executorTarget(stateMachine, executor);
  const framework = stateMachine.frameworks.get(frameworkId);
  const id = subject.taskId || subject.executorId || agentId;
  const known = framework && frameworkTarget(stateMachine, framework);
  return { ...(known !== null && known.role.length > 0 && known), id, privileged: true };
}

function findExecutor(
  stateMachine: StateMachine,
  agentId: AgentId,
  subject: TaskOrExecutor,
): ExecutorView | null {
  return stateMachine.executors.get({
    agentId,
    frameworkId: subject.frameworkId as FrameworkId,
    executorId: subject.executorId as ExecutorId,
  });
}
