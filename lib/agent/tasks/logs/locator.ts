import fs from 'node:fs';
import path from 'node:path';
import { TepuiError, type FrameworkId, type TaskId } from '../../../base/primitives/index.js';
import type { AgentModel, AgentTaskRecord } from '../checkpoint/model.js';
import type { Sandbox } from '../../common/confined/index.js';
import type { Containers } from '../isolation/containers.js';
import type { Container } from '../isolation/types.js';
import { fileName, directoriesIn, sandboxOf, type AgentDirectory } from '../../common/names.js';
import { executorProcess, taskProcess } from '../processes/names.js';
import { taskKey, type TaskRef } from '../../common/types.js';
import type { api } from '../../../protocol/wire/index.js';
import type { SandboxPath } from './files.js';

/** Matches the virtual path that Mesos gives the newest sandbox of an executor or command task. */
const VIRTUAL_PATH = /^\/?frameworks\/([^/]+)\/executors\/([^/]+)\/runs\/latest(?:\/(.*))?$/s;

/** Finds the sandboxes and containers of tasks. An ended task may have no record, so its sandbox is found by its name. */
export class Locator {
  private readonly directory: AgentDirectory;
  private readonly model: AgentModel;
  private readonly containers: Containers;
  private readonly volumesIn: (sandbox: string) => readonly string[];

  /** `volumesIn`: the real paths of the directories outside a sandbox that its links may lead to. */
  constructor(
    directory: AgentDirectory,
    model: AgentModel,
    containers: Containers,
    volumesIn: (sandbox: string) => readonly string[],
  ) {
    this.volumesIn = volumesIn;
    this.directory = directory;
    this.model = model;
    this.containers = containers;
  }

  /** Returns the task's record, but not that of an earlier task with the same id. */
  record(target: api.TaskTarget): AgentTaskRecord | undefined {
    const record = this.model.tasks.get(taskKey(refOf(target)));
    return (record?.task.launchRevision ?? Infinity) >= target.launch_revision ? record : undefined;
  }

  /** Returns the task's container, or else its executor's. */
  container(target: api.TaskTarget): Container | undefined {
    const task = this.record(target)?.task;
    if (task === undefined) return undefined;
    return (
      this.containers.get(taskProcess(task)) ??
      (task.executor && this.containers.get(executorProcess(task.executor.run)))
    );
  }

  /** Returns the task's sandbox. Null before it is created, and after it is deleted. */
  sandbox(target: api.TaskTarget): Sandbox | null {
    const container = this.container(target);
    if (container !== undefined) return this.at(container.sandbox);
    const record = this.record(target);
    // A task that has run may lack a container: a service's is removed before its task ends, when `apply` reads its output.
    const hasRun = record?.lastState === 'RUNNING' || record?.lastState === 'KILLING';
    if (!target.terminal && record?.terminal !== true && !hasRun) return null;
    const own = this.at(sandboxOf(this.directory, refOf(target)));
    return (
      own ??
      (target.executor_id === ''
        ? null
        : this.ofExecutor(target.framework_id, target.executor_id, target.launch_revision))
    );
  }

  /** Finds a path's sandbox. With a `target`, the path is relative to that task's sandbox. Throws NO_FILE. */
  resolve(given: string, target: api.TaskTarget | null): SandboxPath {
    if (target !== null) return { sandbox: this.sandbox(target) ?? throwNoSandbox(target), relative: given };
    const found = this.byVirtualPath(given) ?? this.byHostPath(path.resolve('/', given));
    if (found !== null) return found;
    throw new TepuiError(
      'NO_FILE',
      `${JSON.stringify(given.slice(0, 200))} is not in a sandbox of this agent`,
    );
  }

  private byVirtualPath(given: string): SandboxPath | null {
    const [, frameworkId, id, relative = ''] = VIRTUAL_PATH.exec(given) ?? [];
    if (frameworkId === undefined || id === undefined) return null;
    const sandbox =
      this.ofExecutor(frameworkId, id, Infinity) ??
      this.at(sandboxOf(this.directory, refOf({ framework_id: frameworkId, task_id: id })));
    return sandbox && { sandbox, relative };
  }

  private byHostPath(absolute: string): SandboxPath | null {
    const [framework, name, ...rest] = path.relative(this.directory.tasks, absolute).split(path.sep);
    if (framework === '..' || name === undefined) return null;
    const sandbox = this.at(path.join(this.directory.tasks, framework!, name));
    return sandbox && { sandbox, relative: rest.join(path.sep) };
  }

  /** Returns the sandbox of the executor's last run that began no later than `revision`. */
  private ofExecutor(frameworkId: string, executorId: string, revision: number): Sandbox | null {
    const framework = path.join(this.directory.tasks, fileName(frameworkId));
    const prefix = path.join(framework, `${fileName(executorId)}@`);
    const runs = directoriesIn(framework).map((one) =>
      one.startsWith(prefix) ? Number(one.slice(prefix.length)) : NaN,
    );
    const last = runs.reduce((best, run) => (run <= revision ? Math.max(best, run) : best), -1);
    return last < 0 ? null : this.at(`${prefix}${last}`);
  }

  private at(sandbox: string): Sandbox | null {
    if (!fs.existsSync(sandbox)) return null;
    // An operator may have linked `tasks` to another disk.
    const directory = path.join(
      fs.realpathSync(this.directory.tasks),
      path.relative(this.directory.tasks, sandbox),
    );
    return { directory, volumes: this.volumesIn(sandbox) };
  }
}

export function throwNoSandbox({ task_id, terminal }: api.TaskTarget): never {
  const why = terminal
    ? 'it was deleted some time after the task exited, or the task never started'
    : 'the task has not started yet';
  throw new TepuiError('NO_FILE', `task ${task_id} has no sandbox: ${why}`);
}

function refOf({ framework_id, task_id }: Pick<api.TaskTarget, 'framework_id' | 'task_id'>): TaskRef {
  return { frameworkId: framework_id as FrameworkId, taskId: task_id as TaskId };
}
