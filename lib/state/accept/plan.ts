import { equalBytes, type ExecutorId, type TaskId } from '../../base/index.js';
import { add, equal, formatResources, overlaps, subtract, type Resources } from '../../resources/index.js';
import type { AgentView } from '../agents/types.js';
import { firstFault, lengthFault, mesosIdFault, resourceKindsFault, textFault } from '../checks.js';
import type { State } from '../state.js';
import type { Refusal, Turn } from '../turn.js';
import type { Accept, AcceptExecutor, AcceptTask } from './types.js';

/** The removal of an agent drops all its executors in one command. */
const EXECUTORS_PER_AGENT = 2_000;
/** From this protocol on, an agent tells two launches under one task id apart. */
const PROTOCOL_OF_REUSED_IDS = 1;

/** Decides the tasks of one `accept` in order, each against what those before it left. It changes no state. */
export class AcceptPlan {
  readonly tasks: Map<TaskId, AcceptTask> = new Map();
  /** Those that do not run yet. */
  readonly executors: Map<ExecutorId, AcceptExecutor> = new Map();
  /** Of the offers, and free on the agent too: the agent may have shrunk since they were made. */
  left: Resources;
  private readonly state: State;
  private readonly turn: Turn;
  private readonly command: Accept;
  private readonly agent: AgentView;

  constructor(state: State, turn: Turn, command: Accept, agent: AgentView) {
    this.state = state;
    this.turn = turn;
    this.command = command;
    this.agent = agent;
    const free = subtract(agent.resources, state.holdings.onAgent(agent.agentId));
    this.left = subtract(command.offered, subtract(command.offered, free));
  }

  /** Adds the task, or returns why it cannot be launched. */
  add(task: AcceptTask): Refusal | null {
    const fault =
      this.formFault(task) ?? this.idFault(task) ?? this.protocolFault(task) ?? this.executorFault(task);
    if (fault !== null) return fault;
    const starts = task.executor !== null && this.running(task.executor) === null ? task.executor : null;
    const needed = add(task.resources, starts?.resources ?? []);
    const missing = subtract(needed, this.left);
    if (missing.length > 0) {
      const who = `task ${task.taskId}${starts === null ? '' : ' with its executor'}`;
      const message = `${who} needs ${formatResources(missing)} more than is left of the offers (${formatResources(this.left) || 'nothing'})`;
      return { code: 'INSUFFICIENT_RESOURCES', message };
    }
    this.left = subtract(this.left, needed);
    this.tasks.set(task.taskId, task);
    if (starts !== null) this.executors.set(starts.executorId, starts);
    return null;
  }

  private formFault({ taskId, agentId, name, spec, resources }: AcceptTask): Refusal | null {
    const { limits } = this.turn;
    return firstFault(
      mesosIdFault('task_id', taskId, limits),
      agentId === this.agent.agentId
        ? null
        : invalid(`agent_id of task ${taskId} must be ${this.agent.agentId}, as in the offers`),
      textFault('the name of a task', name, limits.messageBytes),
      lengthFault(`the TaskInfo of ${taskId} (bytes)`, spec.length, limits.specBytes),
      resourceKindsFault(`task ${taskId}`, resources, limits),
      resources.length === 0 ? invalid(`task ${taskId} asks for no resources`) : null,
    );
  }

  private idFault({ taskId }: AcceptTask): Refusal | null {
    const { tasks } = this.state;
    const row = tasks.find(this.command.frameworkId, taskId);
    const reusable = this.command.rules === 'mesos' && this.agent.protocol >= PROTOCOL_OF_REUSED_IDS;
    const taken = this.tasks.has(taskId) || (row >= 0 && !(reusable && tasks.isCompleted(row)));
    return taken ? { code: 'TASK_EXISTS', message: `task ${taskId} exists; use another task_id` } : null;
  }

  private protocolFault({ taskId, protocol }: AcceptTask): Refusal | null {
    if (protocol <= this.agent.protocol) return null;
    const message = `task ${taskId} uses a container, URIs or an executor; upgrade agent ${this.agent.hostname} to run it`;
    return { code: 'UNSUPPORTED', message };
  }

  private executorFault({ taskId, resources, executor }: AcceptTask): Refusal | null {
    if (executor === null) return null;
    if (overlaps(resources, executor.resources))
      return invalid(`the resources of task ${taskId} overlap those of its executor`);
    const running = this.running(executor);
    if (running === null) return this.newExecutorFault(executor);
    const sameRole = running.role === undefined || running.role === this.command.role;
    if (sameRole && equalBytes(running.spec, executor.spec) && equal(running.resources, executor.resources))
      return null;
    return invalid(
      `executor ${executor.executorId} runs on this agent with another ExecutorInfo or role; send the same, or use another executor_id`,
    );
  }

  private newExecutorFault({ executorId, resources }: AcceptExecutor): Refusal | null {
    const { limits } = this.turn;
    const count = this.state.executors.countOfAgent(this.agent.agentId) + this.executors.size + 1;
    return firstFault(
      mesosIdFault('executor_id', executorId, limits),
      resourceKindsFault(`executor ${executorId}`, resources, limits),
      lengthFault('a number of executors on one agent', count, EXECUTORS_PER_AGENT),
    );
  }

  private running({ executorId }: AcceptExecutor): (AcceptExecutor & { readonly role?: string }) | null {
    const { agentId, frameworkId } = this.command;
    return this.executors.get(executorId) ?? this.state.executors.get({ agentId, frameworkId, executorId });
  }
}

function invalid(message: string): Refusal {
  return { code: 'INVALID_ARGUMENT', message };
}
