// Types of protos/mesos/v1/executor/executor.proto.
import type { ContainerID, ExecutorID, FrameworkID, TaskID } from './base.js';
import type { AgentInfo, FrameworkInfo } from './cluster.js';
import type { ExecutorInfo, KillPolicy, TaskGroupInfo, TaskInfo, TaskStatus } from './tasks.js';

export type Call = { readonly executor_id: ExecutorID; readonly framework_id: FrameworkID } & (
  | { readonly type: 'UNKNOWN' }
  | { readonly type: 'SUBSCRIBE'; readonly subscribe: CallSubscribe }
  | { readonly type: 'UPDATE'; readonly update: CallUpdate }
  | { readonly type: 'MESSAGE'; readonly message: { readonly data: Uint8Array } }
  | { readonly type: 'HEARTBEAT' }
);

export interface CallSubscribe {
  readonly unacknowledged_tasks?: readonly TaskInfo[];
  readonly unacknowledged_updates?: readonly CallUpdate[];
}

export interface CallUpdate {
  readonly status: TaskStatus;
}

export type Event =
  | { readonly type: 'UNKNOWN' }
  | { readonly type: 'SUBSCRIBED'; readonly subscribed: EventSubscribed }
  | { readonly type: 'LAUNCH'; readonly launch: { readonly task: TaskInfo } }
  | { readonly type: 'LAUNCH_GROUP'; readonly launch_group: { readonly task_group: TaskGroupInfo } }
  | { readonly type: 'KILL'; readonly kill: { readonly task_id: TaskID; readonly kill_policy?: KillPolicy } }
  | {
      readonly type: 'ACKNOWLEDGED';
      readonly acknowledged: { readonly task_id: TaskID; readonly uuid: Uint8Array };
    }
  | { readonly type: 'MESSAGE'; readonly message: { readonly data: Uint8Array } }
  | { readonly type: 'ERROR'; readonly error: { readonly message: string } }
  | { readonly type: 'SHUTDOWN' }
  | { readonly type: 'HEARTBEAT' };

export interface EventSubscribed {
  readonly executor_info: ExecutorInfo;
  readonly framework_info: FrameworkInfo;
  readonly agent_info: AgentInfo;
  readonly container_id?: ContainerID;
}
