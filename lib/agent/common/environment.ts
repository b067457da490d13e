import { homedir, userInfo } from 'node:os';
import { fileURLToPath } from 'node:url';
import { orElse, type AgentId } from '../../base/primitives/index.js';
import { NO_HOME, RESULT_FILE, SANDBOX } from './names.js';
import type { ExecutorToRun, TaskToRun } from './types.js';

/** The variable that the task supervisor sets to a new random value at each start, to recognise the task's processes. */
export const RUN_VARIABLE = 'TEPUI_RUN_ID';

export function runVariable(run: string): string {
  return `${RUN_VARIABLE}=${run}`;
}

export function sandboxVariable(sandbox: string): string {
  return `MESOS_SANDBOX=${sandbox}`;
}

/** The values that a task inherits from the agent's environment. */
export interface HostEnvironment {
  readonly path: string;
  readonly home: string;
  readonly lang: string;
  /** The agent's user name. Absent for an account without a name, as in containers. */
  readonly user?: string;
  /** The path of the agent's own `tepui` program, which need not be on the PATH. */
  readonly program?: string;
}

export function hostEnvironment(): HostEnvironment {
  return {
    path: process.env['PATH'] ?? '/usr/local/bin:/usr/bin:/bin',
    home: homeDirectory(),
    lang: process.env['LANG'] ?? 'C.UTF-8',
    program: fileURLToPath(new URL('../../../../bin/tepui', import.meta.url)),
    ...ownName(),
  };
}

function ownName(): { user?: string } {
  return orElse({}, () => ({ user: userInfo().username }));
}

/** Returns the home directory, or `/` if HOME is unset and the account has no passwd entry, as in containers. */
function homeDirectory(): string {
  return orElse('/', homedir);
}

/** The inputs from which the environment of a task or an executor is built. */
export interface ProcessSetting {
  readonly host: HostEnvironment;
  readonly agentId: AgentId;
  /** host:port of the agent's HTTP listener; null if it has none. */
  readonly endpoint: string | null;
  readonly sandbox: string;
  /** The variables that the process's CommandInfo declares. */
  readonly declared: Readonly<Record<string, string>>;
  /** The agent's default grace period for an executor's shutdown. */
  readonly shutdownGraceMs: number;
}

/** The whole environment of a command task. As in Mesos, its executor id is its task id. */
export function taskEnvironment(setting: ProcessSetting, task: TaskToRun): Record<string, string> {
  const visibleSandbox = 'inImage' in task.command ? SANDBOX : setting.sandbox;
  // Compilers and package managers need a home for their caches, so a scheduler's task without one gets its sandbox.
  const needsHome = task.work !== undefined && setting.host.home === NO_HOME;
  const host = needsHome ? { ...setting.host, home: setting.sandbox } : setting.host;
  return {
    ...processEnvironment({ ...setting, host }, { ...task, executorId: task.taskId }),
    MESOS_TASK_ID: task.taskId,
    TEPUI_TASK_ID: task.taskId,
    ...(task.work && { TEPUI_RESULT: `${visibleSandbox}/${RESULT_FILE}` }),
  };
}

export function executorEnvironment(
  setting: ProcessSetting,
  executor: ExecutorToRun,
  token: string,
): Record<string, string> {
  return { ...processEnvironment(setting, executor), MESOS_EXECUTOR_AUTHENTICATION_TOKEN: token };
}

type Identity = Pick<ExecutorToRun, 'frameworkId' | 'checkpoint' | 'shutdownGraceMs'> & {
  readonly executorId: string;
};

/** Builds the variables that tasks and executors share. Later entries win. No other variable of the agent reaches the process. */
function processEnvironment(setting: ProcessSetting, identity: Identity): Record<string, string> {
  const { host, agentId, endpoint, sandbox } = setting;
  const { frameworkId, executorId, checkpoint = false, shutdownGraceMs = setting.shutdownGraceMs } = identity;
  return {
    PATH: host.path,
    HOME: host.home,
    LANG: host.lang,
    ...(host.user === undefined ? {} : { USER: host.user, LOGNAME: host.user }),
    ...(host.program !== undefined && { TEPUI_PROGRAM: host.program }),
    LIBPROCESS_PORT: '0',
    MESOS_SLAVE_ID: agentId,
    MESOS_EXECUTOR_ID: executorId,
    MESOS_DIRECTORY: sandbox,
    MESOS_HTTP_COMMAND_EXECUTOR: '0',
    MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: mesosDuration(shutdownGraceMs),
    MESOS_CHECKPOINT: checkpoint ? '1' : '0',
    ...(checkpoint ? { MESOS_RECOVERY_TIMEOUT: '15mins', MESOS_SUBSCRIPTION_BACKOFF_MAX: '2secs' } : {}),
    ...(endpoint === null ? {} : { MESOS_AGENT_ENDPOINT: endpoint, MESOS_SLAVE_PID: `slave(1)@${endpoint}` }),
    ...setting.declared,
    MESOS_AGENT_ID: agentId,
    MESOS_FRAMEWORK_ID: frameworkId,
    MESOS_SANDBOX: sandbox,
    TEPUI_AGENT_ID: agentId,
    TEPUI_FRAMEWORK_ID: frameworkId,
  };
}

function mesosDuration(ms: number): string {
  return ms % 1000 === 0 ? `${ms / 1000}secs` : `${ms}ms`;
}
