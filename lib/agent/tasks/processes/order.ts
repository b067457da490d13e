import { isLimited } from '../../../protocol/auth/index.js';
import type { AgentId } from '../../../base/primitives/index.js';
import {
  executorEnvironment,
  taskEnvironment,
  type HostEnvironment,
  type ProcessSetting,
} from '../../common/environment.js';
import type { SpawnOrder } from '../supervisor/port.js';
import { executorSandboxOf, sandboxOf, type AgentDirectory } from '../../common/names.js';
import type { Platform } from '../../common/platform/index.js';
import type { CommandToRun, ExecutorToRun, TaskRef, TaskToRun, Unrunnable } from '../../common/types.js';
import { authorizationOf, identityFor, type IdentitySubject } from './identity.js';
import { executorProcess, taskProcess } from './names.js';

/** A spawn order and the URIs to fetch first. `uris` is also set, empty, for a start that needs an image, inputs or a barrier. */
export type StartOrder = SpawnOrder &
  Pick<CommandToRun, 'uris'> & {
    /** Set for a restart, which reuses the container and sandbox of the previous process. */
    readonly again?: true;
  };

export interface OrderContext {
  readonly directory: AgentDirectory;
  readonly host: HostEnvironment;
  readonly platform: Pick<Platform, 'userIds' | 'switchesUsers'>;
  /** host:port at which local processes reach the agent's HTTP listener; null if it has none. */
  readonly endpoint: () => string | null;
  readonly shutdownGraceMs: number;
  /** Whether tasks may gain privileges through setuid programs, even if their launcher's rights are restricted. */
  readonly allowNewPrivileges?: boolean | undefined;
}

interface Program {
  readonly name: TaskRef;
  readonly sandbox: string;
  readonly command: CommandToRun;
  readonly subject: IdentitySubject;
  readonly workingDir?: string | undefined;
  /** True if an isolator may delay the start for a long time. */
  readonly waits?: boolean | undefined;
  readonly environment: (setting: ProcessSetting) => Record<string, string>;
}

const ID_LIMIT_BYTES = 1024;

/** Returns the order that starts a command task, or why the task cannot run. */
export function taskOrder(context: OrderContext, agentId: AgentId, task: TaskToRun): StartOrder | Unrunnable {
  const { command } = task;
  if ('problem' in command) return command;
  // `InputIsolator` fetches a stored upload, which is the first URI.
  const hasStoredUpload = task.authorized?.uploadTeam !== undefined;
  return (
    idProblem([task.frameworkId, task.taskId]) ??
    startOrder(context, agentId, {
      name: taskProcess(task),
      sandbox: sandboxOf(context.directory, task),
      command: hasStoredUpload ? { ...command, uris: command.uris?.slice(1) ?? [] } : command,
      subject: task,
      workingDir: task.workingDir,
      waits: task.held ?? task.work?.hasInputs,
      environment: (setting) => taskEnvironment(setting, task),
    })
  );
}

/** Returns the order that starts an executor, or why the executor cannot run. */
export function executorOrder(
  context: OrderContext,
  agentId: AgentId,
  executor: ExecutorToRun,
  token: string,
): StartOrder | Unrunnable {
  const { command } = executor;
  if ('problem' in command) return command;
  if (context.endpoint() === null) {
    return { problem: "executors need the agent's HTTP listener, but listen.http is off" };
  }
  return (
    idProblem([executor.frameworkId, executor.executorId]) ??
    startOrder(context, agentId, {
      name: executorProcess(executor),
      sandbox: executorSandboxOf(context.directory, executor),
      command,
      subject: executor,
      environment: (setting) => executorEnvironment(setting, executor, token),
    })
  );
}

function startOrder(context: OrderContext, agentId: AgentId, program: Program): StartOrder | Unrunnable {
  const { command, sandbox, workingDir } = program;
  const problem = commandProblem(command);
  if (problem !== undefined) return { problem };
  const imageOnly = program.subject.authorized?.imageOnly === true;
  if (imageOnly && !command.inImage) return { problem: 'only rootInImages allows it, but it has no image' };
  const { platform, shutdownGraceMs } = context;
  const user = identityFor(platform, command.user, program.subject);
  if (user !== undefined && 'problem' in user) return user;
  const limited = isLimited(authorizationOf(program.subject).grant);
  const host = user === undefined ? context.host : { ...context.host, home: user.home, user: user.name };
  const endpoint = context.endpoint();
  const declared = command.environment;
  return {
    ...program.name,
    sandbox,
    ...(workingDir === undefined ? {} : { workingDir }),
    ...argvOf(command),
    env: program.environment({ host, agentId, endpoint, sandbox, declared, shutdownGraceMs }),
    ...(user === undefined ? {} : { uid: user.uid, gid: user.gid }),
    ...(user === undefined || !platform.switchesUsers ? {} : { groups: user.groups }),
    ...(limited ? { limited } : {}),
    ...(imageOnly ? { imageOnly } : {}),
    ...(limited && !context.allowNewPrivileges && process.platform === 'linux' ? { noNewPrivs: true } : {}),
    ...(command.uris === undefined && !command.inImage && !program.waits ? {} : { uris: command.uris ?? [] }),
  };
}

/** Returns the program and argv of a command, with Mesos's meaning of `shell`, `value` and `arguments`. */
export function argvOf(command: CommandToRun): { file: string; argv: readonly string[] } {
  if (command.shell) return { file: '/bin/sh', argv: ['sh', '-c', command.value] };
  return { file: command.value, argv: command.arguments.length > 0 ? command.arguments : [command.value] };
}

function idProblem(ids: readonly string[]): Unrunnable | undefined {
  const bad = ids.some((id) => id === '' || Buffer.byteLength(id) > ID_LIMIT_BYTES || id.includes('\0'));
  return bad ? { problem: `ids have 1 to ${ID_LIMIT_BYTES} bytes and no NUL` } : undefined;
}

/** Returns why a command cannot be passed to execve(2), or undefined if it can. */
export function commandProblem(command: CommandToRun): string | undefined {
  if (command.value === '' && (command.shell || !command.inImage)) return 'the command is empty';
  if ([command.value, ...command.arguments].some((text) => text.includes('\0')))
    return 'the command contains a NUL';
  for (const [name, value] of Object.entries(command.environment)) {
    if (name === '' || name.includes('=') || name.includes('\0') || value.includes('\0')) {
      return `environment variable ${JSON.stringify(name)} cannot be set`;
    }
  }
  return undefined;
}
