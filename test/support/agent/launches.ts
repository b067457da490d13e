import { launchOf } from '../../../lib/agent/tasks/launch-of.js';
import type { LaunchOrder } from '../../../lib/agent/common/link.js';
import type { FrameworkId } from '../../../lib/base/primitives/index.js';
import {
  emptyLaunch,
  mesosCodecs,
  withAuthorizedLaunch,
  withTaskLaunch,
  type AuthorizedLaunch,
  type RestartPolicy,
  type VolumeUse,
  type api,
  type mesos,
} from '../../../lib/protocol/wire/index.js';
import type { MasterDouble } from './master-double.js';

const RESTART_POLICY = { delayMs: 0, factor: 2, maxDelayMs: 3_600_000, mayFinish: false, stateful: false };

export interface LaunchOptions {
  readonly task?: Partial<mesos.TaskInfo>;
  readonly framework?: Partial<mesos.FrameworkInfo>;
  readonly volumes?: readonly VolumeUse[];
  readonly executorVolumes?: readonly VolumeUse[];
  readonly authorized?: AuthorizedLaunch;
  readonly launch?: Partial<api.TaskLaunch>;
  readonly group?: string;
  readonly frameworkId?: FrameworkId;
  readonly reportStarting?: boolean;
  /** The restart policy. If set, the task is launched as a service's task. */
  readonly restart?: Partial<RestartPolicy>;
  /** Identifies the run of the executor. The default is this launch's revision, which begins a new run. */
  readonly executorRevision?: number;
}

/** Launches a task of framework F1 as a master of this release does. Returns the order, which can be sent again. */
export function launch(master: MasterDouble, taskId: string, options: LaunchOptions = {}): LaunchOrder {
  const revision = ++master.revision;
  const command = options.task?.executor === undefined ? { command: { value: 'true' } } : {};
  const info = {
    name: 'n',
    task_id: { value: taskId },
    agent_id: { value: 'A1' },
    ...command,
    ...options.task,
  };
  const task = options.launch ? withTaskLaunch(info, { ...emptyLaunch(), ...options.launch }) : info;
  const { authorized } = options;
  const { taskInfo } = mesosCodecs;
  const plain = launchOf({
    kind: 'launch',
    frameworkId: options.frameworkId ?? ('F1' as FrameworkId),
    task: authorized ? taskInfo.decode(withAuthorizedLaunch(taskInfo.encode(task), authorized)) : task,
    revision,
    frameworkUser: '',
    framework: { user: '', name: 'f', ...options.framework },
    reportStarting: options.reportStarting ?? false,
    volumes: options.volumes ?? [],
    role: '',
    executorVolumes: options.executorVolumes ?? [],
    group: options.group ?? '',
    executorRevision: options.executorRevision ?? revision,
  });
  const restartPolicy = { ...RESTART_POLICY, ...options.restart };
  const order = options.restart ? { ...plain, task: { ...plain.task, restartPolicy } } : plain;
  master.connection?.deliver(order);
  return order;
}

/** Returns the states that one launch has reported, without repeats. */
export function statesOf(master: MasterDouble, { task }: LaunchOrder): string[] {
  const updates = master
    .updatesOf(task)
    .filter(({ launchRevision }) => launchRevision === task.launchRevision);
  return updates.map(({ state }) => state);
}
