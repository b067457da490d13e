import { checkIfVisible, FULL_ACCESS, type Access, type Target } from '../../../protocol/auth/index.js';
import {
  TepuiError,
  shellLine,
  type AgentId,
  type FrameworkId,
  type TaskId,
} from '../../../base/primitives/index.js';
import {
  VisibleState,
  mapListing,
  seesTask,
  seesCommandValues,
  taskMessage,
  taskTarget,
} from '../../../cluster/master/index.js';
import { formatAmount, isSubrole, quantityOf } from '../../../base/resources/index.js';
import type { FrameworkView, StateMachine, TaskView } from '../../../consensus/state/index.js';
import {
  decodeTaskSpec,
  readTaskLaunch,
  withHiddenProgram,
  type Listing,
  type api,
  type mesos,
} from '../../../protocol/wire/index.js';
import { StateCounts, naturalKey, wantedPage, type SortOrders } from './paging.js';
import { agentNameById, phaseOf, taskRow } from './rows.js';
import { SharedList } from './shared-list.js';
import type { ViewSource } from './source.js';

/** What searches, filters and orders need of a task. The rows of a page are read afresh. */
interface Entry {
  readonly framework: FrameworkView;
  readonly agent: { readonly id: AgentId; readonly name: string };
  readonly id: TaskId;
  readonly name: string;
  readonly role: string;
  readonly phase: string;
  readonly cpus: number;
  readonly mem: number;
  readonly launchedRevision: number;
}

const ORDERS: SortOrders<Entry> = {
  launched: (task) => task.launchedRevision,
  name: (task) => naturalKey(task.name),
  state: (task) => task.phase,
  cpus: (task) => task.cpus,
  mem: (task) => task.mem,
};

const SHARED_FIELDS = new Set<keyof Target>(['role', 'framework', 'frameworkId', 'owner']);

export class TaskViews {
  private readonly source: ViewSource;
  private readonly list: SharedList<Entry>;

  constructor(source: ViewSource) {
    this.source = source;
    this.list = new SharedList(source, () => entries(new VisibleState(source.replica, FULL_ACCESS)));
  }

  async query(request: Partial<api.QueryTasksRequest>, access: Access): Promise<api.TaskPage> {
    const { framework_id: frameworkId = '', agent_id: agentId = '', role = '' } = request;
    const wanted = wantedPage(request.page, ORDERS);
    const wantedPhases = new Set(request.phases);
    const phases = new StateCounts();
    const sees = filterFor(access, this.source.replica.stateMachine);
    const { page, rows } = await this.list.page(wanted, (task) => {
      const { framework, agent } = task;
      if (frameworkId !== '' && framework.frameworkId !== frameworkId) return false;
      if (
        (agentId !== '' && agent.id !== agentId) ||
        (role !== '' && task.role !== role && !isSubrole(task.role, role))
      )
        return false;
      const texts = [task.name, task.id, task.phase, task.role, framework.name, agent.name];
      if (!wanted.matches(...texts) || !sees(task)) return false;
      phases.add(task.phase);
      return wantedPhases.size === 0 || wantedPhases.has(task.phase);
    });
    const { stateMachine } = this.source.replica;
    // An id may belong to a later launch by now.
    const tasks = rows
      .flatMap(({ framework, id }) => stateMachine.tasks.get(framework.frameworkId, id) ?? [])
      .filter((task) => seesTask(access, stateMachine, task));
    return { page, items: tasks.map((task) => taskRow(stateMachine, task)), phases: phases.list() };
  }

  get({ framework_id: frameworkId, task_id: taskId }: api.GetTaskRequest, access: Access): api.TaskDetails {
    const { stateMachine } = this.source.replica;
    const task = stateMachine.tasks.get(frameworkId as FrameworkId, taskId as TaskId);
    if (task === null || !checkIfVisible(access, 'task.read', taskTarget(stateMachine, task)))
      throw new TepuiError(
        'UNKNOWN_TASK',
        'the framework has no such task that you may see; old tasks leave the history',
      );
    const { statuses: [status] = [], labels, container, user = '' } = taskMessage(task);
    const info = decodeTaskSpec(task.spec);
    const { service = '', job = '' } = readTaskLaunch(frameworkId, info);
    const seesValues =
      seesCommandValues(access, taskTarget(stateMachine, task)) ||
      access.allows('env.read', { role: task.role, name: service || job });
    const command = commandOf(task);
    const ports = task.resources.filter(({ name }) => name === 'ports');
    return {
      task: taskRow(stateMachine, task),
      reason: status?.reason ?? '',
      message: task.message,
      executor_id: task.executorId ?? '',
      kill_requested: task.kill !== null,
      ...(status?.healthy === undefined ? {} : { healthy: status.healthy }),
      ports: ports.map(({ amount }) => formatAmount(amount)).join(' '),
      command: commandLine(command && !seesValues ? withHiddenProgram(frameworkId, command) : command),
      image: container?.docker?.image ?? container?.mesos?.image?.docker?.name ?? '',
      user,
      labels: ((seesValues ? info?.labels : labels)?.labels ?? []).map(({ key, value = '' }) => ({
        name: key,
        value,
      })),
      service,
      job,
      ...(service === '' && job === '' && this.source.detailsFromSpec(access, task)),
    };
  }
}

/** A verdict that did not depend on the task itself holds for all tasks of its framework and role. */
function filterFor(access: Access, stateMachine: StateMachine): (entry: Entry) => boolean {
  if (access.allowsAll('task.read')) return () => true;
  const verdicts = new Map<string, boolean>();
  return ({ framework: { frameworkId }, role, id }) => {
    const key = `${role} ${frameworkId}`;
    const known = verdicts.get(key);
    if (known !== undefined) return known;
    const task = stateMachine.tasks.get(frameworkId, id);
    if (task === null) return false;
    let general = true;
    const watched = new Proxy(taskTarget(stateMachine, task), {
      get: (target, name: keyof Target) => {
        general &&= SHARED_FIELDS.has(name);
        return target[name];
      },
    });
    const verdict = access.allows('task.read', watched);
    if (general) verdicts.set(key, verdict);
    return verdict;
  };
}

function* entries(state: VisibleState): Listing<Entry> {
  const agents = new Map<AgentId, Entry['agent']>();
  const agentOf = (id: AgentId): Entry['agent'] =>
    agents.get(id) ?? agents.set(id, { id, name: agentNameById(state.stateMachine, id) }).get(id)!;
  for (const framework of state.frameworks()) {
    const { present, history } = state.frameworkTasks(framework.frameworkId);
    for (const list of [history, present])
      yield* mapListing(list, (task) => ({
        framework,
        agent: agentOf(task.agentId),
        id: task.taskId,
        name: task.name,
        role: task.role,
        phase: phaseOf(task),
        cpus: quantityOf(task.resources, 'cpus'),
        mem: quantityOf(task.resources, 'mem'),
        launchedRevision: task.launchedRevision,
      }));
  }
}

function commandOf({ spec }: TaskView): mesos.CommandInfo | undefined {
  const info = decodeTaskSpec(spec);
  return info?.command ?? info?.executor?.command;
}

/** Without a shell, the first argument is the program's own name. */
function commandLine(command: mesos.CommandInfo | undefined): string {
  const { value = '', shell = true, arguments: words = [] } = command ?? {};
  if (shell) return value;
  return shellLine(value === '' ? words : [value, ...words.slice(1)]);
}
