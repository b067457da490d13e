// Runs the tasks of a scheduler on an `AgentRig`.
import fs from 'node:fs';
import path from 'node:path';
import { isTerminal, type TaskRef } from '../../../lib/agent/common/types.js';
import { agentMessage } from '../../../lib/agent/control/grpc/messages.js';
import { archiveContent, listDirectory } from '../../../lib/protocol/files/index.js';
import {
  readStatusDetails,
  type AuthorizedLaunch,
  type api,
  type mesos,
} from '../../../lib/protocol/wire/index.js';
import { eventually } from '../eventually.js';
import { tempDirectory } from '../temp-directory.js';
import type { AgentRig } from './agent-process.js';
import { launch } from './launches.js';

export interface WorkOptions extends Partial<api.TaskLaunchWork> {
  readonly authorized?: Partial<AuthorizedLaunch>;
  readonly task?: Partial<mesos.TaskInfo>;
}

export interface WorkResult extends api.TaskProducts {
  readonly state: string;
  readonly message: string;
}

export const ADMIN: AuthorizedLaunch = {
  user: '',
  privileged: false,
  grant: { root: true, privileged: true },
};

export function launchWork(rig: AgentRig, id: string, line: string, options: WorkOptions = {}): TaskRef {
  const { authorized, task, ...work } = options;
  return launch(rig.master, id, {
    task: { ...task, command: { value: line, ...task?.command } },
    launch: { work: { inputs: {}, outputs: [], team: 'shop', ...work } },
    authorized: { ...ADMIN, scheduled: true, ...authorized },
  }).task;
}

/** Waits for the task's last status, and reads it as a master would. */
export async function resultOf(rig: AgentRig, task: TaskRef): Promise<WorkResult> {
  const update = await eventually(
    () => rig.master.updatesOf(task).find(({ state }) => isTerminal(state)),
    60_000,
    `the end of ${task.taskId}: ${rig.log()}`,
  );
  const { status } = agentMessage({ kind: 'update', update }) as { status: mesos.TaskStatus };
  return { state: update.state, message: update.message, ...readStatusDetails(status).produced! };
}

export function runWork(rig: AgentRig, id: string, line: string, options?: WorkOptions): Promise<WorkResult> {
  return resultOf(rig, launchWork(rig, id, line, options));
}

/** Stores a directory with these files, as a client would. */
export async function addDirectory(rig: AgentRig, files: Record<string, string>): Promise<api.FileReference> {
  const temporary = tempDirectory();
  try {
    for (const [name, content] of Object.entries(files)) {
      fs.mkdirSync(path.dirname(path.join(temporary.path, name)), { recursive: true });
      fs.writeFileSync(path.join(temporary.path, name), content);
    }
    const archive = archiveContent(
      temporary.path,
      listDirectory(temporary.path, { ignoring: false }).entries,
    );
    return rig.master.files.add(Buffer.from(await archive.read(0, archive.size)), { directory: true });
  } finally {
    temporary.remove();
  }
}
